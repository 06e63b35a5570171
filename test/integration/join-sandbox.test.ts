// The sandbox of `join` keeps it from the files of the machine, which here is a throw-away root.
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { etcdProgram, LATEST_RELEASE } from '../support/etcd-programs.ts';
import { lacks } from '../support/namespaces.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));

const JOIN = `import { makeSandbox } from '/checkout/test/support/join-sandbox.ts';
using node = await makeSandbox('10.0.0.1');
await node.run('ctdb_etcd_lock init --name FILES --out keys fs1=10.0.0.1; ctdb_etcd_lock join keys/fs1.bundle');`;

// The root is in memory, and has this machine's programs read-only.
const MAKE_ROOT = `mkdir root; mount -t tmpfs -o mode=755 tmpfs root; cd root
lend() { mkdir -p "$2"; mount --bind -o ro "$1" "$2"; }
for d in {,/usr}/{bin,sbin,lib,lib64} /etc/{alternatives,ssl}; do if [ -e $d ]; then lend $d .$d; fi; done
lend "$1" checkout; lend "$2" etcd
mkdir dev proc run tmp; mount -t proc proc proc; touch dev/null; mount --bind /dev/null dev/null
cp /etc/{passwd,group} etc
for d in etc/{ctdb,ctdb-etcd,systemd/system/ctdb.service.d} var/{log,lib/ctdb-etcd} usr/libexec/ctdb; do
  mkdir -p $d; echo precious >$d/file
done
mkdir old; pivot_root . old; hash -r; umount --lazy /old
eval "$3"
files() { find etc var usr moved -xdev -printf '%p %s %T@\\n'; }
files; echo ---
chroot . env -u TMPDIR -u ETCD_RELEASE ETCD=/etcd/etcd /checkout/node_modules/.bin/node --input-type=module -e "$4"
files`;

const LINKS = ['/var', '/var/lib', '/var/lib/ctdb-etcd', '/etc/ctdb', '/etc/systemd/system', '/usr/libexec'];
const OPTIONS = { skip: lacks('sandbox') };

for (const [where, change] of [
  ...LINKS.map((link) => [`where ${link} is a link`, `mv ${link} /moved; ln -s /moved ${link}`]),
  ['in a chroot', 'mkdir moved inner; mount --rbind / inner; cd inner'],
])
  test(`join in the sandbox changes no file ${where}`, OPTIONS, async () => {
    const etcd = dirname(etcdProgram(LATEST_RELEASE, 'etcd'));
    const args = ['--mount', 'bash', '-ec', MAKE_ROOT, 'bash', CHECKOUT, etcd, change, JOIN];
    const cwd = await temporaryDirectory('root');
    const [before, after] = (await runChecked('unshare', args, { cwd, limitMs: 120_000 })).split('---\n');
    assert.equal(before.match(/\/file /g).length, 6);
    assert.equal(after, before);
  });
