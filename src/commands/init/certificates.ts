/** Issues certificates with openssl(1). */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { RunCommand } from '../../base/command.ts';
import { CA_CN, MEMBER_CN, type Node } from '../../bundle/cluster.ts';
import { mustRun } from '../../setup/node/must-run.ts';

/** Both are PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

interface Request {
  readonly commonName: string;
  readonly days: number;
  /** As in x509v3_config(5). */
  readonly extensions: readonly string[];
}

const CA_DAYS = 20 * 365;
const NODE_DAYS = 5 * 365;
// The clock of a new node without NTP is often off by a time zone.
const BACKDATE_MS = 24 * 3_600_000;

const LEAF = [
  'basicConstraints = critical, CA:false',
  'keyUsage = critical, digitalSignature',
  'authorityKeyIdentifier = keyid',
];

export const CA_REQUEST: Request = {
  commonName: CA_CN,
  days: CA_DAYS,
  extensions: ['basicConstraints = critical, CA:true', 'keyUsage = critical, keyCertSign, cRLSign'],
};

export const clientRequest = ({ name }: Node): Request => ({
  commonName: name,
  days: NODE_DAYS,
  extensions: [...LEAF, 'extendedKeyUsage = clientAuth'],
});

/** A member is also a client of its peers. */
export const memberRequest = ({ address }: Node): Request => ({
  commonName: MEMBER_CN,
  days: NODE_DAYS,
  extensions: [...LEAF, 'extendedKeyUsage = serverAuth, clientAuth', `subjectAltName = IP:${address}`],
});

const configOf = ({ commonName, days, extensions }: Request, nowMs: number): string => `[req]
prompt = no
distinguished_name = subject
[subject]
commonName = ${commonName}
[ca]
default_ca = issuer
[issuer]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
default_startdate = ${new Date(nowMs - BACKDATE_MS).toISOString().replace(/[-:T]|\.\d+/g, '')}
default_days = ${days}
policy = policy
x509_extensions = extensions
[policy]
commonName = supplied
[extensions]
subjectKeyIdentifier = hash
${extensions.join('\n')}
`;

export interface Issuer {
  readonly run: RunCommand;
  readonly nowMs: number;
  /** Where temporary files go. They hold the new key, which nothing uses until they are gone. */
  readonly directory: string;
  /** The file with the CA's certificate and key. Without it, the certificate is self-signed. */
  readonly caFile?: string;
}

const WORK_PREFIX = '.openssl-';

/** Removes the temporary files of a killed run. They can hold private keys, even the CA's. */
export async function removeLeftovers(directory: string): Promise<void> {
  for (const name of await readdir(directory))
    if (name.startsWith(WORK_PREFIX)) await rm(join(directory, name), { recursive: true });
}

/** Makes a key and its certificate. It uses `openssl ca`, because `openssl x509` cannot backdate before OpenSSL 3.4. */
export async function issue(request: Request, { run, nowMs, directory, caFile }: Issuer): Promise<KeyPair> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  const work = await mkdtemp(resolve(directory, WORK_PREFIX));
  const runThere: RunCommand = (program, args, timeoutMs) =>
    run('sh', ['-c', 'cd "$0" && OPENSSL_CONF=openssl.cnf exec "$@"', work, program, ...args], timeoutMs);
  try {
    const files = {
      'openssl.cnf': configOf(request, nowMs),
      index: '',
      serial: `${randomBytes(16).toString('hex')}\n`,
      'key.pem': key,
    };
    for (const [name, text] of Object.entries(files))
      await writeFile(join(work, name), text, { mode: 0o600 });
    // With -out, openssl does not notice a full disk.
    const signingRequest = await mustRun(runThere, 'openssl', 'req', '-new', '-key', 'key.pem');
    await writeFile(join(work, 'request.pem'), `${signingRequest}\n`);
    const signer =
      caFile === undefined
        ? ['-selfsign', '-keyfile', 'key.pem']
        : ['-cert', resolve(caFile), '-keyfile', resolve(caFile)];
    const pem = await mustRun(
      runThere,
      'openssl',
      'ca',
      '-batch',
      '-notext',
      '-in',
      'request.pem',
      ...signer,
    );
    return { certificate: `${pem}\n`, key };
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}
