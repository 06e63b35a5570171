import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isRunning, spawnTied } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';
import { sendSignal } from './node.ts';

const ROOT = '/sys/fs/cgroup';
const IS_V2 = existsSync(join(ROOT, 'cgroup.controllers'));
const PREFIX = 'ctdb-etcd-lock-test-';
const CONTROLLERS = IS_V2 ? [''] : ['cpu', 'memory', 'blkio'];

// Short, because all of a group stand still for the rest of a period once its quota is used up.
const PERIOD_US = 20_000;

/** A part of this machine, so that a scene's load hits one node and nothing else. */
export class ControlGroup {
  #name = `${PREFIX}${process.pid}`;
  #children = [];

  constructor(cores) {
    if (IS_V2) writeFileSync(join(ROOT, 'cgroup.subtree_control'), '+cpu +memory +io');
    for (const controller of CONTROLLERS) {
      removeLeftovers(join(ROOT, controller));
      mkdirSync(this.#path(controller));
    }
    // So it gets its whole quota, whatever else runs on this machine.
    this.#set(IS_V2 ? 'cpu.weight' : 'cpu.shares', IS_V2 ? 10_000 : 102_400);
    if (IS_V2) this.#set('cpu.max', `${cores * PERIOD_US} ${PERIOD_US}`);
    else {
      this.#set('cpu.cfs_period_us', PERIOD_US);
      this.#set('cpu.cfs_quota_us', cores * PERIOD_US);
      // Where real-time tasks have quotas too, ctdbd cannot join without one.
      if (existsSync(this.#path('cpu', 'cpu.rt_runtime_us'))) this.#set('cpu.rt_runtime_us', 200_000);
    }
  }

  #path(controller, file = '') {
    return join(ROOT, IS_V2 ? '' : controller, this.#name, file);
  }

  #set(file, value) {
    writeFileSync(this.#path(file.split('.')[0], file), String(value));
  }

  /** Their later children are members too. */
  add(...processes) {
    for (const { pid } of processes)
      for (const controller of CONTROLLERS) move(pid, this.#path(controller, 'cgroup.procs'));
  }

  /** Runs a program as a member, until the end of the group. */
  spawn(command, args) {
    const child = spawnTied('sh', ['-c', 'read -r _ && exec "$@"', 'sh', command, ...args], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#children.push(child);
    this.add(child);
    child.stdin.write('\n');
    return child;
  }

  /** Leaves so many bytes for pages that can be evicted, and so many reads a second from the disk `MAJOR:MINOR`. */
  limitCache(bytes, disk, reads) {
    const stat = readFileSync(this.#path('memory', 'memory.stat'), 'latin1');
    const fixed = [...stat.matchAll(/^(?:active_anon|inactive_anon|unevictable) (\d+)$/gm)];
    const limit = fixed.reduce((sum, [, count]) => sum + Number(count), bytes);
    this.#set(IS_V2 ? 'memory.max' : 'memory.limit_in_bytes', limit);
    if (IS_V2) this.#set('io.max', `${disk} riops=${reads}`);
    else this.#set('blkio.throttle.read_iops_device', `${disk} ${reads}`);
  }

  /** Ends what it has spawned, and lets the other members go. */
  async remove() {
    for (const { pid } of this.#children) sendSignal(pid, 'SIGKILL');
    for (const controller of CONTROLLERS) {
      const path = this.#path(controller);
      await waitFor('the control group is removed', () => {
        for (const pid of readFileSync(join(path, 'cgroup.procs'), 'latin1').match(/\d+/g) ?? [])
          move(pid, join(path, '../cgroup.procs'));
        try {
          rmdirSync(path);
          return true;
        } catch (error) {
          if (error.code !== 'EBUSY') throw error;
          return false;
        }
      });
    }
  }
}

/** The group of a test that was killed is empty, but keeps its part of the machine's real-time quota. */
function removeLeftovers(directory) {
  for (const name of readdirSync(directory))
    if (name.startsWith(PREFIX) && !isRunning(Number(name.slice(PREFIX.length))))
      rmdirSync(join(directory, name));
}

function move(pid, file) {
  try {
    writeFileSync(file, String(pid));
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}
