/** How soon a node can stop counting a silent node. Three limits apply, and the smallest one counts. */
import { readFileSync } from 'node:fs';

export interface SilenceLimits {
  /** KeepaliveInterval × KeepaliveLimit. */
  readonly keepaliveMs: number;
  /** ControlTimeout, after which smbd takes a process on the silent node for dead. 0 is no limit. */
  readonly controlTimeoutMs: number;
  /** net.ipv4.tcp_retries2, which also applies to IPv6. Undefined if it is not known. */
  readonly tcpRetries: number | undefined;
}

// The kernel's TCP_RTO_MIN and TCP_RTO_MAX. The time doubles from the first until it has reached the second.
const RTO_MIN_MS = 200;
const RTO_MAX_MS = 120_000;
const DOUBLINGS = 9;

/** After this silence the kernel ends a connection (linux, `tcp_model_timeout` in net/ipv4/tcp_timer.c). */
export function tcpTimeoutMs(tcpRetries: number): number {
  const doubled = Math.min(tcpRetries, DOUBLINGS);
  return RTO_MIN_MS * (2 ** (doubled + 1) - 1) + RTO_MAX_MS * (tcpRetries - doubled);
}

export function giveUpMs({ keepaliveMs, controlTimeoutMs, tcpRetries }: SilenceLimits): number {
  const tcpMs = tcpRetries === undefined ? Infinity : tcpTimeoutMs(tcpRetries);
  return Math.min(keepaliveMs, controlTimeoutMs || Infinity, tcpMs);
}

/**
 * The value in this network namespace.
 * @throws when /proc does not show it
 */
export function readTcpRetries(): number {
  return Number.parseInt(readFileSync('/proc/sys/net/ipv4/tcp_retries2', 'latin1'));
}
