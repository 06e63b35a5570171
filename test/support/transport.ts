import { randomBytes } from 'node:crypto';
import { EtcdError } from '../../src/base/errors.ts';
import { leaseIdFrom } from '../../src/cluster/member.ts';
import { makeMembers } from '../../src/etcd/make-members.ts';
import { configOf } from './config-text.ts';
import { patienceMs } from './real-time.ts';
import { NO_TLS_KEYS } from './tls-config.ts';

/** The configuration of an empty file, without endpoints and a watchdog, and with what is wished. */
export function configWith(wishes) {
  return {
    ...configOf('').config,
    file: undefined,
    endpoints: [],
    netbiosName: 'TEST',
    watchdog: false,
    ...wishes,
    tls: { ...NO_TLS_KEYS, ...wishes.tls },
  };
}

/** The endpoint that `host:port` names; plain unless said otherwise. */
export function endpointFrom(hostPort, secure = false) {
  const colon = hostPort.lastIndexOf(':');
  return { secure, host: hostPort.slice(0, colon), port: Number(hostPort.slice(colon + 1)) };
}

/** The one member behind `host:port`; closed at the end of the block. */
export async function reach(hostPort, wishes = {}) {
  const { secure = false, ...config } = wishes;
  const endpoints = [endpointFrom(hostPort, secure)];
  const [member] = makeMembers(configWith({ endpoints, ...config }));
  return disposable(member);
}

export function disposable(member) {
  return Object.assign(member, { [Symbol.dispose]: () => member.close() });
}

/** For a call that must end by itself: given up, and its connection with it, after `limitMs`. */
export function withinMs(limitMs = patienceMs(10_000), reason = 'timeout') {
  const controller = new AbortController();
  setTimeout(() => controller.abort(reason), limitMs).unref();
  return { signal: controller.signal };
}

export function newLeaseId() {
  return leaseIdFrom(randomBytes(8));
}

/** The error that a call rejects with; fails when it does not. */
export async function errorOf(call) {
  try {
    await call;
  } catch (error) {
    if (error instanceof EtcdError) return error;
    throw error;
  }
  throw new Error('The call succeeded');
}

/** Records what a watch tells, in order: `delete`, `put`, `end: reason`. */
export function recordWatch(member, key, fromRevision) {
  const events = [];
  const stop = member.watch(key, fromRevision, {
    onDelete: () => events.push('delete'),
    onPut: () => events.push('put'),
    onEnd: (reason) => events.push(`end: ${reason}`),
  });
  return { events, stop };
}
