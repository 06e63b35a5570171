import { ClusterGuard } from '../../src/cluster/cluster-guard.ts';
import { formatHolder } from '../../src/lock/holder-record.ts';
import { takeAndHold } from '../../src/lock/lifecycle.ts';
import { makeLinuxHost } from '../../src/process/linux-host.ts';
import { inspectProcfs } from '../../src/process/procfs.ts';
import { makeWatchdog, NO_WATCHDOG } from '../../src/process/watchdog.ts';
import { Members } from '../../src/cluster/members.ts';
import { makeAnswerPipe } from '../../src/lock/answer-pipe.ts';
import { introduce } from './running.ts';
import { Route } from './route.ts';
import { SimWatchdogProcess } from './sim-watchdog-process.ts';
import { SimMember } from './sim-member.ts';
import { SimProcess } from './sim-process.ts';

export const DIRECTORY = '/_locks/_ctdb/SMB/';

/** One run of the helper: the shipped `live` and all below it, in a simulated process. */
export class Contender {
  world;
  process;
  startedAtMs;
  wallOffsetAtStartMs;
  leases = [];
  members;
  watchdogProcess;
  byte;
  isOpen = true;
  terminatedAtMs;
  frozenBeforeTerminationMs = 0;
  orphanedAtMs;
  endedAtMs;
  /** Its key was in etcd when it closed its stdout, and had been there since the take. */
  hadKeyAtEnd = false;
  /** The last thing it complained about. */
  complaint = '';
  /** By its own clock: when its deadline was, and when that was last cut short. */
  deadlineMs;
  shortenedAtMs = -Infinity;
  /** The deadline that it looked at last. */
  knownDeadlineMs = Infinity;
  /** Its clock had shown that instant, or a later one, when it wrote its answer. */
  sawDeadlinePass = false;
  #terminated = new AbortController();
  #audience;

  constructor(world, machine, label, parentPid, audience) {
    this.world = world;
    this.process = new SimProcess(machine, label, parentPid);
    introduce(this);
    this.startedAtMs = world.timeline.nowMs;
    this.wallOffsetAtStartMs = this.process.machine.wallOffsetMs;
    this.#audience = audience;
    this.members = world.servers.map((server, index) => {
      const link = world.network.linksOf(machine)[index];
      if (link === undefined) throw new Error('A machine lacks a link');
      const route = new Route(
        server,
        world.servers,
        world.proxies[index],
        world.traits.balancing,
        world.random,
      );
      return new SimMember(this.process, route, link, world.checker);
    });
    this.process.onEnd = () => {
      this.#closed();
      this.watchdogProcess?.masterEnded();
      for (const each of audience) each.onExit(this);
    };
    this.process.onThaw = () => {
      world.checker.onThaw(this);
    };
  }

  /** SIGTERM has reached it. */
  get knowsItIsUnwanted() {
    return this.#terminated.signal.aborted;
  }

  get name() {
    return this.process.label;
  }

  /** Lives; returns at once. */
  start() {
    this.process.deliver(() => {
      void takeAndHold(
        { directory: Promise.resolve(DIRECTORY), startedAtMs: this.process.now() },
        this.#tools(),
      ).then((status) => {
        this.world.history.tell(this.name, () => `exits with status ${status}`);
        this.process.exit(status);
      });
    });
  }

  /** SIGTERM. */
  terminate() {
    if (this.process.state !== 'alive' || this.terminatedAtMs !== undefined) return;
    this.terminatedAtMs = this.world.timeline.nowMs;
    this.frozenBeforeTerminationMs = this.process.frozenMs;
    this.world.history.tell(this.name, () => 'is sent SIGTERM');
    this.process.deliver(() => {
      this.#terminated.abort();
    });
  }

  /** Its parent has died. */
  orphan() {
    this.process.parentPid = 1;
    this.orphanedAtMs = this.world.timeline.nowMs;
  }

