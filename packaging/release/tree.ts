/** Lays out the files of a package, as they will lie on the target, below one directory. */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { DROP_IN_FILES } from '../../src/ctdb/files/drop-in.ts';
import type { Architecture } from './architecture.ts';
import { bashCompletion, zshCompletion } from './completions.ts';
import { manPage, PAGES } from './man-pages.ts';
import { CONFIG, HELPER, NAME, PACKAGING, ROOT, type Provenance } from './project.ts';
import { sampleConfig } from './sample-config.ts';
import { billOfMaterials, components, licenceTexts } from './third-party.ts';

/** The manual, laid out as in the checkout, so that links lead somewhere. */
const DOCUMENTS = globSync(['README.md', 'docs/**/*.{md,svg}'], { cwd: ROOT });

/** A document as the package has it: a link to a file that stays in the checkout becomes plain text. */
function documentText(document: string): string {
  return readFileSync(join(ROOT, document), 'utf8').replace(
    /\[([^\]]+)\]\(([^)#:]+)[^)]*\)/g,
    (link, text: string, to: string) => (DOCUMENTS.includes(join(dirname(document), to)) ? link : text),
  );
}

/** Files for what watches the cluster, to be copied: their places differ from site to site. */
const EXAMPLES = join(PACKAGING, 'monitoring');

/** Where administrators' shells look; CTDB runs the helper by its own path. */
const COMMAND = `/usr/bin/${basename(HELPER)}`;
const BASH_COMPLETION = `/usr/share/bash-completion/completions/${basename(HELPER)}`;

/** Where CTDB looks for the event scripts that it can enable. */
const EVENT_SCRIPT = '/usr/share/ctdb/events/legacy/46.etcdlock.script';

export const DOC = `/usr/share/doc/${NAME}`;
export const MAN_PAGES = PAGES.map((page) => `/usr/share/man/man${page.slice(-1)}/${page}`);

/** gzip without name and time; level 9 as Debian's policy wants it. */
export function gzip(text: string | Buffer): Buffer {
  return gzipSync(text, { level: 9 });
}

/** The completion for zsh, which looks for it in a directory of each distribution's own. */
export function putZshCompletion(root: string, directory: string): void {
  const name = `_${basename(HELPER)}`;
  put(root, `${directory}/${name}`, zshCompletion());
}

export function put(root: string, path: string, data: string | Buffer, mode = 0o644): void {
  const file = join(root, path);
  mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
  writeFileSync(file, data);
  chmodSync(file, mode);
}

/** Writes the files that both formats have, into an empty `root`. */
export function layOut(root: string, architecture: Architecture, from: Provenance): void {
  rmSync(root, { recursive: true, force: true });
  mkdirSync(join(root, dirname(HELPER)), { recursive: true });
  cpSync(architecture.binary, join(root, HELPER));
  chmodSync(join(root, HELPER), 0o755);
  put(root, CONFIG, sampleConfig(), 0o640);
  PAGES.forEach((page, at) => {
    put(root, `${MAN_PAGES[at] ?? ''}.gz`, gzip(manPage(page, from.epoch)));
  });
  for (const document of DOCUMENTS) put(root, `${DOC}/${document}`, documentText(document));
  put(root, EVENT_SCRIPT, readFileSync(join(PACKAGING, 'events', basename(EVENT_SCRIPT))), 0o755);
  // Where systemd does not look: the drop-in is off until it is copied.
  for (const path of Object.keys(DROP_IN_FILES))
    put(root, `/usr/share/${NAME}/systemd/${path}`, readFileSync(join(PACKAGING, 'systemd', path)));
  for (const name of readdirSync(EXAMPLES))
    put(root, `${DOC}/examples/${name}`, readFileSync(join(EXAMPLES, name)));
  mkdirSync(join(root, dirname(COMMAND)), { recursive: true });
  symlinkSync(relative(dirname(COMMAND), HELPER), join(root, COMMAND));
  put(root, BASH_COMPLETION, bashCompletion());
  const all = components(architecture.node);
  put(root, `${DOC}/THIRD-PARTY-LICENSES.gz`, gzip(licenceTexts(all)));
  put(root, `${DOC}/sbom.spdx.json.gz`, gzip(billOfMaterials(all, architecture.binary, from)));
  // A umask of whoever builds must not show, nor the time of the build.
  execFileSync('chmod', ['-R', 'u=rwX,go=rX', join(root, 'usr')]);
  execFileSync('chmod', ['0755', root, join(root, 'etc'), join(root, 'etc/ctdb')]);
}

/** Gives every file below `root` the time that stands for the build. */
export function setTimes(root: string, epoch: number): void {
  execFileSync('find', [root, '-exec', 'touch', '--no-dereference', `--date=@${epoch}`, '{}', '+']);
}
