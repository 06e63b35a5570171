import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { inOwnMounts, inPidNamespace } from '../support/namespaces.ts';
import { runChecked } from '../support/processes.ts';

const STRACE = (await runChecked('sh', ['-c', 'command -v strace'])).trim();
// Without the filter every other call would stop the helper too, and cost it much of the time for its answer.
const TRACE = ['-f', '--seccomp-bpf', '-qq', '-e', 'signal=none'];

/** All that a take, a renewal and a release may open, and who wants it. */
const MAY_OPEN = [
  ['the look at what of /proc may be believed', /^\/proc\/self\/(status|mountinfo)$/],
  [
    'its parent and the name of that, which tell whether CTDB started it',
    /^\/proc\/(self|\d+)\/(stat|comm)$/,
  ],
  ['the look at whether the watchdog is stopped', /^\/proc\/\d+\/stat$/],
  [
    'the loader',
    /^\/etc\/ld\.so\.(cache|preload)$|^\/(usr\/)?lib[^ ]*\/lib(atomic|dl|stdc\+\+|m|gcc_s|pthread|c|tinfo)\.so\.\d+$/,
  ],
  [
    'OpenSSL in the runtime, and what the system lets its file include',
    /^\/etc\/ssl\/openssl\.cnf$|^\/usr\/lib\/ssl\/[\w-]+\.cnf$/,
  ],
  [
    'the runtime, for its memory limits and threads',
    /^\/proc\/(version_signature|self\/maps|self\/cgroup|meminfo|self\/comm)$|^\/sys\/(fs\/cgroup|devices\/system\/cpu)\//,
  ],
  ['the runtime’s resolver', /^\/etc\/(resolv|nsswitch|netsvc|svc)\.conf$|^\/etc\/hosts$/],
  ['stdio', /^\/dev\/null$|^\/proc\/self\/fd(\/2)?$/],
  [
    'the identity of the process, and the clock',
    /^\/proc\/(uptime|thread-self\/stat|sys\/kernel\/(hostname|random\/boot_id))$|^\/etc\/localtime$/,
  ],
  ['the number of the lease', /^\/dev\/urandom$/],
  ['the script that hides the machine’s ctdb', /\/(bin|missing)\/ctdb$/],
  [
    'bash, as the watchdog',
    /^\/dev\/tty$|^\/etc\/passwd$|^\/usr\/(share|lib)\/locale\/|^\/usr\/lib\/[\w-]+\/gconv\//,
  ],
];

// Below strace, `hold` cannot see that a helper had no processor.
test('one take, one renewal and one release open nothing and connect to nothing unexpected [real time]', async () => {
  await using cluster = await EtcdCluster.start();
  await using bench = await LockBench.make(cluster);
  const trace = join(bench.base, 'trace');
  const calls = 'trace=open,openat,creat,connect,bind,listen,execve,unlink,unlinkat,rename,mkdir';
  // Then strace is the parent, and ends when the helper does.
  const args = [...TRACE, '-s', '4096', '-o', trace, '-e', calls, helperProgram()];
  const holder = await bench.hold({ program: STRACE, args });
  const key = await bench.key();
  await bench.renewed(key?.leaseHex ?? '');
  process.kill(Number(key?.value['pid']), 'SIGTERM');
  await holder.exited();
  assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);

  const config = bench.configFile;
  const lines = readFileSync(trace, 'utf8').trimEnd().split('\n');
  const unexpected = lines.filter((line) => {
    const call = /^\d+ +(\w+)\((.*)/.exec(line);
    if (call === null) return !/<\.\.\. \w+ resumed>|\+\+\+/.test(line);
    const [, name = '', rest = ''] = call;
    const path = /"([^"]*)"/.exec(rest)?.[1] ?? '';
    switch (name) {
      case 'open':
      case 'openat':
        return (
          path !== config &&
          path !== join(bench.base, 'nodes') &&
          !MAY_OPEN.some(([, expected]) => expected.test(path))
        );
      case 'connect': {
        const port = /sin_port=htons\((\d+)\), sin_addr=inet_addr\("127\.0\.0\.1"\)/.exec(rest)?.[1];
        // bash looks for its user's name, and the C library asks nscd first.
        return Number(port) !== cluster.member(0).clientPort && !rest.includes('/var/run/nscd/socket');
      }
      case 'execve':
        // The endpoint is on loopback, so `ctdb` is asked for the nodes.
        return ![helperProgram(), '/bin/bash', '/usr/bin/timeout'].includes(path) && !path.endsWith('/ctdb');
      case 'bind':
        return !rest.includes('AF_NETLINK'); // the addresses of this node
      default:
        return true;
    }
  });
  assert.deepEqual(unexpected, []);
});

// A child has CTDB's pipe until it is executed, and the helper waits for that. Stopped there, it would keep the claim open.
test('a holder that CTDB has started starts its watchdog and its fence before the 0, and nothing after it [real time]', async () => {
  // The fence outlives the helper. Here it ends with the test, and can reach no process or socket of the machine.
  const apart = [...inPidNamespace('asChild'), ...inOwnMounts('mount -t tmpfs none /run')];
  await using bench = await LockBench.alone({}, apart);
  const [trace, recoverd] = ['trace', 'ctdb_recoverd'].map((name) => join(bench.base, name));
  // The helper knows CTDB by the name of its parent.
  symlinkSync(STRACE, recoverd);
  const calls = 'trace=write,execve,fork,vfork,clone,clone3';
  await bench.hold({
    program: recoverd,
    args: [...TRACE, '-o', trace, '-e', calls, helperProgram()],
    env: { CTDB_SOCKET: join(bench.base, 'ctdbd.socket') },
  });
  for (let renewals = 0; renewals < 2; renewals += 1) await bench.renewed();

  const lines = readFileSync(trace, 'utf8').split('\n');
  const answeredAt = lines.findIndex((line) => / write\(1, "0", 1\b/.test(line));
  const [before, after] = [lines.slice(0, answeredAt), lines.slice(answeredAt)];
  for (const shell of ['/bin/bash', '/bin/sh'])
    assert.ok(
      before.some((line) => line.includes(` execve("${shell}"`)),
      `${shell} is not started`,
    );
  const isFork = new RegExp(`^${parseInt(after[0])} +(v?fork|clone3?)\\((?!.*CLONE_THREAD)`);
  assert.ok(before.some((line) => isFork.test(line)));
  assert.deepEqual(
    after.filter((line) => isFork.test(line)),
    [],
  );
});
