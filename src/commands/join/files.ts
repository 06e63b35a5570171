/** Writes the files of a description. A new key has the rights of `setup/drift/secrets.ts` before it has its content. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { RunCommand } from '../../base/command.ts';
import type { Bundle } from '../../bundle/format.ts';
import type { NodeFile } from '../../setup/drift/node-files.ts';
import { clientRightsFor, type KeyUser, MEMBER_KEY_MODE } from '../../setup/drift/secrets.ts';
import type { Journal } from '../../setup/journal/journal.ts';
import { isMasked, planWholeFile } from '../../setup/journal/whole-files.ts';
import { findUser } from '../../setup/member/user.ts';
import { createLike, createWithoutAcl } from '../../setup/node/acl.ts';
import { setRights, writeAtomically } from '../../setup/node/files.ts';
import type { FileOptions, Plan } from '../../setup/node/plan.ts';
import { statIfPresent } from '../../setup/node/read.ts';

type Write = NonNullable<FileOptions['write']>;

/** An earlier step may have created the group. Without one the key is root's, and the unit hands it over at a start. */
export const memberKeyWriter =
  ({ keyUid, keyGid }: KeyUser, run: RunCommand): Write =>
  async (path, content) => {
    const gid = keyGid ?? (await findUser(run, 0)).gid ?? 0;
    const create = (temporary: string): Promise<void> => createWithoutAcl(run, temporary);
    return writeAtomically(path, content, { create, mode: MEMBER_KEY_MODE, owner: { uid: keyUid, gid } });
  };

/** The issuer's name does not tell, because all CAs from `init` have the same. A certificate alone is public, and its rights mean nothing. */
export function isKeyFrom(ca: string, pem: Buffer | string = ''): boolean {
  try {
    const certificate = new X509Certificate(pem);
    return (
      certificate.verify(new X509Certificate(ca).publicKey) &&
      certificate.checkPrivateKey(createPrivateKey(pem))
    );
  } catch {
    return false;
  }
}

/** Takes from client.pem all but the site's group and ACL. */
export async function narrowClientKey(path: string): Promise<void> {
  const stats = await statIfPresent(path);
  const rights = stats && clientRightsFor(stats);
  if (rights !== undefined) await setRights(path, rights);
}

export function writeForRoot(path: string, content: string | Buffer, run: RunCommand): Promise<void> {
  const create = (temporary: string): Promise<void> => createWithoutAcl(run, temporary);
  return writeAtomically(path, content, { create, mode: 0o600, owner: { uid: 0, gid: 0 } });
}

/** @param old the content of client.pem. Only a key from the same CA passes its group and its ACL on */
export const clientKeyWriter =
  ({ ca }: Bundle, old: Buffer | undefined, run: RunCommand): Write =>
  async (path, content) => {
    if (!isKeyFrom(ca, old)) return writeForRoot(path, content, run);
    // Not afterwards: a descriptor that was opened meanwhile would stay open.
    await narrowClientKey(path);
    return writeAtomically(path, content, { create: (temporary) => createLike(run, path, temporary) });
  };

/**
 * @param writeKey writes the private key among them
 * @returns the paths whose content changes
 */
export async function planFiles(
  plan: Plan,
  journal: Journal,
  files: readonly NodeFile[],
  bundle: Bundle,
  writeKey?: Write,
): Promise<string[]> {
  const changed = [];
  for (const { path, content, isSecret, mayBeMasked } of files) {
    const text = typeof content === 'object' ? bundle[content.pem] : content;
    if (text === undefined || (mayBeMasked && isMasked(path))) continue;
    if (await planWholeFile(plan, journal, path, text, { write: isSecret && writeKey })) changed.push(path);
  }
  return changed;
}
