// A process that is ctdbd to the kernel and to the fence: its name, its socket, a database, and helpers as its children.
// It writes its packets without the product's code, and keeps the contract of control-contract.ts.
import { spawn } from 'node:child_process';
import { openSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { processState } from './processes.ts';

const [directory] = process.argv.slice(2);
writeFileSync('/proc/self/comm', 'ctdbd');
openSync(`${directory}/locking.tdb.0`, 'w');

// The test changes these, and gets a copy after each change.
const state = {
  tunables: { KeepaliveInterval: 5, KeepaliveLimit: 5, ControlTimeout: 60, EnableBans: 1 },
  flags: [0, 0, 0],
  publicV4: [10, 99, 0, 7],
  ...{
    vnnMap: [0, 1, 2],
    generation: 7,
    banS: 0,
    mayLead: 1,
    leader: 0,
    version: 1,
    runState: 5,
    silent: [],
  },
  ...{ bans: 0, checks: 0, deferredS: 0, addressesOn: [0, 1], resignations: 0, clients: 2 },
  /** The controls and broadcasts of elections, such as `recovery mode to all`, `call to this` or `0 to this`. */
  election: [],
  /** Where each request for a takeover run went. */
  takeoverRuns: [],
  /** The pid of a client that is suspended at its next check, so that the answer waits unread. */
  clientToStall: null,
};
const change = (changes) => process.send({ state: Object.assign(state, changes) });

function u32(...values) {
  const bytes = Buffer.alloc(4 * values.length);
  values.forEach((value, nth) => bytes.writeUInt32LE(value >>> 0, 4 * nth));
  return bytes;
}

const v4 = (...octets) => Buffer.concat([Buffer.of(2, 0, 0, 0, ...octets)], 28);
const v6 = (hex) => Buffer.concat([u32(10, 0), Buffer.from(hex, 'hex')], 28);

const NAMES = { 0xf0000001: 'this', 0xf0000004: 'all', 0xffffffff: 'call' };
const noteElection = (what, to) =>
  void change({ election: [...state.election, `${NAMES[what] ?? what} to ${NAMES[to] ?? to}`] });

function stallClient() {
  // First it has to wait for the answer, or it would read that as soon as it goes on.
  while (processState(state.clientToStall) === 'R');
  process.kill(state.clientToStall, 'SIGSTOP');
  while (['R', 'S'].includes(processState(state.clientToStall)));
  change({ clientToStall: null });
}

/** By opcode: the data of the reply, or its status. */
const CONTROLS = {
  3: () => state.clients,
  1: () => u32(1, Number(state.generation === 1), 0),
  5: () => u32(state.generation, state.vnnMap.length, ...state.vnnMap),
  15: () => {
    if (state.clientToStall !== null) stallClient();
    change({ checks: state.checks + 1 });
    return Number(state.generation === 1);
  },
  16: (data, to) => noteElection(data.readUInt32LE(0) === 1 ? 'recovery mode' : 'normal mode', to),
  35: () => 0,
  49: (data, to) =>
    state.flags[to] & 1 ? -1 : u32(state.tunables[data.toString('latin1', 4, data.length - 1)]),
  64: () => 0,
  80: () => u32(2 | state.mayLead),
  90: () =>
    Buffer.concat([
      u32(2, state.addressesOn[0]),
      v4(...state.publicV4),
      u32(state.addressesOn[1]),
      v6('fd000099000000000000000000000007'),
    ]),
  91: () =>
    Buffer.concat([
      u32(state.flags.length),
      ...state.flags.flatMap((flags, pnn) => [u32(pnn, flags), v4(10, 98, 0, pnn + 1)]),
    ]),
  109: (data) => void change({ banS: data.readUInt32LE(4), generation: 1, bans: state.bans + 1 }),
  110: () => u32(0, state.banS),
  138: () => u32(state.runState),
};

const listeners = new Set();

function write(socket, operation, id, body) {
  const length = Math.ceil((32 + body.length) / 8) * 8;
  socket.write(Buffer.concat([u32(length, 0x43544442, state.version, 0, operation, 0, 0, id), body], length));
}

function deliver(srvid, data) {
  for (const { socket, wanted } of listeners)
    if (wanted.equals(srvid)) write(socket, 5, 0, Buffer.concat([srvid, u32(data.length), data]));
}

function serve(socket, packet) {
  const [operation, to, , id, opcode] = [16, 20, 24, 28, 32].map((offset) => packet.readUInt32LE(offset));
  if (operation === 5) {
    const [srvid, data] = [packet.subarray(32, 40), packet.subarray(44, 44 + packet.readUInt32LE(40))];
    if (srvid.equals(u32(0, 0xfb040000))) change({ deferredS: data.readUInt32LE(16) });
    else if (srvid.equals(u32(0, 0xf1000000))) change({ resignations: state.resignations + 1 });
    else if (srvid.equals(u32(0, 0xfb000000))) change({ takeoverRuns: [...state.takeoverRuns, NAMES[to]] });
    else if (srvid.equals(u32(0, 0xf1010000))) noteElection(data.readUInt32LE(0), to);
    if (to >= 0xf0000000) deliver(srvid, data);
    return;
  }
  if (state.silent.includes(to)) return;
  if (opcode === 23) listeners.add({ socket, wanted: packet.subarray(40, 48) });
  const result = opcode === 23 ? 0 : CONTROLS[opcode](packet.subarray(60, 60 + packet.readUInt32LE(56)), to);
  if (packet.readUInt32LE(52) & 1) return; // no reply is wanted
  const [status, data] = Buffer.isBuffer(result) ? [0, result] : [result ?? 0, Buffer.alloc(0)];
  write(socket, 8, id, Buffer.concat([u32(status, data.length, 0), data]));
}

createServer((socket) => {
  let input = Buffer.alloc(0);
  socket.on('error', () => undefined);
  socket.on('data', (chunk) => {
    input = Buffer.concat([input, chunk]);
    for (
      ;
      input.length >= 4 && input.length >= input.readUInt32LE(0);
      input = input.subarray(input.readUInt32LE(0))
    )
      serve(socket, input.subarray(0, input.readUInt32LE(0)));
  });
}).listen(`${directory}/ctdbd.socket`, () => change({}));

setInterval(() => state.leader === null || deliver(u32(0, 0xf1010000), u32(state.leader)), 1_000);

process.on('disconnect', () => process.exit());
process.on('message', ({ changes, run }) => {
  if (run === undefined) return void change(changes);
  const child = spawn(run.command, run.args, { env: run.env, stdio: ['ignore', 'pipe', 'inherit'] });
  child.stdout.on('data', (bytes) => process.send({ id: run.id, output: String(bytes) }));
  child.on('close', () => process.send({ id: run.id, output: 'EOF' }));
});
