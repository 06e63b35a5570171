// The rights that a site gives to the files of `join`, on a node whose member runs under systemd as its own user.
import { after, before, describe, test } from 'node:test';
import { KEYS } from '../support/joined-node.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { RIGHTS_CASES } from '../support/rights-cases.ts';
import { Site } from './site.ts';

describe('on a booted node', () => {
  let site, node;

  before(async () => {
    site = await Site.create('bookworm', 1);
    const machine = await site.install(1);
    const run = (script) => machine.run(script);
    const renew = () => run('ctdb_etcd_lock init --name FILES --out keys fs1=10.0.0.1');
    node = {
      run,
      renew,
      bundle: '/root/keys/fs1.bundle',
      join: 'ctdb_etcd_lock join /root/keys/fs1.bundle',
      untilServing: () => machine.until(`. ${KEYS}/etcdctl.sh; etcdctl endpoint health`),
      startOver: () => run(`rm -r keys\n${pageBlock('sh reset')}`).then(renew),
      moveData: (to) =>
        run(`systemctl stop ctdb-etcd; mv $(dirname /var/lib/ctdb-etcd/*/member) ${to}
          echo ETCD_DATA_DIR=${to} >${KEYS}/local.env; mkdir /etc/systemd/system/ctdb-etcd.service.d
          printf '[Service]\\nReadWritePaths=${to}\\n' >/etc/systemd/system/ctdb-etcd.service.d/site.conf
          systemctl daemon-reload; systemctl start ctdb-etcd`).then(node.untilServing),
    };
    await renew();
    await run(`apt-get install -y --no-install-recommends acl; ${node.join}`);
    await node.untilServing();
  });
  after(() => site.destroyAll());

  for (const [name, check] of Object.entries(RIGHTS_CASES))
    test(name, async () => {
      await check(node);
      await node.run('systemctl restart ctdb-etcd');
      await node.untilServing();
    });
});
