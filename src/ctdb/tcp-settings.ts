/**
 * The settings with which the kernel ends CTDB's connections after a silence (linux, net/ipv4/tcp_timer.c). CTDB sets
 * SO_KEEPALIVE on them and no timeout of its own (samba, ctdb/tcp/tcp_connect.c), so these apply, also to IPv6.
 */
import { readFileSync } from 'node:fs';
import { unlessGone } from '../process/process-table.ts';

/** By their names after `net.ipv4.tcp_`, in the kernel's units. */
export interface TcpSettings {
  readonly retries2: number;
  /** A connection keeps the value with which it was made. The other settings act at once. */
  readonly rto_max_ms: number;
  readonly keepalive_time: number;
  readonly keepalive_intvl: number;
  readonly keepalive_probes: number;
}

export const DEFAULT_TCP: TcpSettings = {
  retries2: 15,
  rto_max_ms: 120_000,
  keepalive_time: 7_200,
  keepalive_intvl: 75,
  keepalive_probes: 9,
};

/** One of the kernel's timers. */
export interface TcpLimit {
  readonly ms: number;
  /** What it follows from. */
  readonly settings: readonly (keyof TcpSettings)[];
  /** The setting to raise, and the value with which the timer allows at least `wantedMs`. */
  readonly raised: keyof TcpSettings;
  readonly valueFor: (wantedMs: number) => number;
}

// The kernel counts with its constant TCP_RTO_MIN, whatever tcp_rto_min_us or a route says.
const RTO_MIN_MS = 200;
const MOST_RETRIES = 255;

/** For a connection with data to send. The wait doubles until it has reached `rtoMaxMs` (`tcp_model_timeout`). */
function retransmissionMs(retries: number, rtoMaxMs: number): number {
  const doubled = Math.min(retries, Math.floor(Math.log2(rtoMaxMs / RTO_MIN_MS)));
  return RTO_MIN_MS * (2 ** (doubled + 1) - 1) + rtoMaxMs * (retries - doubled);
}

export function tcpLimitsOf(tcp: TcpSettings): TcpLimit[] {
  const probesS = tcp.keepalive_probes * tcp.keepalive_intvl;
  return [
    {
      ms: retransmissionMs(tcp.retries2, tcp.rto_max_ms),
      settings: tcp.rto_max_ms < DEFAULT_TCP.rto_max_ms ? ['rto_max_ms', 'retries2'] : ['retries2'],
      raised: 'retries2',
      valueFor(wantedMs) {
        let retries = tcp.retries2;
        while (retries < MOST_RETRIES && retransmissionMs(retries, tcp.rto_max_ms) < wantedMs) retries += 1;
        return retries;
      },
    },
    // For a connection with nothing to send, as each incoming one of CTDB is (`tcp_keepalive_timer`).
    {
      ms: (tcp.keepalive_time + probesS) * 1_000,
      settings: ['keepalive_time', 'keepalive_intvl', 'keepalive_probes'],
      raised: 'keepalive_time',
      valueFor: (wantedMs) => Math.ceil(wantedMs / 1_000) - probesS,
    },
  ];
}

export const sysctlName = (setting: keyof TcpSettings): string => `net.ipv4.tcp_${setting}`;

/** The command after which these timers allow `wantedMs`. */
export function sysctlCommand(limits: readonly TcpLimit[], wantedMs: number): string {
  const values = limits.map(({ raised, valueFor }) => `${sysctlName(raised)}=${valueFor(wantedMs)}`);
  return `sysctl -w ${values.join(' ')}`;
}

/**
 * The values in this network namespace.
 * @throws when /proc does not show them
 */
export function readTcpSettings(): TcpSettings {
  const read = (setting: keyof TcpSettings): number =>
    Number.parseInt(readFileSync(`/proc/sys/net/ipv4/tcp_${setting}`, 'latin1'));
  return {
    retries2: read('retries2'),
    rto_max_ms: unlessGone(() => read('rto_max_ms')) ?? DEFAULT_TCP.rto_max_ms, // a constant before Linux 6.15
    keepalive_time: read('keepalive_time'),
    keepalive_intvl: read('keepalive_intvl'),
    keepalive_probes: read('keepalive_probes'),
  };
}
