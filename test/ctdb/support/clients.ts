import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { spawnTied } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';
import { sendSignal } from './node.ts';

const PROGRAM = fileURLToPath(new URL('./smb-client.py', import.meta.url));

/**
 * What a client does for each record: it opens a file that others open too, on a new connection for each tenth record; or it
 * has a file of its own open.
 */
const HABITS = ['open', 'keep'];

/** What Samba's client says when its connection is gone, or cannot be made. */
const DISCONNECTED =
  /^NT_STATUS_(CONNECTION_|IO_TIMEOUT|HOST_UNREACHABLE|NETWORK_|PIPE_|INVALID_NETWORK_RESPONSE)/;

// The first can have been begun earlier. Among ten more, a client of the habit `open` has connected anew, which needs CTDB's
// databases. With the clients' rest after each record, they take at least 2 s.
const RECORDS_IN_STEP = 11;

let starts = 0;

/** Clients of the file service on a machine of their own, one of each habit for each public address. */
export class Clients {
  #ctdb;
  #clients;

  constructor(ctdb, clients) {
    this.#ctdb = ctdb;
    this.#clients = clients;
  }

  /** Resolves when all write. */
  static async start(ctdb, addresses = ctdb.publicAddresses, habits = HABITS) {
    const machine = ctdb.clientMachine;
    await copyFile(PROGRAM, join(machine.plan.directory, 'etc/smb-client.py'));
    // New files, because the session of an earlier client can outlive it.
    starts += 1;
    const plans = addresses.flatMap((address, index) =>
      habits.map((habit) => {
        const name = `${habit}${index}`;
        return { name, address, habit, file: `${habit === 'open' ? 'records' : name}.${starts}` };
      }),
    );
    for (const { file } of plans) await writeFile(join(ctdb.shared, 'data', file), `${'64'.padEnd(63)}\n`);
    const clients = plans.map((plan) => {
      const { name, address, file, habit } = plan;
      const args = ['/etc/ctdb/smb-client.py', address, 'data', name, file, habit];
      const child = spawnTied('nsenter', machine.entry('/usr/bin/python3', args), {
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      const client = { ...plan, records: [], errors: [], complaint: '', ended: once(child, 'close') };
      let rest = '';
      child.stdout.setEncoding('utf8').on('data', (text) => {
        const lines = (rest + text).split('\n');
        rest = lines.pop();
        for (const said of lines.map((line) => JSON.parse(line)))
          (said.record === undefined ? client.errors : client.records).push(said);
      });
      child.stderr.setEncoding('utf8').on('data', (text) => (client.complaint += text));
      child.once('exit', () => (client.complaint += 'The client has ended'));
      return client;
    });
    const all = new Clients(ctdb, clients);
    await all.calm();
    return all;
  }

  async stop() {
    for (const { pid } of this.#ctdb.clientMachine.processes()) sendSignal(pid, 'SIGKILL');
    await Promise.all(this.#clients.map(({ ended }) => ended));
  }

  /** Resolves when each address is on a node of its own and each client writes: to the addresses by node. */
  async calm() {
    let waiting;
    const isServed = async () => {
      for (const { name, complaint } of this.#clients) assert.equal(complaint, '', name);
      const homes = await this.homes();
      waiting = this.#clients.filter(({ records }) => (records.at(-1)?.atMs ?? 0) < Date.now() - 3_000);
      return homes.size === this.#ctdb.nodes.length && waiting.length === 0 ? homes : undefined;
    };
    try {
      return await waitFor('each node serves a client', isServed, { withinMs: 180_000, everyMs: 1_000 });
    } catch (error) {
      const last = waiting.map(({ name, records, errors }) => [name, records.at(-1), errors.at(-1)]);
      throw new Error(`Clients wait; their last records and errors: ${JSON.stringify(last)}`, {
        cause: error,
      });
    }
  }

  /** How many clients have written nothing since then. */
  waitingSince(atMs) {
    return this.#clients.filter(({ records }) => records.at(-1).atMs < atMs).length;
  }

  /**
   * Resolves to whether all clients write side by side before `endMs`, however slowly: again and again, each has one more record
   * acknowledged. So no client's records count while another one waits, and one that is served only for a moment is found out.
   */
  async writeInStep(endMs) {
    for (let step = 0; step < RECORDS_IN_STEP; step += 1) {
      // The clients' times have fractions, and no record may count twice.
      const fromMs = Date.now() + 1;
      while (this.waitingSince(fromMs) > 0) {
        if (Date.now() > endMs) return false;
        await delay(20);
      }
    }
    return true;
  }

  /** The public address of each node, by PNN. */
  async homes() {
    const { stdout } = await this.#ctdb.node(0).run('/usr/bin/ctdb', ['-T', '5', '-X', 'ip', 'all'], 8_000);
    const found = [...stdout.matchAll(/^\|([\d.]+)\|(\d+)\|/gm)];
    return new Map(found.map(([, address, pnn]) => [Number(pnn), address]));
  }

  /** For each client, the longest time between two records in a span of time, and the errors that it saw meanwhile. */
  saw(fromMs, toMs) {
    return this.#clients.map(({ address, habit, records, errors }) => {
      const times = [...records.map(({ atMs }) => atMs).filter((atMs) => atMs < toMs), toMs];
      const pauses = times
        .slice(1)
        .map((endMs, index) => ({ startMs: times[index], endMs }))
        .filter(({ endMs }) => endMs > fromMs);
      const pause = pauses.reduce((one, two) =>
        two.endMs - two.startMs > one.endMs - one.startMs ? two : one,
      );
      const names = errors.filter(({ atMs }) => atMs > fromMs && atMs < toMs).map(({ error }) => error);
      const worst = names.every((name) => DISCONNECTED.test(name)) ? 'reconnect' : 'error';
      const pauseS = (pause.endMs - pause.startMs) / 1000;
      const kind = names.length > 0 ? worst : pauseS < 1 ? 'nothing' : 'pause';
      return { address, habit, ...pause, pauseS, kind, errors: [...new Set(names)] };
    });
  }

  /** Compares every acknowledged record with the files: it is there, once and whole, in its order. Resolves to how many. */
  compare() {
    // The clients go on while the files are read, so these can hold more than was acknowledged before.
    const acknowledged = this.#clients.map(({ records }) => records.map(({ record }) => record));
    for (const [index, { name, file, complaint }] of this.#clients.entries()) {
      // A client ends when it reads back another record than it wrote.
      assert.equal(complaint, '', `${name}: ${complaint.split('\n').slice(-2).join(' ')}`);
      const lines = readFileSync(join(this.#ctdb.shared, 'data', file), 'latin1')
        .split('\n')
        .slice(1, -1);
      const written = lines.filter((line) => line.startsWith(`${name} `));
      const at = acknowledged[index].findIndex((record, place) => record !== written[place]);
      assert.equal(
        at,
        -1,
        `${name}: ${acknowledged[index][at]} is acknowledged, ${written[at]} is in its place`,
      );
      assert.equal(new Set(written).size, written.length, `${name} wrote a record twice`);
      const torn = lines.find((line) => !/^(?=.{63}$)[a-z]+\d \d{8} [0-9a-f]+$/.test(line));
      assert.equal(torn, undefined, `a torn record in ${file}`);
    }
    return acknowledged.flat().length;
  }
}
