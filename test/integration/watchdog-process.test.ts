// The watchdog process as bash makes it, with a process of the test in the helper's place.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { spawnWatchdog } from '../../src/process/watchdog.ts';
import { childrenOf, isRunning } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';

const uptime = () => Number(readFileSync('/proc/uptime', 'latin1').split(' ')[0].replace('.', ''));

class Watched {
  #sleeper = spawn('sleep', ['1000'], { stdio: 'ignore' });
  /** How the watchdog has ended. */
  end;

  /** @param startedAt 0 where the uptime cannot be used */
  constructor(startedAt = uptime(), line = '+6000') {
    this.watchdog = spawnWatchdog(startedAt, line, (end) => (this.end = end), this.#sleeper.pid);
  }

  get isKilled() {
    return !isRunning(this.#sleeper.pid);
  }

  get watchdogPid() {
    return childrenOf(process.pid).find((pid) => readFileSync(`/proc/${pid}/comm`, 'latin1') === 'bash\n');
  }

  tell(...lines) {
    for (const line of lines) this.watchdog.write(`${line}\n`);
    this.watchdog.wake();
  }

  /** Resolves when it has read its lines and waits at the pipe that wakes it. */
  waits() {
    const wchan = () => readFileSync(`/proc/${this.watchdogPid}/wchan`, 'latin1');
    return waitFor('it waits', () => /poll|select/.test(wchan()));
  }

  ended() {
    return waitFor('the end of the watchdog', () => this.end);
  }

  async [Symbol.asyncDispose]() {
    this.watchdog.end();
    await this.ended();
    this.#sleeper.kill('SIGKILL');
  }
}

void describe('the watchdog process', () => {
  test('kills at the instant of the last line, which it has not been woken for [real time]', async () => {
    await using watched = new Watched();
    const first = uptime() + 50;
    watched.tell(first);
    await watched.waits();
    watched.watchdog.write(`${first + 10}\n${first + 60}\n`);
    await waitFor('the kill', () => watched.isKilled);
    assert.ok(uptime() >= first + 60);
    assert.match(await watched.ended(), /status 0$/);
  });

  for (const [what, startedAt, line] of [
    ['an instant', undefined, () => uptime() + 30],
    ['what is left', 0, () => '+30'],
  ])
    test(`kills by the line that it was started with, ${what}, when no other comes`, async () => {
      const toldAt = uptime();
      await using watched = new Watched(startedAt, line());
      await waitFor('the kill', () => watched.isKilled);
      assert.ok(uptime() >= toldAt + 30);
    });

  test('kills at an earlier instant when it is woken', async () => {
    await using watched = new Watched();
    watched.tell(uptime() + 100_000);
    await watched.waits();
    watched.tell(uptime() + 20);
    await waitFor('the kill', () => watched.isKilled);
  });

  test('counts from each line where there is no uptime', async () => {
    await using watched = new Watched(0);
    watched.tell('+100000');
    await watched.waits();
    const toldAt = uptime();
    watched.tell('+20', '+50');
    await waitFor('the kill', () => watched.isKilled);
    assert.ok(uptime() >= toldAt + 50);
  });

  test('kills in time when it cannot open /proc/uptime any more [real time]', async () => {
    await using watched = new Watched();
    const limit = uptime() + 100;
    watched.tell(limit);
    await watched.waits();
    execFileSync('prlimit', ['--pid', String(watched.watchdogPid), '--nofile=4:4']);
    await waitFor('the kill', () => watched.isKilled);
    assert.ok(uptime() >= limit);
  });

  test('ends with the process that it watches, and kills nothing', async () => {
    for (const startedAt of [0, uptime()]) {
      await using watched = new Watched(startedAt);
      watched.tell(startedAt === 0 ? '+100000' : uptime() + 100_000);
      watched.watchdog.end();
      assert.match(await watched.ended(), /status 0$/);
      assert.equal(watched.isKilled, false);
    }
  });

  test('kills while the log is full, and writes its line when there is room', async () => {
    const module = new URL('../../src/process/watchdog.ts', import.meta.url).href;
    const stalls = `import { spawnWatchdog } from '${module}'; spawnWatchdog(0, '+10', () => {}); process.kill(process.pid, 'SIGSTOP');`;
    // A pipe takes 64 KiB. Its reader starts when the test sends a line.
    const script = `exec 3<&0 4>&1; { head -c 65536 /dev/zero; ("$0" -e "$1" 2>&1); echo "status $?" >&4; } | { read _ <&3; tr -d '\\0'; }`;
    const shell = spawn('bash', ['-c', script, process.execPath, stalls]);
    let output = '';
    shell.stdout.on('data', (chunk) => (output += chunk));
    try {
      await waitFor('the kill', () => output === 'status 137\n');
    } finally {
      shell.stdin.end('\n');
    }
    await waitFor('the line', () => output.endsWith('[lost-watchdog]\n'));
    // The next test would take this bash for its watchdog.
    await waitFor('the shell is gone', () => shell.exitCode !== null);
  });

  test('shows that it is stopped', async () => {
    await using watched = new Watched();
    assert.equal(watched.watchdog.isStopped(), false);
    process.kill(watched.watchdogPid, 'SIGSTOP');
    await waitFor('it is stopped', () => watched.watchdog.isStopped());
    process.kill(watched.watchdogPid, 'SIGCONT');
  });
});
