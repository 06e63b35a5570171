import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import assert from 'node:assert/strict';
import { CERTIFY } from '../support/existing-etcd.ts';
import { pageBlock } from '../support/page-blocks.ts';

async function type({ site, node }, command) {
  const { status, output } = await site.onNode(node, command);
  assert.equal(status, 0, `${command}: ${output}`);
  return command;
}

/** `run COMMAND`, to the letter: etcdctl where etcd's administrator is, everything else on the node. */
const run = async (remedy, hand) => {
  const [, command] = /(?:\brun |grant read and write: )(.*?)(?: ; .*)?$/.exec(remedy) ?? [];
  assert.ok(command !== undefined, remedy);
  // The one word that check cannot know.
  const typed = command.replace(' ROLE ', ' ctdb ');
  if (typed.startsWith('etcdctl')) await hand.admin(typed);
  else await type(hand, typed);
  return typed;
};

/** As reference/etcd.md says. A member that lags can check a token before it has learnt of it (etcd-io/etcd#18437). */
async function makeRoom(remedy, { admin }) {
  assert.match(remedy, /When the database is full/);
  await admin(pageBlock('sh full')).catch((error) => {
    if (!/Failed to defragment .*invalid auth token/.test(error.message)) throw error;
    return admin(pageBlock('sh full').replace(/^etcdctl compact.*/m, ''));
  });
}

/** `set KEY = VALUE`, in the helper's file. */
const set = (remedy, hand) => {
  const [, key = '', value = ''] = /\bset ([a-z_ ]+) = (\S+)/.exec(remedy) ?? [];
  assert.notEqual(key, '', remedy);
  return type(hand, `echo '${key} = ${value}' >> /etc/ctdb/etcd`);
};

/** A remedy in prose, which must name what `says` matches, and the command that does it. */
function by(says, command) {
  return (remedy, hand) => {
    assert.match(remedy, says);
    return type(hand, command);
  };
}

/** Copies a file of the administrator to the node, to the place that the recipe names. */
function copying(says, file, path, mode) {
  return async (remedy, { site, node }) => {
    assert.match(remedy, says);
    site.copy(file, node, path, mode);
    return Promise.resolve(`scp authority:${file} ${path}`);
  };
}

/** Valid for `days`; etcd reads it again at each connection. */
function certificateOfEtcd2(days) {
  const names = 'subjectAltName=DNS:etcd2.example.com,IP:192.0.2.12';
  return `${CERTIFY.replace('-days 825', `-days ${days}`)}\ncertify etcd2 "${names}\nextendedKeyUsage=serverAuth,clientAuth"`;
}

const CA_AND_KEY = /^(?=.*CN=etcd).*ca_cert/;
const AUTH_IS_ON = 'auth-is-on';