  #tools() {
    const { world, process } = this;
    const { timing } = world;
    const guard = new ClusterGuard(undefined);
    const { onlyMember } = world.traits;
    const order = world.random.chance(0.5) ? [...this.members] : world.random.shuffle([...this.members]);
    const only = onlyMember === undefined ? undefined : this.members[onlyMember];
    if (only !== undefined) order.unshift(...order.splice(order.indexOf(only), 1));
    const procfs = inspectProcfs(process.pid);
    process.readsUptime = procfs.noUptimeBecause === undefined;
    const runtime = {
      pid: process.pid,
      get ppid() {
        return process.parentPid;
      },
      kill: (pid) => {
        if (process.machine.processes.has(pid)) return true;
        throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' });
      },
    };
    const host = makeLinuxHost(runtime, procfs.foreignBecause);
    const record = (via) => ({
      node: this.name,
      host: host.hostName,
      pnn: undefined,
      process: host.self,
      since: new Date(process.wallNow()).toISOString(),
      version: 'simulated',
      ttlMs: timing.ttlMs,
      refreshMs: timing.refreshMs,
      via,
    });
    return {
      members: new Members(
        order.map((member) => guard.guard(member)),
        process,
        timing,
        ({ endpoint, kind, message }) => {
          world.history.tell(this.name, () => `hears from ${endpoint}: ${message}`);
          if (kind === 'unproven') world.checker.onUnproven(this);
          if (kind === 'unproven') world.count(`not believed: ${message.replace(/ \d+/g, '')}`);
        },
        only === undefined,
      ),
      clock: process,
      timing,
      host,
      log: this.#log(),
      answerPipe: makeAnswerPipe(
        (byte) => {
          if (this.orphanedAtMs !== undefined) throw new Error('EPIPE');
          // Judged by what it has seen until here, and not by what it sees while the byte waits for the end of a freeze.
          this.sawDeadlinePass = process.lastShownMs >= this.knownDeadlineMs;
          process.act(() => {
            this.#wrote(byte);
          });
        },
        () => {
          process.act(() => {
            this.#closed();
          });
        },
      ),
      terminated: this.#terminated.signal,
      newLeaseId: () => {
        const leaseId = String(world.random.integer(1, Number.MAX_SAFE_INTEGER));
        this.leases.push(leaseId);
        world.checker.onNewLease(this, leaseId);
        return leaseId;
      },
      holderValue: (endpoint) => formatHolder(record(endpoint)),
      watchdog: this.#watchdog(procfs),
    };
  }

  #watchdog({ noUptimeBecause }) {
    const { world, process } = this;
    if (!world.traits.hasWatchdog) return NO_WATCHDOG;
    const { uptimeOffsetMs } = process.machine;
    return makeWatchdog(
      {
        now: () => process.now(),
        uptimeOf: (atMs) => (noUptimeBecause === undefined ? atMs + uptimeOffsetMs : NaN),
      },
      this.#log(),
      (_, line, onEnd) => {
        const watchdogProcess = new SimWatchdogProcess(process, world.random.between(3, 40), line, onEnd);
        watchdogProcess.onKill = () => {
          if (process.state !== 'alive') return;
          world.history.tell(this.name, () => 'is killed by the watchdog');
          world.checker.onWatchdogKill(this);
          process.kill(world.random.between(0, 30));
        };
        this.watchdogProcess = watchdogProcess;
        if (world.traits.watchdogFails) {
          world.timeline.after(1, () => {
            watchdogProcess.kill();
          });
        }
        return watchdogProcess;
      },
    );
  }

  #log() {
    const { history } = this.world;
    const tell = (_, message) => {
      history.tell(this.name, () => {
        // To put a message into words can take a look at the clock, which must not matter to what happens.
        const { ambush } = this.process;
        this.process.ambush = undefined;
        const text = typeof message === 'string' ? message : message();
        this.process.ambush = ambush;
        return `says: ${text}`;
      });
    };
    return {
      error: (id, message) => {
        this.complaint = `${message} [${id}]`;
        tell(id, message);
        if (id === 'internal') this.world.checker.violated('a fault of the program', message);
      },
      warning: tell,
      info: tell,
      detail: tell,
      attempt: tell,
      trace: tell,
    };
  }

  #wrote(byte) {
    if (!this.isOpen) return;
    this.world.history.tell(this.name, () => `answers ${byte}`);
    for (const each of this.#audience) each.onByte(this, byte);
    this.byte = byte;
  }

  #closed() {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.world.history.tell(this.name, () => 'has closed its stdout');
    for (const each of this.#audience) each.onEndOfFile(this);
  }
}
