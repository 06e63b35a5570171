// What the lock costs a node while nothing happens, with every process that belongs to it.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

// USER_HZ is 100 on every architecture that we build for.
const TICK_MS = 10;

/** The helper, its watchdog, the fence and their shells, with all descendants. Samba's Python helper has the same path. */
function processesOfLock(node) {
  const all = node.processes();
  const belongs = (one) =>
    one !== undefined &&
    (one.command.includes('ctdb_etcd_lock') || belongs(all.find(({ pid }) => pid === one.parentPid)));
  return all.filter(belongs);
}

function usageOf(pid) {
  const read = (file) => readFileSync(`/proc/${pid}/${file}`, 'latin1');
  // Fields 11, 16 and 17 of proc_pid_stat(5) count the children that the process has waited for.
  const fields = read('stat').split(') ').at(-1).split(' ');
  const [childFaults, childUser, childSystem] = [11, 16, 17].map((field) => Number(fields[field - 3]));
  // Its own time is in ticks there too, which is too coarse for a process that mostly sleeps.
  const threadsNs = readdirSync(`/proc/${pid}/task`).map((id) => parseInt(read(`task/${id}/schedstat`)));
  return {
    processorMs: sum(threadsNs) / 1e6 + (childUser + childSystem) * TICK_MS,
    privateMb: (Number(/^Private_Dirty: +(\d+) kB$/m.exec(read('smaps_rollup'))[1]) * 1024) / 1e6,
    childFaults,
  };
}

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

/** Looks again when a process exits meanwhile, because its time then moves to its parent. */
function snapshotOf(node, triesLeft = 10) {
  try {
    return processesOfLock(node).map((one) => ({ ...one, ...usageOf(one.pid) }));
  } catch (error) {
    if (triesLeft === 0) throw error;
    return snapshotOf(node, triesLeft - 1);
  }
}

/**
 * Measures all nodes over the same `seconds`. They may be of different clusters.
 * @returns for each node `{ processorMsPerMinute, privateMb, started, processes }`. `started` counts the processes that
 *   are new or have run a child, so it is 0 only if none was started. Memory is Private_Dirty at the end.
 */
export async function costAtRest(nodes, seconds) {
  const before = nodes.map((node) => snapshotOf(node));
  await delay(seconds * 1_000);
  return nodes.map((node, index) => {
    const processes = snapshotOf(node);
    const [beforeMs, afterMs] = [before[index], processes].map((all) =>
      sum(all.map((one) => one.processorMs)),
    );
    const hasRested = ({ pid, childFaults }) =>
      before[index].some((old) => old.pid === pid && old.childFaults === childFaults);
    return {
      processorMsPerMinute: ((afterMs - beforeMs) / seconds) * 60,
      privateMb: sum(processes.map(({ privateMb }) => privateMb)),
      started: processes.filter((one) => !hasRested(one)).length,
      processes,
    };
  });
}
