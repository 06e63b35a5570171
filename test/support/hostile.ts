import { once } from 'node:events';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { wrapped } from './grpc-stand-in.ts';

/** Numbers and bytes that a seed decides. */
export class Random {
  #state;

  constructor(seed) {
    this.#state = seed >>> 0;
  }

  /** A whole number from 0 to `below` - 1 (mulberry32). */
  below(below) {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let t = this.#state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return Math.floor((((t ^ (t >>> 14)) >>> 0) / 2 ** 32) * below);
  }

  bytes(length) {
    return Buffer.from(Array.from({ length }, () => this.below(256)));
  }
}

// 64 KiB each 4 ms are 16 MB/s, far more than a helper should ever take in, and no burden for the machine.
const PUMP_BYTES = 65_536;
const PUMP_EVERY_MS = 4;
// 8,000 bytes this often are 200 kB/s: for frames of a few bytes each of which is an event in the helper.
const SLOW_EVERY_MS = 40;

/** Writes for as long as the other side is there. */
function pump(target, next, everyMs = PUMP_EVERY_MS) {
  let isFree = true;
  const timer = setInterval(() => {
    if (!isFree) return;
    isFree = target.write(next());
    if (!isFree && 'once' in target) target.once('drain', () => (isFree = true));
  }, everyMs);
  target.once('close', () => clearInterval(timer));
}

// src/etcd/channel.ts
const LARGEST_ANSWER_BYTES = 65_536;

const TYPE = {
  data: 0,
  headers: 1,
  priority: 2,
  rst: 3,
  settings: 4,
  push: 5,
  ping: 6,
  goAway: 7,
  window: 8,
  more: 9,
  altSvc: 10,
  origin: 12,
  unknown: 0xbe,
};
const END_HEADERS = 4;
const PADDED = 8;

