// The restore of docs/jobs.md in Active Directory. It brings back the machine password too, which winbindd changes every week,
// and which the stopped side of a split brain can have changed.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { pageBlock, PAGES } from '../support/page-blocks.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { listOf, setUp, Site, typeIn } from './site.ts';

const RESTORE = PAGES.get('jobs.md').split('<a id="restore">')[1].split('\n## ')[0];
const [JOIN, PROBE] = ['net', 'wbinfo'].map((name) => new RegExp(`\`(${name} .*?)\``).exec(RESTORE)?.[1]);
const PASSWORD = 'Secret-42';
const MEMBER_CONF = `[global]
security = ads
realm = LAB.TEST
workgroup = LAB
idmap config * : backend = autorid
idmap config * : range = 100000-1999999`;

let site, fs1;

// The set-up has downloaded these packages, because samba recommends them.
const install = (packages) => `apt-get install -y --no-install-recommends ${packages}`;
const logIn = (node) => `timeout 20 smbclient //${node.address}/files -U LAB/dora%${PASSWORD} -c exit`;

async function startDomainController(machine) {
  await machine.run(`${install('samba-ad-dc samba-ad-provision samba-dsdb-modules winbind')}
    systemctl disable --now smbd nmbd winbind; rm /etc/samba/smb.conf
    echo nameserver ${machine.address} >/etc/resolv.conf
    # A container may not write the attributes of NT ACLs. By default, an old password works for another hour.
    samba-tool domain provision --realm LAB.TEST --domain LAB --adminpass ${PASSWORD} --host-ip ${machine.address} \\
      --option 'vfs objects = dfs_samba4 acl_xattr xattr_tdb' --option 'old password allowed period = 0'
    samba-tool user create dora ${PASSWORD}
    systemctl unmask samba-ad-dc; systemctl restart samba-ad-dc`);
}

async function restartAll() {
  await typeIn(fs1, pageBlock('sh stop-all'));
  await typeIn(fs1, 'onnode -p all systemctl start ctdb\n');
  await site.untilHealthy();
}

before(async () => {
  // So that a mount below a machine's root appears in the running machine.
  await runChecked('mount', ['--make-shared', '/run']);
  site = await Site.create('trixie', 3, await temporaryDirectory('storage'));
  await setUp(site, listOf(3));
  [fs1] = site.nodes;
  await startDomainController(site.admin);
  for (const node of site.nodes)
    await node.run(`${install('winbind libnss-winbind')}; systemctl disable --now winbind
      echo nameserver ${site.admin.address} >/etc/resolv.conf; echo 'initgroups: files' >>/etc/nsswitch.conf
      echo '${MEMBER_CONF}' >>/etc/samba/smb.conf`);
  await fs1.until(`net ads join -U Administrator%${PASSWORD}`);
  await typeIn(fs1, 'onnode all ctdb event script enable legacy 49.winbind\n');
  await restartAll();
});
after(() => site.destroyAll());

test("after the restore of an outdated machine password, the page lets the domain's users in again", async () => {
  assert.ok(JOIN !== undefined && PROBE !== undefined, 'the page has no steps for a domain');
  await fs1.until(pageBlock('sh back-up'));
  await fs1.until(PROBE);
  await fs1.run('wbinfo --change-secret');
  for (const node of site.nodes) await site.admin.until(logIn(node));

  await typeIn(fs1, pageBlock('sh restore'));
  await restartAll();
  assert.match((await site.admin.try(logIn(fs1))).output, /session setup failed/);
  assert.notEqual((await fs1.try(PROBE)).status, 0);

  await fs1.run(`${JOIN} -U Administrator%${PASSWORD}`);
  for (const node of site.nodes) {
    await site.admin.until(logIn(node));
    await node.until(PROBE);
  }
});
