/**
 * Makes a split brain visible. A witness has a file open exclusively on one node and appends records. A rival asks another node for
 * the same file, and appends too once it gets it. The rival may get it only after the witness's last write.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { isRunning, spawnTied } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';
import { sendSignal } from './node.ts';

// smbd notes the time of a file's first write in CTDB 2 s later. A witness that is cut off before that would wait there.
const RECORDS_AHEAD = 25;

let files = 0;

const clientOf = (name, node, address, file) => ({ name, node, address, file, records: [] });

/** The pairs of witness and rival of one fault. */
export class Witnesses {
  /** `{ witness, rival }`; each is `{ node, address, records, grantedMs, endedMs }`. A witness need not have a rival. */
  pairs;
  #ctdb;
  #programs = [];
  #gates = { rivals: [], resting: [] };
  #complaint = '';
  /** For each node, the pids of the smbd processes that served its witnesses and rivals before the fault. */
  #sessions = new Map();

  constructor(ctdb, plans) {
    this.#ctdb = ctdb;
    this.pairs = plans.map(({ node, address, rivalOn, rests = false, asksEarly = rests }) => {
      const file = `exclusive${(files += 1)}`;
      return {
        rests,
        asksEarly,
        witness: clientOf(`witness${files}`, node, address, file),
        rival: rivalOn && clientOf(`rival${files}`, rivalOn, rivalOn.address, file),
      };
    });
  }

  /**
   * Resolves when the witnesses write and the rivals are connected.
   * @param plans `{ node, address, rivalOn, rests, asksEarly }`. A rival that asks early pulls the file's record in CTDB to its
   *   node, which stalls a witness that writes. So it waits for `startRivals`, unless the witness `rests` until `wakeWitnesses`.
   */
  static async start(ctdb, plans) {
    const made = new Witnesses(ctdb, plans);
    try {
      await made.#begin();
    } catch (error) {
      await made.stop();
      throw error;
    }
    return made;
  }

  async #begin() {
    const { shared, witnessMachine } = this.#ctdb;
    await copyFile(new URL('./smb-exclusive.py', import.meta.url), join(shared, 'smb-exclusive.py'));
    for (const { witness } of this.pairs) {
      // Not empty, or the first read would fail.
      await writeFile(join(shared, 'data', witness.file), '\n');
      // The witness is behind its node's switch: the gratuitous ARP of the node that takes the address over does not reach it.
      if (this.#ctdb.publicAddresses.includes(witness.address))
        await witnessMachine.pinNeighbor(witness.address, witness.node);
    }
    await this.#ctdb.storage?.put(this.pairs.map(({ witness }) => witness.file));
    const { true: resting = [], false: writing = [] } = Object.groupBy(this.pairs, ({ rests }) => rests);
    const [witnessesOf, rivalsOf] = ['witness', 'rival'].map(
      (role) => (pairs) => pairs.flatMap((pair) => pair[role] ?? []),
    );
    this.#launch(witnessesOf(writing), String(RECORDS_AHEAD))?.end();
    this.#gates.resting = this.#launch(witnessesOf(resting), String(RECORDS_AHEAD));
    const { true: eager = [], false: patient = [] } = Object.groupBy(this.pairs, (one) => one.asksEarly);
    this.#gates.rivals = this.#launch(rivalsOf(patient), 'ask');
    const early = this.#launch(rivalsOf(eager), 'ask');
    await this.until(
      'the witnesses have written, and the rivals are connected',
      ({ witness, rival }) =>
        witness.records.length >= RECORDS_AHEAD && (rival === undefined || rival.isConnected),
    );
    for (const node of this.#ctdb.nodes) this.#sessions.set(node, await node.pidsConnectedTo(witnessMachine));
    if (early === undefined) return;
    early.end();
    await this.until('the early rivals have asked', ({ asksEarly, rival }) => !asksEarly || rival.wasRefused);
  }

  /** Starts the clients, and returns the stream at whose end they go on from `step`. */
  #launch(clients, step) {
    if (clients.length === 0) return undefined;
    const specs = clients.map(({ name, address, file }) => [name, address, file].join());
    const args = ['/shared/smb-exclusive.py', 'data', step, ...specs];
    const child = spawnTied('nsenter', this.#ctdb.witnessMachine.entry('/usr/bin/python3', args));
    this.#programs.push(once(child, 'close'));
    child.stderr.setEncoding('utf8').on('data', (text) => (this.#complaint += text));
    createInterface(child.stdout).on('line', (line) => {
      const { name, event, ...said } = JSON.parse(line);
      const client = clients.find((one) => one.name === name);
      if (event === 'connected') client.isConnected = true;
      if (event === 'refused') client.wasRefused = true;
      if (event === 'granted') client.grantedMs = said.atMs;
      if (event === 'record') client.records.push(said);
      if (event === 'ended') Object.assign(client, { endedMs: said.atMs, error: said.error });
    });
    return child.stdin;
  }

  startRivals() {
    this.#gates.rivals?.end();
  }

  wakeWitnesses() {
    this.#gates.resting?.end();
  }

  /** The sessions that the node had before the fault, as far as they have a thread left. One can still wait for the storage. */
  sessionsLeftOn(node) {
    return this.#sessions.get(node).filter((pid) => existsSync(`/proc/${pid}`));
  }

  /** Whether a witness can write no more. One whose public address has gone does not hear that its smbd has exited. */
  hasEnded({ node, endedMs }) {
    const pids = this.#sessions.get(node);
    return endedMs !== undefined || (pids.length > 0 && !pids.some(isRunning));
  }

  /** Resolves when `isTrue` holds for each pair. */
  until(what, isTrue, withinMs = 60_000) {
    const look = () => {
      assert.doesNotMatch(this.#complaint, /Traceback/);
      return this.pairs.every(isTrue);
    };
    return waitFor(what, look, { withinMs, everyMs: 100 });
  }

  async stop() {
    const { witnessMachine } = this.#ctdb;
    // The rivals first: one that outlives its witness would be granted the file.
    const isRival = ({ command }) => command.includes(' rival');
    const all = witnessMachine.processes().sort((a, b) => isRival(b) - isRival(a));
    for (const { pid } of all) sendSignal(pid, 'SIGKILL');
    await Promise.all(this.#programs);
  }

  /**
   * After `stop`, for each pair: how many acknowledged records are `lost`, and `gapMs` from the witness's last write to the
   * rival's grant. It is negative if the file was granted twice, and undefined if the rival never got it.
   */
  async outcomes() {
    await this.#ctdb.storage?.get(this.pairs.map(({ witness }) => witness.file));
    return this.pairs.map(({ witness, rival }) => {
      const lines = new Set(
        readFileSync(join(this.#ctdb.shared, 'data', witness.file), 'latin1').split('\n'),
      );
      const acknowledged = [...witness.records, ...(rival?.records ?? [])];
      // A write that was sent before the grant and acknowledged after it proves nothing.
      const lastMs = witness.records.at(-1).sentMs;
      return {
        witness,
        rival,
        acknowledged: acknowledged.length,
        lost: acknowledged.filter(({ text }) => !lines.has(text)).length,
        gapMs: rival?.grantedMs === undefined ? undefined : rival.grantedMs - lastMs,
      };
    });
  }
}