/** One frame of HTTP/2 (RFC 9113, section 4.1); `length` only where it is to lie. */
function frame(type, flags, stream, payload, length = payload.length) {
  const head = Buffer.alloc(9);
  head.writeUIntBE(length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

const SETTINGS = frame(TYPE.settings, 0, 0, Buffer.alloc(0));
// `:status: 200` and `content-type: application/grpc`, in HPACK.
const HEADERS = Buffer.concat([Buffer.from([0x88, 0x0f, 0x10, 0x10]), Buffer.from('application/grpc')]);

/** Greets as HTTP/2 does, and calls `onFirstCall` when the first call has come. */
function afterGreeting(socket, onFirstCall) {
  socket.write(SETTINGS);
  let isOn = false;
  let seen = 0;
  socket.on('data', (bytes) => {
    seen += bytes.length;
    if (isOn || seen < 100) return; // preface and settings alone are shorter
    isOn = true;
    onFirstCall();
  });
}

/** A page in the place of an answer; its end may never come. */
function page(stream, status, text, isWhole = true) {
  stream.respond({ ':status': status, 'content-type': 'text/html; charset=utf-8' });
  if (isWhole) stream.end(text);
  else stream.write(text);
}

function respond(stream, headers = {}) {
  stream.respond(
    { ':status': 200, 'content-type': 'application/grpc', ...headers },
    { waitForTrailers: true },
  );
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
}

// A header of cluster 1 at revision 1, so that an answer looks right at its beginning.
const GOOD_HEADER = Buffer.from('0a080801100118012001', 'hex');
let bomb;

/** Repeats a frame until there are 64 KiB of it. */
const many = (next) => Buffer.concat(Array(Math.ceil(PUMP_BYTES / next.length)).fill(next));
const pumpRandom = (target, random) => {
  const chunk = random.bytes(PUMP_BYTES);
  pump(target, () => chunk);
};
const greet = (socket) => socket.write(frame(TYPE.headers, END_HEADERS, 1, HEADERS));

const onSocket = (kind, act, how = {}) => ({ kind, onSocket: act, ...how });
const onCall = (kind, act) => ({ kind, onCall: act });
/** Greets as HTTP/2 does, and acts when the first call has come. */
const onFirstCall = (kind, act, how) =>
  onSocket(kind, (socket, random) => void afterGreeting(socket, () => void act(socket, random)), how);
/** Answers the first call with the same frame again and again. */
const flood = (kind, next, hasHeaders = true) =>
  onFirstCall(kind, (socket) => {
    const chunk = many(next);
    if (hasHeaders) greet(socket);
    pump(socket, () => chunk);
  });
/** Answers each call with this message. */
const answer = (kind, messageOf) =>
  onCall(kind, (stream, random) => {
    respond(stream);
    stream.end(wrapped(messageOf(random)));
  });

const TLS = { secure: true };
const BEHIND_TLS = { secure: true, afterHandshake: true };

/** What a server can do wrong. `secure`: the helper speaks TLS to it. `afterHandshake`: the handshake succeeds first. */
export const HOSTILITIES = [
  onSocket('random bytes', (socket, random) => socket.write(random.bytes(1 + random.below(5_000)))),
  onSocket('random bytes, then the end', (socket, random) => socket.end(random.bytes(1 + random.below(50)))),
  onSocket('random bytes without end', pumpRandom),
  onSocket('a byte now and then', (socket, random) => void pump(socket, () => random.bytes(1), 50)),
  onSocket('a good greeting a byte at a time', (socket) => {
    let at = 0;
    pump(socket, () => Buffer.from([SETTINGS[at++ % SETTINGS.length] ?? 0]), 100);
  }),
  onSocket('HTTP/1.1 whose headers never end', (socket) => {
    socket.write('HTTP/1.1 200 OK\r\n');
    pump(socket, () => Buffer.from('X-Header: value\r\n'.repeat(1_000)));
  }),
  onFirstCall('frames that are cut off', (socket, random) => {
    const whole = frame(TYPE.headers, END_HEADERS, 1, HEADERS);
    socket.end(whole.subarray(0, 1 + random.below(whole.length - 1)));
  }),
  onFirstCall('frames of random types and contents', (socket, random) => {
    for (let count = 0; count < 50; count += 1) {
      const payload = random.bytes(random.below(100));
      socket.write(frame(random.below(12), random.below(256), random.below(4), payload));
    }
  }),
  onFirstCall('a frame of 16 MiB', (socket, random) => {
    greet(socket);
    socket.write(frame(TYPE.data, 0, 1, Buffer.alloc(0), 2 ** 24 - 1));
    pumpRandom(socket, random);
  }),
  onFirstCall('headers that go on without end', (socket, random) => {
    socket.write(frame(TYPE.headers, 0, 1, HEADERS));
    const header = Buffer.concat([Buffer.from('\0\x03abc\x64', 'latin1'), random.bytes(100)]);
    const block = Buffer.concat(Array(100).fill(header));
    pump(socket, () => frame(TYPE.more, 0, 1, block));
  }),
  onSocket('settings and pings without end', (socket, random) => {
    socket.write(SETTINGS);
    const pair = () => [frame(TYPE.ping, 0, 0, random.bytes(8)), SETTINGS];
    pump(socket, () => Buffer.concat(Array.from({ length: 200 }, pair).flat()));
  }),
  flood('DATA without content', frame(TYPE.data, 0, 1, Buffer.alloc(0))),
  // Flag PADDED: 255 bytes of it, behind their number.
  flood(
    'DATA with padding alone',
    frame(TYPE.data, PADDED, 1, Buffer.alloc(256, Buffer.from([255])).fill(0, 1)),
  ),
  onFirstCall('a message of the largest size, a byte in each DATA', (socket) => {
    const chunk = Buffer.concat(Array(800).fill(frame(TYPE.data, 0, 1, Buffer.alloc(1))));
    greet(socket);
    socket.write(frame(TYPE.data, 0, 1, wrapped('', 0, LARGEST_ANSWER_BYTES)));
    pump(socket, () => chunk, SLOW_EVERY_MS);
  }),
  flood('HEADERS for streams that nobody has opened', frame(TYPE.headers, END_HEADERS, 101, HEADERS)),
  flood('SETTINGS without end', SETTINGS, false),
  flood('PING without end', frame(TYPE.ping, 0, 0, Buffer.alloc(8)), false),
  flood('PRIORITY without end', frame(TYPE.priority, 0, 1, Buffer.alloc(5)), false),
  flood('resets without end', frame(TYPE.rst, 0, 1, Buffer.alloc(4)), false),
  flood('frames of an unknown type without end', frame(TYPE.unknown, 0, 1, Buffer.alloc(8))),
  onFirstCall('a byte of a message in each 64 KiB of frames of an unknown type', (socket) => {
    const unknown = Array(4).fill(frame(TYPE.unknown, 0, 1, Buffer.alloc(16_350)));
    const chunk = Buffer.concat([frame(TYPE.data, 0, 1, Buffer.alloc(1)), ...unknown]);
    greet(socket);
    socket.write(frame(TYPE.data, 0, 1, wrapped('', 0, LARGEST_ANSWER_BYTES)));
    pump(socket, () => chunk);
  }),
  onFirstCall('informational answers without end', (socket) => {
    // `:status: 103` in HPACK.
    const early = frame(TYPE.headers, END_HEADERS, 1, Buffer.from('0803313033', 'hex'));
    const chunk = Buffer.concat(Array(570).fill(early));
    pump(socket, () => chunk, SLOW_EVERY_MS);
  }),
  flood('windows that grow by a byte without end', frame(TYPE.window, 0, 1, Buffer.from([0, 0, 0, 1]))),
  flood(
    'alternative services without end',
    frame(TYPE.altSvc, 0, 0, Buffer.from('\0\x0ehttps://a.testh2=":1"', 'latin1')),
  ),
  onFirstCall(
    'TLS: origins without end',
    (socket) => {
      let count = 0;
      const next = () => {
        const origin = Buffer.from(`https://host-${(count += 1)}.example.com`);
        return frame(TYPE.origin, 0, 0, Buffer.concat([Buffer.from([0, origin.length]), origin]));
      };
      pump(socket, () => Buffer.concat(Array.from({ length: 1_000 }, next)));
    },
    BEHIND_TLS,
  ),
  onCall('a page of HTML with HTTP 200', (stream) => void page(stream, 200, '<html><h1>Welcome</h1></html>')),
  onCall('HTTP 404 whose end never comes', (stream) => void page(stream, 404, 'Not found', false)),
  onCall('HTTP 431', (stream) => void page(stream, 431, 'Request header fields too large')),
  onFirstCall('windows that overflow', (socket) => {
    for (const stream of [0, 1]) socket.write(frame(TYPE.window, 0, stream, Buffer.from('7fffffff', 'hex')));
  }),
  onFirstCall('promises of pushes without end', (socket) => {
    const id = Buffer.alloc(4);
    pump(socket, () => {
      id.writeUInt32BE(id.readUInt32BE() + 2);
      return frame(TYPE.push, END_HEADERS, 1, Buffer.concat([id, HEADERS]));
    });
  }),
  onFirstCall('it sends everybody away', (socket, random) => {
    const last = Buffer.alloc(8);
    last.writeUInt32BE(random.below(3), 0);
    last.writeUInt32BE(random.below(14), 4);
    socket.end(frame(TYPE.goAway, 0, 0, Buffer.concat([last, random.bytes(random.below(1_000))])));
  }),
  onFirstCall('it sends everybody away because of too many pings', (socket) => {
    const calmDown = Buffer.from([0, 0, 0, 0, 0, 0, 0, 11]);
    socket.end(frame(TYPE.goAway, 0, 0, Buffer.concat([calmDown, Buffer.from('too_many_pings')])));
  }),
  onCall('each call is reset', (stream, random) => void stream.close(random.below(14))),
  answer('messages that are no protobuf', (random) => random.bytes(1 + random.below(500))),
  answer('messages that begin well', (random) =>
    Buffer.concat([GOOD_HEADER, random.bytes(1 + random.below(500))]),
  ),
  onCall('a message of 4 GiB', (stream, random) => {
    respond(stream);
    stream.write(wrapped('', 0, 2 ** 32 - 1));
    pumpRandom(stream, random);
  }),
  onCall('messages without end', (stream) => {
    respond(stream);
    const chunk = Buffer.concat(Array(1_000).fill(wrapped('')));
    pump(stream, () => chunk);
  }),
  // Field 2 of a RangeResponse, a KeyValue of 0 bytes, again and again.
  answer('a message of the largest size, of keys without content', () =>
    Buffer.concat([GOOD_HEADER, Buffer.alloc(LARGEST_ANSWER_BYTES - GOOD_HEADER.length, '\x12\0', 'latin1')]),
  ),
  onCall('messages that were never begun', (stream) => void respond(stream)),
  onCall('a small message that unpacks to 256 MiB', (stream) => {
    respond(stream, { 'grpc-encoding': 'gzip' });
    bomb ??= gzipSync(Buffer.alloc(256 * 1024 * 1024));
    stream.end(wrapped(bomb, 1));
  }),
  onCall('an error of 60,000 characters', (stream, random) => {
    const byte = () => `%${(random.below(256) | 256).toString(16).slice(1)}`;
    const text = Array.from({ length: 20_000 }, byte).join('');
    const status = { 'grpc-status': String(random.below(20)), 'grpc-message': text };
    stream.respond({ ':status': 200, 'content-type': 'application/grpc', ...status }, { endStream: true });
  }),
  onSocket('TLS: random bytes', (socket, random) => socket.write(random.bytes(1 + random.below(5_000))), TLS),
  onSocket(
    'TLS: records of a handshake with random contents',
    (socket, random) => {
      for (let count = 0; count < 5; count += 1) {
        const contents = random.bytes(1 + random.below(1_000));
        const length = [contents.length >> 8, contents.length & 255];
        const head = Buffer.from([20 + random.below(4), 3, random.below(5), ...length]);
        socket.write(Buffer.concat([head, contents]));
      }
    },
    TLS,
  ),
  onSocket(
    'TLS: silence after the first record',
    (socket) => socket.write(Buffer.from([22, 3, 3, 0x40, 0, 2, 0, 0x3f])),
    TLS,
  ),
  onSocket('TLS: random bytes without end behind a good handshake', pumpRandom, BEHIND_TLS),
];

/** A server that does one of these to each connection. */
export class HostileEndpoint {
  /** How many connections came. */
  met;
  #server;
  #sockets;

  constructor(server, sockets, met) {
    this.#server = server;
    this.#sockets = sockets;
    this.met = met;
    this.endpoint = `127.0.0.1:${server.address().port}`;
  }

  /** @param tls the certificate of those that get as far as a handshake, in PEM */
  static async start(hostility, seed, tls) {
    const random = new Random(seed);
    const sockets = new Set();
    let met = 0;
    const { onSocket, onCall, afterHandshake } = hostility;
    const take = (socket) => {
      sockets.add(socket);
      socket.on('error', () => undefined).on('close', () => sockets.delete(socket));
      onSocket?.(socket, random);
      if (onSocket !== undefined) socket.resume();
    };
    const calls = onCall === undefined ? undefined : createHttp2Server();
    calls?.on('session', (session) => session.on('error', () => undefined));
    calls?.on('stream', (stream, headers) => {
      stream.on('error', () => undefined).resume();
      onCall?.(stream, random, headers[':path'] ?? '');
    });
    const server =
      calls !== undefined
        ? calls
        : afterHandshake === true
          ? createTlsServer({ ...tls, ALPNProtocols: ['h2'] }, take)
          : createServer(take);
    server.on('connection', (socket) => {
      met += 1;
      if (calls !== undefined) take(socket);
    });
    server.on('tlsClientError', () => undefined);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new HostileEndpoint(server, sockets, () => met);
  }

  async [Symbol.asyncDispose]() {
    const closed = new Promise((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}
