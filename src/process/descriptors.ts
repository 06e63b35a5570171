import { closeSync, fstatSync, openSync, readdirSync, readlinkSync } from 'node:fs';

const [STDIN, STDOUT] = [0, 1];

/**
 * Makes stdout the only descriptor of the answer, so that closing it ends the claim. Since Samba's commit 0d864582b0d, CTDB
 * passes one socket as stdin and stdout, and reads end of file only when both are closed.
 */
export function detachStdin(): void {
  const [input, output] = [fstatSync(STDIN), fstatSync(STDOUT)];
  if (!output.isSocket() || input.dev !== output.dev || input.ino !== output.ino) return;
  closeSync(STDIN);
  try {
    // This takes the free number. With both 0 and 1 free, libuv would abort at the start of a program.
    openSync('/dev/null', 'r');
  } catch {
    // Ignored: without /dev/null no program can be started either.
  }
}

/**
 * Closes every descriptor above 2 that was inherited. CTDB leaks two. One is the read end of this process's stderr: with
 * it open, a write to stderr would not fail when no other process reads it. The other is the pipe whose end tells
 * recoverd that ctdbd has died.
 *
 * The runtime marks all descriptors that it finds at its start as close-on-exec, so that mark does not show which of
 * them are inherited. Its own are anonymous inodes (epoll, eventfd), /dev/null, and pipes that have both ends here and
 * none in the parent process. An inherited descriptor has the same number there, so only those are looked at: ctdbd has one
 * more for each client.
 */
export function closeInheritedDescriptors(parentPid: number): void {
  const own = ownDescriptors().filter(({ fd }) => fd > 2);
  const ofParent = own.map(({ fd }) => targetOf(parentPid, fd));
  for (const { fd, target } of own) {
    const ends = own.filter((other) => other.target === target).length;
    const isOwnPipe = target.startsWith('pipe:') && ends === 2 && !ofParent.includes(target);
    if (!isOwnPipe && !target.startsWith('anon_inode:') && target !== '/dev/null') closeSync(fd);
  }
}

/** Undefined for a closed descriptor, as the one that has read the directory, and for another user's process. */
function targetOf(pid: number | 'self', fd: number): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/fd/${fd}`);
  } catch {
    return undefined;
  }
}

/** What this process has open, and where that leads. Empty without /proc. */
function ownDescriptors(): { readonly fd: number; readonly target: string }[] {
  try {
    return readdirSync('/proc/self/fd').flatMap((name) => {
      const target = targetOf('self', Number(name));
      return target === undefined ? [] : { fd: Number(name), target };
    });
  } catch {
    return [];
  }
}
