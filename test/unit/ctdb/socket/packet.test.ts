import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { PacketReader, ProtocolError, words } from '../../../../src/ctdb/socket/packet.ts';
import { nodesOf, noteOf, publicAddressesOf, vnnMapOf } from '../../../../src/ctdb/socket/replies.ts';
import { values } from '../../../support/properties.ts';

const bytes = (options) => fc.uint8Array(options).map((array) => Buffer.from(array));
const data = bytes({ maxLength: 80 });
const packet = fc.oneof(
  fc.record(
    { kind: fc.constant('reply'), id: fc.nat(), status: fc.integer(), data },
    { noNullPrototype: true },
  ),
  fc.record(
    { kind: fc.constant('message'), srvid: fc.bigInt(0n, 2n ** 64n - 1n), data },
    { noNullPrototype: true },
  ),
);

/** As ctdbd writes it. */
function encode({ kind, id = 0, status, srvid, data }) {
  const length = Math.ceil((44 + data.length) / 8) * 8;
  const fields =
    kind === 'reply'
      ? [status, data.length, 0]
      : [Number(srvid % 2n ** 32n), Number(srvid >> 32n), data.length];
  return Buffer.concat(
    [words(length, 0x43544442, 1, 0, kind === 'reply' ? 8 : 5, 0, 0, id, ...fields), data],
    length,
  );
}

function readAll(stream, cuts = []) {
  const reader = new PacketReader();
  const ends = [0, ...cuts.map((cut) => cut % (stream.length + 1)).sort((a, b) => a - b), stream.length];
  return ends.slice(1).flatMap((end, nth) => reader.read(stream.subarray(ends[nth], end)));
}

test('packets come out whole and in order, however the stream is split', async () => {
  const property = fc.property(fc.array(packet), fc.array(fc.nat()), (packets, cuts) => {
    assert.deepEqual(readAll(Buffer.concat(packets.map(encode)), cuts), packets);
  });
  await fc.assert(property, values(300));
});

test('a wrong magic, version, operation or length is refused', async () => {
  const beyond = fc.integer({ min: 2 ** 20 + 1, max: 2 ** 32 - 1 });
  const damage = fc.oneof(
    fc.tuple(fc.constant(0), fc.oneof(fc.nat(43), beyond)),
    fc.tuple(fc.constant(4), fc.nat(0x43544441)),
    fc.tuple(fc.constant(8), fc.constantFrom(0, 2, 0x01000000)),
    fc.tuple(fc.constant(16), fc.constantFrom(0, 1, 6, 7, 9)),
    fc.tuple(fc.constant(40), fc.integer({ min: 88, max: 2 ** 32 - 1 })),
  );
  const property = fc.property(packet, damage, fc.array(fc.nat()), (one, [offset, value], cuts) => {
    const stream = encode(one);
    stream.writeUInt32LE(value, offset);
    assert.throws(() => readAll(stream, cuts), ProtocolError);
  });
  await fc.assert(property, values(300));
});

test('damage anywhere causes no other error than a ProtocolError', async () => {
  const property = fc.property(
    fc.array(packet, { minLength: 1 }),
    fc.nat(),
    fc.nat(255),
    (packets, at, value) => {
      const stream = Buffer.concat(packets.map(encode));
      stream[at % stream.length] = value;
      for (const read of [nodesOf, publicAddressesOf, vnnMapOf, noteOf])
        try {
          for (const one of readAll(stream)) read(one.data);
        } catch (error) {
          if (!(error instanceof ProtocolError)) throw error;
        }
    },
  );
  await fc.assert(property, values(300));
});

test('a list of another length than its count says is refused, and a deleted node is left out', () => {
  const node = (pnn, flags) => Buffer.concat([words(pnn, flags, 2), Buffer.of(10, 0, 0, pnn)], 36);
  const map = Buffer.concat([words(2), node(0, 0x11), node(1, 0x21)]);
  assert.deepEqual(nodesOf(map), [
    { pnn: 1, address: '10.0.0.1', isDisconnected: true, isStopped: true, isUnhealthy: false },
  ]);
  for (const wrong of [map.subarray(0, -4), Buffer.concat([map, words(0)])])
    assert.throws(() => nodesOf(wrong), ProtocolError);
});

test('a note of a later release is passed over, and an incomplete one is refused', () => {
  const read = (note) => noteOf(Buffer.from(JSON.stringify(note)));
  const note = { kind: 'standing', pnn: 1, standing: 'serving', for: [2], later: true };
  assert.deepEqual([read(note), read({ kind: 'later' }), read(null)], [note, undefined, undefined]);
  assert.throws(() => read({ ...note, for: 2 }), ProtocolError);
});
