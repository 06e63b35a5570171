/** The data in ctdbd's replies and messages (samba, ctdb/protocol/protocol_types.c). A wrong length is a `ProtocolError`. */
import { SocketAddress } from 'node:net';
import type { DaemonNode, DaemonState, Note } from './control-port.ts';
import { ProtocolError } from './packet.ts';

const FLAG = { disconnected: 0x1, unhealthy: 0x2, deleted: 0x10, stopped: 0x20 };
const FAMILY = { inet: 2, inet6: 10 };
const ADDRESS_BYTES = 28;

/** The word at `index`, in a structure of exactly `count` words, or of any length without `count`. */
export function wordOf(what: string, data: Buffer, index: number, count?: number): number {
  if (data.length < 4 * (index + 1) || (count !== undefined && data.length !== 4 * count))
    throw new ProtocolError(`${what} has ${data.length} bytes`);
  return data.readUInt32LE(4 * index);
}

/** The entries of a list that begins with their number. */
function entriesOf(what: string, data: Buffer, entryBytes: number): Buffer[] {
  const length = wordOf(what, data, 0);
  if (data.length !== 4 + length * entryBytes)
    throw new ProtocolError(`${what} has ${data.length} bytes for ${length} entries`);
  return Array.from({ length }, (_, nth) => data.subarray(4 + nth * entryBytes, 4 + (nth + 1) * entryBytes));
}

/** The socket address at the end of an entry, as inet_ntop(3) writes it. */
function addressOf(entry: Buffer): string {
  const raw = entry.subarray(-ADDRESS_BYTES);
  const family = raw.readUInt16LE(0);
  if (family === FAMILY.inet) return raw.subarray(4, 8).join('.');
  if (family !== FAMILY.inet6) throw new ProtocolError(`an address has the family ${family}`);
  const address = raw.toString('hex', 8, 24).replace(/.{4}(?!$)/g, '$&:');
  return new SocketAddress({ family: 'ipv6', address }).address;
}

export function nodesOf(data: Buffer): (DaemonNode & Pick<DaemonState, 'isStopped' | 'isUnhealthy'>)[] {
  return entriesOf('the node map', data, 8 + ADDRESS_BYTES).flatMap((entry) => {
    const has = (flag: number): boolean => (entry.readUInt32LE(4) & flag) !== 0;
    if (has(FLAG.deleted)) return [];
    return {
      pnn: entry.readUInt32LE(0),
      address: addressOf(entry),
      isDisconnected: has(FLAG.disconnected),
      isStopped: has(FLAG.stopped),
      isUnhealthy: has(FLAG.unhealthy),
    };
  });
}

/** `pnn`: the node on which CTDB has put the address. `raw`: the address as a control takes it. */
export function publicAddressesOf(data: Buffer): { pnn: number; address: string; raw: Buffer }[] {
  return entriesOf('the list of public addresses', data, 4 + ADDRESS_BYTES).map((entry) => ({
    pnn: entry.readUInt32LE(0),
    address: addressOf(entry),
    raw: entry.subarray(4),
  }));
}

export function vnnMapOf(data: Buffer): Pick<DaemonState, 'generation' | 'isRecovered' | 'vnnMap'> {
  const INVALID_GENERATION = 1;
  const generation = wordOf('the VNN map', data, 0);
  return {
    generation,
    isRecovered: generation !== INVALID_GENERATION,
    vnnMap: entriesOf('the VNN map', data.subarray(4), 4).map((entry) => entry.readUInt32LE(0)),
  };
}

// A note has this name for `inactive`, and the previous release refuses any other.
const INACTIVE = 'stopped';

export function textOfNote(note: Note): string {
  return JSON.stringify(note, (_, value: unknown) => (value === 'inactive' ? INACTIVE : value));
}

/** Undefined for a kind of note that a later release has added. */
export function noteOf(data: Buffer): Note | undefined {
  let note: Partial<Record<string, unknown>>;
  try {
    note = { ...(JSON.parse(data.toString()) as object) };
  } catch {
    throw new ProtocolError('a note of another fence is not JSON');
  }
  const { kind, pnn, standing, rank, agoMs, from, to } = note;
  const areNumbers = (...lists: unknown[]): boolean =>
    lists.every((list) => Array.isArray(list) && list.every(Number.isInteger));
  if (kind !== 'standing' && kind !== 'reset' && kind !== 'handover') return undefined;
  const isWhole = {
    standing: areNumbers([pnn], note['for']) && [INACTIVE, 'waiting', 'serving'].includes(standing as string),
    reset: areNumbers([pnn, rank, agoMs]),
    handover: areNumbers([from], to),
  }[kind];
  if (!isWhole) throw new ProtocolError(`a note of the kind ${kind} is incomplete`);
  return (standing === INACTIVE ? { ...note, standing: 'inactive' } : note) as unknown as Note;
}
