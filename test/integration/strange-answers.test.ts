// What a call comes to when the server answers as no etcd does. Each row is one answer, and the identifier of the failure.
import assert from 'node:assert/strict';
import { constants } from 'node:http2';
import { after, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { CallServer, wrapped } from '../support/grpc-stand-in.ts';
import { values } from '../support/properties.ts';
import { errorOf, reach, withinMs } from '../support/transport.ts';

const HEADERS = { ':status': 200, 'content-type': 'application/grpc' };
const OK = { 'grpc-status': '0' };
// `RangeResponse` with a header: cluster 1, member 1, revision 1, raft term 1.
const EMPTY_RANGE = Buffer.from('0a080801100118012001', 'hex');
// src/etcd/channel.ts
const LARGEST_ANSWER_BYTES = 65_536;

/** Headers, a body, and trailers. */
function answering(body, trailers, headers = HEADERS) {
  return (stream) => {
    stream.respond(headers, { waitForTrailers: true });
    stream.on('wantTrailers', () => {
      if (!stream.destroyed) stream.sendTrailers(trailers);
    });
    stream.end(body);
  };
}

function onlyHeaders(headers) {
  return (stream) => stream.respond({ ...HEADERS, ...headers }, { endStream: true });
}

const packed = wrapped(gzipSync(Buffer.alloc(LARGEST_ANSWER_BYTES + 1)), 1);
const page = Buffer.from('<html><h1>Welcome</h1></html>');
const HTML = { 'content-type': 'text/html' };

const ANSWERS = [
  ['no message', answering('', OK), 'net-closed'],
  ['no header', answering(wrapped(''), OK), 'net-http'],
  ['bytes that mean nothing', answering(wrapped(Buffer.from('0aff', 'hex')), OK), 'net-http'],
  ['a message that is too large', answering(wrapped('', 0, LARGEST_ANSWER_BYTES + 1), OK), 'net-large'],
  [
    'one that is too large after unpacking',
    answering(packed, OK, { ...HEADERS, 'grpc-encoding': 'gzip' }),
    'net-large',
  ],
  ['a page of HTML', answering(page, {}, { ':status': 200, ...HTML }), 'net-http'],
  ['HTTP 404 with a page', answering(page, {}, { ':status': 404, ...HTML }), 'net-http'],
  ['HTTP 404', onlyHeaders({ ':status': 404 }), 'net-http'],
  ['HTTP 503', onlyHeaders({ ':status': 503 }), 'net-gateway'],
  ['an unknown method', onlyHeaders({ 'grpc-status': '12', 'grpc-message': 'unknown service' }), 'net-old'],
  ['an overload', onlyHeaders({ 'grpc-status': '8', 'grpc-message': 'too many requests' }), 'net-silent'],
  ['a reset', (stream) => stream.close(2), 'net-closed'],
  ['the end of the connection', (stream) => stream.session?.destroy(), 'net-closed'],
];

void describe('a call that is answered with', () => {
  let server;
  let answer;
  let member;
  before(async () => {
    server = await CallServer.start((stream) => answer(stream));
    member = await reach(`127.0.0.1:${server.port}`);
  });
  after(async () => {
    member[Symbol.dispose]();
    await server[Symbol.asyncDispose]();
  });

  const failureOf = (how) => {
    answer = how;
    return errorOf(member.readKey('/k', withinMs()));
  };

  for (const [what, how, id] of ANSWERS) {
    test(`${what}: ${id}`, async (t) => {
      const error = await failureOf(how);
      t.diagnostic(`${error.kind}: ${error.message}`);
      assert.equal(error.id, id);
    });
  }

  test('any status and any words: one line that can be printed, of bounded length', async () => {
    const words = fc.string({ unit: 'binary', maxLength: 400 });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 17 }), words, async (code, text) => {
        const status = {
          'grpc-status': String(code),
          'grpc-message': encodeURIComponent(text.toWellFormed()),
        };
        const { message } = await failureOf(onlyHeaders(status));
        assert.doesNotMatch(message, /\p{C}/u);
        assert.ok(message.length <= 300, message);
      }),
      values(100),
    );
  });

  test('headers that are not ASCII, and a farewell because of too many pings: nothing on the console', async (t) => {
    const { mock } = t.mock.method(console, 'error', () => undefined);
    answer = answering(
      wrapped(EMPTY_RANGE),
      { ...OK, 'x-town': 'Köln' },
      { ...HEADERS, 'x-gateway': 'Zürich' },
    );
    assert.equal((await member.readKey('/k', withinMs())).header.memberId, '1');
    await failureOf((stream) =>
      stream.session?.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from('too_many_pings')),
    );
    answer = answering(wrapped(EMPTY_RANGE), OK);
    assert.equal((await member.readKey('/k', withinMs())).header.memberId, '1');
    assert.equal(mock.callCount(), 0);
  });
});
