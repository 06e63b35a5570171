import { EventEmitter, once } from 'node:events';
import { existsSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { spawnTied } from './processes.ts';
import { patienceMs } from './real-time.ts';
import { within } from './wait.ts';

const PARENT_PROGRAM = fileURLToPath(new URL('./mutex-parent.py', import.meta.url));
// The one in PATH can be the shim of a version manager, which costs more processor time than the helper that is tested.
const PYTHON = existsSync('/usr/bin/python3') ? '/usr/bin/python3' : 'python3';
const HELPER_PROGRAM = fileURLToPath(new URL('../../dist/ctdb_etcd_lock', import.meta.url));

/** The packed binary, which is what these tests are about: never the TypeScript. */
export function helperProgram() {
  if (!existsSync(HELPER_PROGRAM) || statSync(HELPER_PROGRAM).size < 1_000_000)
    throw new Error(`Cannot find the packed binary ${HELPER_PROGRAM}: run npm run build first`);
  return HELPER_PROGRAM;
}

/** systemd's PATH, after the directory with which test/without-samba.sh hides the machine's tools if no mount can. */
export const SYSTEM_PATH = [
  ...(process.env.PATH ?? '').split(':').filter((directory) => directory.endsWith('/test/support/missing')),
  '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
].join(':');

/** What ctdbd gives its helpers: its own environment, which systemd made, and three variables more. */
export function ctdbEnvironment(ctdbBase) {
  return {
    PATH: SYSTEM_PATH,
    LANG: 'C.UTF-8',
    CTDB_BASE: ctdbBase,
    CTDB_LOGGING: 'syslog:nonblocking',
    CTDB_DEBUGLEVEL: '2',
  };
}

/**
 * The two forms in which CTDB gives a helper its stdin and stdout: the option `channel` of mutex-parent.py. To stay quick,
 * `npm test` takes only the socket where a test has both. Its other tests use the pipe.
 */
export const CHANNELS = process.env['TEST_CHANNELS']?.split(' ') ?? ['pipe', 'socket'];

// A quarter of the time in which an answer is promised; a take needs less than a tenth of it.
const STARVED_MS = 1_000;

/** How often a test runs a helper that is starved, before it fails. */
export const STARVED_TRIES = 5;

/** The machine had too much else to do for this helper's answer to say anything about the helper. */
export function isStarved({ waitedMs }) {
  return waitedMs > STARVED_MS;
}

/** One run of the helper under a `MutexParent`. */
export class Helper {
  /** Its stdout, as /proc shows it: `pipe:[N]` or `socket:[N]`. */
  answerPipe;
  /** Descriptors above 2 that leaked into it, as /proc shows them. The first is the other end of its stderr. */
  leaked;
  /** Everything it wrote on stdout so far. */
  bytes = '';
  /** When the first byte came; undefined before. */
  answeredAtMs;
  /** For how long, until then, it was ready to run and no processor was free for it. */
  waitedMs = 0;
  /** When its stdout ended; undefined before. */
  endOfFileAtMs;
  /** When the parent last sent it a signal; undefined before. */
  signalledAtMs;
  /** Everything it wrote on stderr so far. */
  stderr = '';
  /** `{ status, signal, atMs }`; undefined while it runs. Every instant here is on the scale of `monotonicMs`. */
  exit;
  /** The time of the last event of each kind, on a clock that stands still while the helper waits for a processor. */
  #netMs = {};
  #changed = new EventEmitter();
  #signal;
  #killParent;

  constructor(started, signal, killParent) {
    this.id = started.id;
    this.pid = started.pid;
    this.startedAtMs = started.atMs;
    this.answerPipe = started.answerPipe;
    this.leaked = started.leaked;
    this.#signal = signal;
    this.#killParent = killParent;
    this.#changed.setMaxListeners(0);
  }

  /** From the start to the answer, without the time in which the machine had no processor for it; infinite before. */
  get tookMs() {
    return (this.answeredAtMs ?? Infinity) - this.startedAtMs - this.waitedMs;
  }

  /** From the last signal, or else the answer, to the exit, likewise without the wait for a processor; infinite before. */
  get releaseTookMs() {
    const { byte, signalled = byte, exit = Infinity } = this.#netMs;
    return exit - signalled;
  }

  /** Takes in one event of the parent. */
  accept(event) {
    this.#netMs[event.event] = event.atMs - event.waitedMs;
    if (event.event === 'byte') {
      this.bytes += event.byte;
      if (this.answeredAtMs === undefined) this.waitedMs = event.waitedMs ?? 0;
      this.answeredAtMs ??= event.atMs;
    } else if (event.event === 'eof') this.endOfFileAtMs = event.atMs;
    else if (event.event === 'signalled') this.signalledAtMs = event.atMs;
    else if (event.event === 'stderr') this.stderr += event.text;
    else if (event.event === 'exit') {
      this.exit = { status: event.status, signal: event.signal, atMs: event.atMs };
    }
    this.#changed.emit('change');
  }

  /** Resolves to the first byte, or to '' when stdout ends without one. CTDB itself would wait for 120 s. */
  async answer(withinMs = 10_000) {
    await this.until('the answer', () => this.bytes !== '' || this.endOfFileAtMs !== undefined, withinMs);
    return this.bytes.slice(0, 1);
  }

  /** Resolves when the process is gone and everything that it wrote was read. */
  async exited(withinMs = 10_000) {
    await this.until('the exit', () => this.exit !== undefined, withinMs);
    return this.exit;
  }

  /** Resolves at the end of stdout, which is what CTDB takes for a lost lock. */
  async endOfFile(withinMs = 10_000) {
    await this.until('the end of stdout', () => this.endOfFileAtMs !== undefined, withinMs);
    return this.endOfFileAtMs;
  }

  /** Resolves when `fact` holds; looked at after each of the helper's events. */
  async until(what, fact, limitMs) {
    const withinMs = patienceMs(limitMs);
    const wait = async () => {
      while (!fact()) await once(this.#changed, 'change');
    };
    try {
      await within(`${what} of helper ${this.id}`, withinMs, wait());
    } catch (error) {
      const said = `bytes "${this.bytes}", exit ${JSON.stringify(this.exit)}, stderr: ${this.stderr}`;
      throw new Error(`Helper ${this.id}, pid ${this.pid}: ${said}`, { cause: error });
    }
  }

  /** One kill(2) by the parent, SIGTERM unless said otherwise, as CTDB does when it lets the lock go. */
  signal(name = 'SIGTERM') {
    this.#signal(constants.signals[name]);
  }

  /** SIGKILL to the parent of a helper that was run with `between`; what becomes of the helper is still seen. */
  killParent() {
    this.#killParent();
  }

  /** SIGTERM, as CTDB lets go, and resolves when the process is gone. */
  async release(withinMs = 10_000) {
    this.signal('SIGTERM');
    return this.exited(withinMs);
  }

  /** The lines on stderr; fails on one that is not finished. */
  get stderrLines() {
    if (this.stderr === '') return [];
    if (!this.stderr.endsWith('\n'))
      throw new Error(`Unfinished line on stderr: ${JSON.stringify(this.stderr)}`);
    return this.stderr.slice(0, -1).split('\n');
  }
}

/** A process that runs helpers as ctdbd does, and can be killed as ctdbd can. */
export class MutexParent {
  #process;
  #helpers = new Map();
  #starting = new Map();
  /** Rejects when the parent ends: it will start no helper any more. */
  #end;
  #count = 0;

  constructor(process) {
    this.#process = process;
    this.#end = once(process, 'exit').then(([status, signal]) => {
      throw new Error(`The mutex parent has ended with ${String(status ?? signal)}, and starts no helper`);
    });
    // Only a run that waits for a helper is interested; a command to a parent that has ended goes nowhere.
    this.#end.catch(() => undefined);
    process.stdin?.on('error', () => undefined);
    if (process.stdout === null) throw new Error('The mutex parent has no stdout');
    createInterface({ input: process.stdout }).on('line', (line) => this.#accept(JSON.parse(line)));
  }

  /** Starts the parent; `wrap` is a command in front of it, such as `['unshare', '--pid', '--fork', …]`. */
  static start(wrap = []) {
    // `env` only because a command has to come first.
    const args = [...wrap, PYTHON, PARENT_PROGRAM];
    return new MutexParent(spawnTied('env', args, { stdio: ['pipe', 'pipe', 'inherit'] }));
  }

  /** The pid of the parent itself, or of the first command that wraps it. */
  get pid() {
    const pid = this.#process.pid;
    if (pid === undefined) throw new Error('The mutex parent did not start: is python3 installed?');
    return pid;
  }

  /**
   * Forks and executes one helper; resolves as soon as it was forked.
   * @param options.args the words after the program's name
   * @param options.program instead of the packed binary
   * @param options.between true: the helper's parent is a process of its own, which `Helper.killParent` kills
   * @see mutex-parent.py for the other options
   */
  async run(options) {
    const { args = [], env, program = helperProgram(), ...how } = options;
    this.#count += 1;
    const id = `h${this.#count}`;
    const started = new Promise((resolve) => this.#starting.set(id, resolve));
    this.#send({ do: 'start', id, argv: [program, ...args], env, ...how });
    return within(`helper ${id} starts`, 30_000, Promise.race([started, this.#end]));
  }

  /** SIGKILL to the parent alone: no signal reaches its helpers, and nothing more is heard of them from here. */
  async kill() {
    const gone = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await gone;
  }

  /** Kills the helpers that still run, then the parent. */
  async [Symbol.asyncDispose]() {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const running = [...this.#helpers.values()].filter((helper) => helper.exit === undefined);
    for (const helper of running) helper.signal('SIGKILL');
    // In any case: a parent that is left keeps the test's process alive for ever.
    await Promise.all(running.map((helper) => helper.exited())).finally(() => this.kill());
  }

  #send(command) {
    this.#process.stdin?.write(`${JSON.stringify(command)}\n`);
  }

  #accept(event) {
    if (event.event !== 'started') {
      this.#helpers.get(event.id)?.accept(event);
      return;
    }
    const helper = new Helper(
      event,
      (number) => this.#send({ do: 'signal', id: event.id, signal: number }),
      () => this.#send({ do: 'killBetween', id: event.id }),
    );
    this.#helpers.set(event.id, helper);
    this.#starting.get(event.id)?.(helper);
    this.#starting.delete(event.id);
  }
}

/** The machine's monotonic clock, on the scale of every `…AtMs` of a `Helper`. */
export function monotonicMs() {
  return Number(process.hrtime.bigint() / 1_000n) / 1_000;
}
