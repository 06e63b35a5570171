/** The TCP sockets that listen in the network namespace of a process. */
import { closeSync, openSync, readSync } from 'node:fs';
import { unlessGone } from './process-table.ts';

export interface TcpListener {
  readonly port: number;
  /** What a descriptor of it links to in /proc. */
  readonly target: string;
}

// The number, the local address and port, the peer, the state, five fields that do not matter, and the inode (proc_net(5)).
const ROW = /^ *\d+: \w+:(\w+) \S+ (\w+)(?: +\S+){5} +(\d+)/gm;
const LISTEN = '0A';

/** The kernel lists the listeners first. The rest has a line for each client, and is not read. */
function readTable(path: string): TcpListener[] {
  const fd = openSync(path, 'r');
  try {
    const buffer = Buffer.alloc(4_096);
    for (let text = ''; ;) {
      const length = readSync(fd, buffer);
      text += buffer.toString('latin1', 0, length);
      const rows = [...text.matchAll(ROW)];
      if (length === 0 || rows.some(([, , state]) => state !== LISTEN))
        return rows
          .filter(([, , state]) => state === LISTEN)
          .map(([, port = '', , inode = '']) => ({
            port: Number.parseInt(port, 16),
            target: `socket:[${inode}]`,
          }));
    }
  } finally {
    closeSync(fd);
  }
}

/**
 * Takes about 10 ms, because the kernel goes through its whole table of connections.
 * @throws when this process may not look
 */
export function tcpListenersOf(pid: number): TcpListener[] {
  return ['tcp', 'tcp6'].flatMap((name) => unlessGone(() => readTable(`/proc/${pid}/net/${name}`)) ?? []);
}