/** Things that go wrong, each alone. */
export const BREAKAGES = [
  {
    what: 'a key is misspelled',
    broken: "sed -i 's/^netbios_name/netbios_nmae/' /etc/ctdb/etcd",
    steps: [
      {
        id: 'conf-key',
        mend: async (remedy, hand) => {
          const [, word] = /\b(netbios_name)\b/.exec(remedy) ?? assert.fail(remedy);
          return type(hand, `sed -i 's/^netbios_nmae/${word ?? ''}/' /etc/ctdb/etcd`);
        },
      },
    ],
  },
  {
    what: 'a value makes no sense',
    broken: "echo 'lock_ttl = soon' >> /etc/ctdb/etcd",
    steps: [{ id: 'conf-refused', mend: (_, hand) => type(hand, "sed -i 's/= soon/= 9/' /etc/ctdb/etcd") }],
  },
  {
    what: 'everybody can read the password',
    broken: 'chmod 644 /etc/ctdb/etcd-password',
    steps: [{ id: 'warn-secret', mend: run }],
  },
  {
    what: 'the authority is another one',
    broken: async ({ admin, site, node }) => {
      await admin(
        'openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -subj /CN=another -out another.pem',
      );
      site.copy('another.pem', node, '/etc/ctdb/etcd-ca.pem', 0o644);
    },
    steps: [
      {
        id: 'tls-authority',
        mend: copying(CA_AND_KEY, 'ca.pem', '/etc/ctdb/etcd-ca.pem', 0o644),
      },
    ],
  },
  {
    what: 'TLS was forgotten',
    broken: "sed -i '/^protocol/d; /^ca_cert/d' /etc/ctdb/etcd",
    steps: [
      { id: 'tls-no-tls', mend: set },
      {
        id: 'tls-authority',
        mend: by(CA_AND_KEY, "echo 'ca_cert = /etc/ctdb/etcd-ca.pem' >> /etc/ctdb/etcd"),
      },
    ],
  },
  {
    what: 'hosts has names that the certificates do not have',
    broken: "sed -i '/^hosts/s/[.]example[.]com//g' /etc/ctdb/etcd",
    steps: [
      {
        id: 'tls-name',
        mend: by(/hosts.*server_name/, "sed -i '/^hosts/s/etcd[123]/&.example.com/g' /etc/ctdb/etcd"),
      },
    ],
  },
  {
    what: "a member's certificate ends soon",
    broken: ({ admin }) => admin(certificateOfEtcd2(5)),
    steps: [
      {
        id: 'tls-ends',
        mend: async (remedy, { admin }) => {
          assert.match(remedy, /certificate/);
          await admin(certificateOfEtcd2(825));
          return 'certify etcd2 "subjectAltName=DNS:etcd2.example.com,IP:192.0.2.12..."';
        },
      },
    ],
  },
  {
    what: 'the password is wrong',
    broken: 'echo guess > /etc/ctdb/etcd-password',
    steps: [
      {
        id: 'auth-wrong',
        mend: copying(/password_file/, 'ctdb-password', '/etc/ctdb/etcd-password', 0o600),
      },
    ],
  },
  {
    what: 'the role does not cover the lock',
    broken: 'etcdctl role revoke-permission --prefix=true ctdb /_locks/_ctdb/',
    by: 'admin',
    steps: [{ id: 'auth-permission', mend: run }],
  },
  {
    what: 'authentication was switched off',
    broken: async ({ admin, site }) => {
      await admin('etcdctl auth disable');
      rmSync(join(site.directory, AUTH_IS_ON));
    },
    steps: [
      {
        id: 'login-off',
        mend: (_, { admin }) => admin(pageBlock('sh auth-enable').replace(/.*user add root.*/, '')),
      },
    ],
    undo: ({ site }) => {
      writeFileSync(join(site.directory, AUTH_IS_ON), '');
    },
  },
  {
    what: "a member's machine is down",
    broken: ({ site }) => site.stopMember(3),
    steps: [
      {
        id: 'net-silent',
        mend: async (remedy, { site }) => {
          assert.match(remedy, /etcd|member/);
          await site.startMembers([3]);
          return '(etcd3 is switched on again)';
        },
      },
    ],
  },
  {
    what: 'a member was left out',
    broken: "sed -i '/^hosts/s/, etcd3.example.com//' /etc/ctdb/etcd",
    steps: [
      {
        id: 'members-missing',
        mend: async (remedy, hand) => {
          const [, host = ''] = /(\S*etcd3[\w.:]*)/.exec(remedy) ?? assert.fail(remedy);
          return type(hand, `sed -i '/^hosts/s/$/, ${host}/' /etc/ctdb/etcd`);
        },
      },
    ],
    undo: (hand) => type(hand, "sed -i '/^hosts/s/:2379//' /etc/ctdb/etcd"),
  },
  {
    what: "etcd's database is full",
    broken: async ({ admin }) => {
      await admin(
        "head -c 1000000 /dev/zero | tr '\\0' x > fill; for i in $(seq 40); do etcdctl put /fill < fill || break; done",
      );
    },
    steps: [{ id: 'alarms-raised', mend: makeRoom }],
  },
  {
    what: "a stranger's key is in the lock's directory",
    broken: 'etcdctl put /_locks/_ctdb/FILES/forgotten x',
    by: 'admin',
    steps: [{ id: 'holder-forever', mend: run }],
  },
  {
    what: 'ctdb.conf sets no lock',
    broken: "sed -i '/cluster lock/d' /etc/ctdb/ctdb.conf",
    steps: [
      {
        id: 'ctdb-unset',
        mend: async (remedy, hand) => {
          const [, line = ''] = /(cluster lock = .*)$/.exec(remedy) ?? assert.fail(remedy);
          return type(hand, `sed -i '0,/^.cluster./s|^.cluster.$|&\\n${line}|' /etc/ctdb/ctdb.conf`);
        },
      },
    ],
  },
  {
    what: 'ctdb.conf has another path',
    broken: "sed -i 's|/usr/libexec/ctdb/|/usr/lib/ctdb/|' /etc/ctdb/ctdb.conf",
    steps: [
      {
        id: 'ctdb-program',
        mend: by(/path/, "sed -i 's|/usr/lib/ctdb/|/usr/libexec/ctdb/|' /etc/ctdb/ctdb.conf"),
      },
    ],
  },
];
