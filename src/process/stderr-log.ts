import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import type { Log, Text, Verbosity } from '../base/log.ts';

// CTDB reads stderr line by line through a buffer of 1,024 bytes and takes whole lines under 1,000 bytes.
const LONGEST_LINE_BYTES = 998;

const ELLIPSIS = Buffer.from('...');

/**
 * One printable line of at most LONGEST_LINE_BYTES bytes. The text is cut where needed, and the line always ends with
 * `[id]` and a line feed.
 */
export function formatLine(id: string, text: string): Buffer {
  const whole = Buffer.from(text.replace(/[\p{Cc}\u2028\u2029]+/gu, ' '));
  const end = Buffer.from(` [${id}]\n`);
  const room = LONGEST_LINE_BYTES + 1 - end.length;
  if (whole.length <= room) return Buffer.concat([whole, end]);
  let cut = room - ELLIPSIS.length;
  while (cut > 0 && ((whole[cut] ?? 0) & 0xc0) === 0x80) cut -= 1; // do not cut a character in two
  return Buffer.concat([whole.subarray(0, cut), ELLIPSIS, end]);
}

/** A descriptor for stderr whose writes never block. The inherited descriptor shares its flags with other processes. */
export function openStderr(): number {
  try {
    // O_NONBLOCK has no effect on a file. A file that is opened again has its own position, so other writers would
    // overwrite the helper's lines.
    if (fstatSync(2).isFile()) return 2;
    // A pipe that is opened again through /proc has its own flags.
    return openSync('/proc/self/fd/2', constants.O_WRONLY | constants.O_APPEND | constants.O_NONBLOCK);
  } catch {
    return 2; // a socket, which cannot be opened anew, or closed
  }
}

/**
 * Writes each event as one line, with one write. When the pipe is full, the line is dropped and counted. The count is
 * written before the next line that has room.
 */
export function makeStderrLog(verbosity: Verbosity, fd: number): Log {
  let dropped = 0;
  const write = (id: string, text: string): void => {
    try {
      if (dropped > 0) {
        writeSync(fd, formatLine('warn-dropped', `(${dropped} lines dropped: the log was not read)`));
        dropped = 0;
      }
      writeSync(fd, formatLine(id, text));
    } catch {
      dropped += 1;
    }
  };
  const at =
    (level: Verbosity) =>
    (id: string, message: Text): void => {
      if (verbosity >= level) write(id, typeof message === 'string' ? message : message());
    };
  const detail = at(2);
  // While the lock is taken, the same attempts fail again and again. Each line is written once until a line of `error` or
  // `info` says how the take ended.
  let attempts: Set<string> | undefined = new Set();
  const ending =
    (log: (id: string, message: Text) => void) =>
    (id: string, message: string): void => {
      attempts = undefined;
      log(id, message);
    };
  return {
    error: ending(at(0)),
    warning: (id, message) => {
      write(id, `Warning: ${message}`);
    },
    notice: write,
    info: ending(at(1)),
    detail,
    attempt: (id, message) => {
      if (attempts?.has(message) !== true) detail(id, message);
      attempts?.add(message);
    },
    trace: at(3),
  };
}
