/** What is inside the binary besides our own program: THIRD-PARTY-LICENSES, and the software bill of materials (SPDX 2.3). */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Architecture } from './architecture.ts';
import { DIST, NAME, ROOT, VERSION, type Provenance } from './project.ts';

export interface Component {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly licence: string;
  /** The licence as its authors ship it. */
  readonly text: string;
  /** Of the runtime: where it came from, and the checksum of its binary before it was stripped. */
  readonly origin?: { readonly source: string; readonly sha256: string };
}

// The licences that a package may have without a word from us; another one is a decision.
const ACCEPTED = ['MIT', 'Apache-2.0', 'BSD-2-Clause', 'BSD-3-Clause', 'ISC', '0BSD'];

/** An npm package in `directory`. Throws when it must not be handed out. */
export function componentIn(directory: string): Component {
  const { name, version, license } = JSON.parse(
    readFileSync(join(directory, 'package.json'), 'utf8'),
  ) as Readonly<Record<'name' | 'version' | 'license', string>>;
  if (!ACCEPTED.includes(license))
    throw new Error(`${name} is bundled under the licence "${license}", want ${ACCEPTED.join(', ')}`);
  const file = readdirSync(directory).find((one) => /^licen[cs]e(\.(md|txt))?$/i.test(one));
  const text = file === undefined ? '' : readFileSync(join(directory, file), 'utf8').trim();
  if (text === '') throw new Error(`${name} is bundled and has no licence text`);
  return { name, version, licence: license, text };
}

/** The runtime, as packaging/build/runtime.mjs has recorded it. */
function runtimeIn(records: string): Component {
  const { version, licenceText, ...origin } = JSON.parse(
    readFileSync(join(records, 'runtime.json'), 'utf8'),
  ) as Readonly<Record<'version' | 'licenceText' | 'source' | 'sha256', string>>;
  if (licenceText === '')
    throw new Error(
      'Node.js is bundled and has no licence text: give --runtime its archive, or a bin/node with LICENSE beside bin',
    );
  return { name: 'Node.js', version, licence: 'MIT', text: licenceText, origin };
}

/** The runtime, and the packages that esbuild took modules from, in the last build for `arch`. */
export function components(arch: Architecture['node']): readonly Component[] {
  const records = join(DIST, 'build', arch);
  const file = join(records, 'program.cjs.inputs.json');
  const inputs = JSON.parse(readFileSync(file, 'utf8')) as string[];
  const directories = inputs.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []);
  // The messages are made of etcd's protocol, which etcd3 carries without its licence: the same text as that of grpc-js.
  const { text, licence } = componentIn(join(ROOT, 'node_modules/@grpc/grpc-js'));
  const { version } = componentIn(join(ROOT, 'node_modules/etcd3'));
  return [
    runtimeIn(records),
    ...[...new Set(directories.sort())].map((one) => componentIn(join(ROOT, one))),
    { name: 'etcd protocol', version: `of etcd3 ${version}`, licence, text },
  ];
}

export function licenceTexts(all: readonly Component[]): string {
  const rule = '='.repeat(78);
  const head = `ctdb_etcd_lock is licensed under the GNU General Public License, version 3 or any
later version. The binary contains the software below, each under its own
licence, as its authors ship it. The licence of Node.js includes those of the
libraries inside it.
`;
  const sections = all.map(
    ({ name, version, licence, text }) => `${rule}\n${name} ${version}: ${licence}\n${rule}\n\n${text}\n`,
  );
  return [head, ...sections].join('\n');
}

/** The document; the same binary and commit give the same bytes. */
export function billOfMaterials(all: readonly Component[], binary: string, from: Provenance): string {
  const sha256 = createHash('sha256').update(readFileSync(binary)).digest('hex');
  const describe = (name: string, version: string, licence: string): Readonly<Record<string, unknown>> => ({
    SPDXID: `SPDXRef-${name.replaceAll(/[^A-Za-z0-9.-]+/g, '-').replace(/^-/, '')}`,
    name,
    versionInfo: version,
    downloadLocation: 'NOASSERTION',
    filesAnalyzed: false,
    licenseConcluded: licence,
    licenseDeclared: licence,
    copyrightText: 'NOASSERTION',
  });
  const main = {
    ...describe(NAME, VERSION, 'GPL-3.0-or-later'),
    checksums: [{ algorithm: 'SHA256', checksumValue: sha256 }],
    sourceInfo: `commit ${from.commit}`,
  };
  const parts = all.map(({ name, version, licence, origin }): Readonly<Record<string, unknown>> => ({
    ...describe(name, version, licence),
    ...(origin && {
      checksums: [{ algorithm: 'SHA256', checksumValue: origin.sha256 }],
      sourceInfo: `bin/node from ${origin.source}`,
    }),
  }));
  const relate = (spdxElementId: unknown, relationshipType: string, relatedSpdxElement: unknown): object => ({
    spdxElementId,
    relationshipType,
    relatedSpdxElement,
  });
  const document = {
    spdxVersion: 'SPDX-2.3',
    dataLicense: 'CC0-1.0',
    SPDXID: 'SPDXRef-DOCUMENT',
    name: `${NAME}-${VERSION}`,
    documentNamespace: `urn:sha256:${sha256}`,
    creationInfo: {
      created: new Date(from.epoch * 1000).toISOString().replace('.000Z', 'Z'),
      creators: [`Tool: ${NAME}-packaging-${VERSION}`],
    },
    packages: [main, ...parts],
    relationships: [
      relate('SPDXRef-DOCUMENT', 'DESCRIBES', `SPDXRef-${NAME}`),
      ...parts.map(({ SPDXID }) => relate(`SPDXRef-${NAME}`, 'CONTAINS', SPDXID)),
    ],
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}
