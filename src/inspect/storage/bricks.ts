/** How long the bricks of a mounted volume keep the connection of a silent node. Only a server of their pool can tell. */
import { type CommandOutcome, outputOf, type RunCommand } from '../../base/command.ts';
import { quote } from '../../base/quote.ts';
import type { GlusterClient, ShareOnGluster } from './gluster-mounts.ts';

const TIMEOUTS = [
  'server.tcp-user-timeout',
  'server.keepalive-time',
  'server.keepalive-interval',
  'network.ping-timeout',
] as const;

/** A volume's options, in seconds. 0 turns one off. */
export type BrickTimeouts = Readonly<Record<(typeof TIMEOUTS)[number], number>>;

export interface Bricks {
  readonly timeouts: BrickTimeouts;
  /** `transport.keepalive` */
  readonly hasKeepalive: boolean;
  /** `features.cache-invalidation`: a brick tells a client when another has changed what it has cached. */
  readonly hasUpcalls: boolean;
}

export interface ShareOnBricks extends ShareOnGluster {
  /** Or a clause that says why they are unknown. */
  readonly bricks: Bricks | string;
}

const TIMEOUT_MS = 3_000;
const NO_ANSWER = 'gluster does not answer';
const OFF = /^(0|off|no|false|disable)$/i;

/**
 * From a node's last packet until the bricks drop its connection; Infinity if only the kernel's own limits end it. Linux
 * drops an idle one when a probe is due, and at least one has had no answer (net/ipv4/tcp_timer.c). Gluster sets the timeout
 * only after it has turned the probes on, which fails with a time of 0 (rpc/rpc-transport/socket/src/socket.c).
 * An upcall starts the timeout anew, and can come at its last moment.
 */
export function brickWaitMs({ timeouts, hasKeepalive, hasUpcalls }: Bricks): number {
  const timeoutS = timeouts['server.tcp-user-timeout'];
  const [idleS, intervalS] = [timeouts['server.keepalive-time'], timeouts['server.keepalive-interval']];
  if (!hasKeepalive || [timeoutS, idleS, intervalS].includes(0)) return Infinity;
  const probedS = idleS + intervalS * Math.max(1, Math.ceil((timeoutS - idleS) / intervalS));
  return (probedS + (hasUpcalls ? timeoutS : 0)) * 1_000;
}

function failureOf(outcome: CommandOutcome): string {
  if (outcome.kind === 'missing') return 'gluster is not installed';
  if (outcome.kind === 'timeout') return NO_ANSWER;
  const said = outcome.kind === 'exited' ? (outcome.stdout + outcome.stderr).trim().split('\n').at(-1) : '';
  return said ? `gluster says ${quote(said)}` : 'gluster fails';
}

async function readBricks({ volume, brick }: GlusterClient, run: RunCommand): Promise<Bricks | string> {
  const [info, options] = await Promise.all([
    run('gluster', ['volume', 'info', volume], TIMEOUT_MS),
    run('gluster', ['volume', 'get', volume, 'all'], TIMEOUT_MS),
  ]);
  const failed = [info, options].find((outcome) => outputOf(outcome) === undefined);
  if (failed !== undefined) return failureOf(failed);
  if (outputOf(info)?.split(/\s/).includes(brick) !== true)
    return `the mount has the brick ${quote(brick)}, and this pool's volume of the same name does not`;

  const lines = outputOf(options)?.matchAll(/^(\S+) +(\S+)/gm) ?? [];
  const values = new Map([...lines].map(([, name, value]) => [name, value]));
  // Gluster also accepts values such as 1min and 0x10.
  const odd = TIMEOUTS.find((name) => !/^(0|[1-9]\d*)$/.test(values.get(name) ?? ''));
  if (odd !== undefined) return `gluster shows no number of seconds for ${odd}`;
  return {
    timeouts: Object.fromEntries(TIMEOUTS.map((name) => [name, Number(values.get(name))])) as BrickTimeouts,
    hasKeepalive: !OFF.test(values.get('transport.keepalive') ?? ''),
    hasUpcalls: !OFF.test(values.get('features.cache-invalidation') ?? ''),
  };
}

/** Asks for one volume after the other, because `gluster` is slow to start, and for none after a timeout. */
export async function inspectBricks(
  shares: readonly ShareOnGluster[],
  run: RunCommand,
): Promise<ShareOnBricks[]> {
  const known = new Map<string, Bricks | string>();
  const bricksOf = async (client: GlusterClient): Promise<Bricks | string> => {
    const key = `${client.volume} ${client.brick}`;
    const bricks =
      known.get(key) ?? known.values().find((one) => one === NO_ANSWER) ?? (await readBricks(client, run));
    known.set(key, bricks);
    return bricks;
  };
  const found = [];
  for (const share of shares)
    found.push({
      ...share,
      bricks: typeof share.client === 'string' ? share.client : await bricksOf(share.client),
    });
  return found;
}
