import { TWO_HOLDERS } from './properties.ts';

const RENEWAL = 'src/lock/renewal.ts';

const ASK_P = {
  file: RENEWAL,
  find: `  const confirmed = proof?.confirmed ?? (await member.confirmKey(held.key, held.createRevision, call));
  const { found } = confirmed;`,
};

const ASK_K = {
  file: RENEWAL,
  find: `  const renewed = await member.keepAlive(held.leaseId, call);
`,
};

const COUNT_ANSWERED_TTL = {
  file: 'src/lock/deadline.ts',
  find: `Math.min(ttlMs, answeredTtlMs)`,
  replace: `answeredTtlMs`,
};

/** Keepalive first, then a linearizable read, believed when both headers show one raft term. */
const EQUAL_TERMS = [
  { ...ASK_K, replace: `` },
  {
    file: RENEWAL,
    find: `renewed.connection !== confirmed.connection`,
    replace: `renewed.header.raftTerm !== confirmed.header.raftTerm`,
  },
];
const READ_AFTER_KEEPALIVE = {
  ...ASK_P,
  replace: `  const renewed = await member.keepAlive(held.leaseId, call);
  const confirmed = await member.readKey(held.key, call);
  const found = confirmed.oldest;`,
};

/** Mistakes in what counts as a renewal, among them the rules that were in use or thought of before. */
export const RULE_MUTATIONS = [
  {
    name: 'a keepalive, then a read, equal raft terms, the TTL as answered',
    ...READ_AFTER_KEEPALIVE,
    also: [...EQUAL_TERMS, COUNT_ANSWERED_TTL],
    within: 20_000,
    only: TWO_HOLDERS,
  },
  {
    name: 'the same with the smaller TTL: headers show an old term after a raft snapshot',
    ...READ_AFTER_KEEPALIVE,
    also: EQUAL_TERMS,
    within: 50_000,
    only: TWO_HOLDERS,
  },
  { name: 'the TTL counts as it was answered', ...COUNT_ANSWERED_TTL, within: 20_000, only: TWO_HOLDERS },
  {
    name: 'a linearizable read in place of the transaction',
    ...ASK_P,
    replace: `  const confirmed = await member.readKey(held.key, call);
  const found = confirmed.oldest;`,
    within: 100_000,
    only: TWO_HOLDERS,
  },
  {
    name: 'the keepalive before the transaction',
    ...ASK_P,
    replace: `  const renewed = await member.keepAlive(held.leaseId, call);
  const confirmed = await member.confirmKey(held.key, held.createRevision, call);
  const { found } = confirmed;`,
    also: [{ ...ASK_K, replace: `` }],
    within: 100_000,
    only: TWO_HOLDERS,
  },
  {
    name: 'the member that answers the keepalive is not compared',
    file: RENEWAL,
    find: `renewed.header.memberId !== confirmed.header.memberId ||`,
    replace: ``,
    also: [
      {
        file: 'src/cluster/cluster-guard.ts',
        find: `if (last?.connection === connection && last.memberId !== memberId)`,
        replace: `if (memberId === '')`,
      },
    ],
    within: 200_000,
    among: 'calls',
    only: TWO_HOLDERS,
  },
  {
    name: 'the connection of the keepalive is not compared',
    file: RENEWAL,
    find: `renewed.connection !== confirmed.connection`,
    replace: `renewed.connection < 0`,
    within: 1_000_000,
    among: 'copies',
    only: TWO_HOLDERS,
  },
  {
    name: 'a late answer on a keepalive stream that was kept is taken for that to the next request',
    file: 'test/sim/sim-member.ts',
    find: `    let isOpen = true;
    const close`,
    replace: `    let isOpen = true;
    if (what === 'keepAlive')
      connection.takeNext = (answer) => {
        if (!isOpen) return;
        close();
        resolve({ ...answer, connection: connection.id });
      };
    const close`,
    also: [
      {
        file: 'test/sim/sim-member.ts',
        find: `if (signal.reason === 'timeout' || signal.reason === 'outrun')`,
        replace: `if (what !== 'keepAlive' && (signal.reason === 'timeout' || signal.reason === 'outrun'))`,
      },
      {
        file: 'test/sim/sim-member.ts',
        find: `const back = (isChange, happen) => {`,
        replace: `const back = (isChange, happen, late) => {`,
      },
      {
        file: 'test/sim/sim-member.ts',
        find: `          if (!isOpen) return;
          if (!connection.stands) {`,
        replace: `          if (!isOpen) {
            late?.();
            return;
          }
          if (!connection.stands) {`,
      },
      {
        file: 'test/sim/sim-member.ts',
        find: `                    resolve({ ...answer, connection: connection.id });
                  });`,
        replace: `                    resolve({ ...answer, connection: connection.id });
                  }, what === 'keepAlive' ? () => connection.takeNext?.(answer) : undefined);`,
      },
    ],
    within: 50_000,
    only: TWO_HOLDERS,
  },
  {
    name: 'a grpc-proxy that answers with an older keepalive is believed',
    file: 'src/cluster/cluster-guard.ts',
    find: `if (isMadeUp || (renewed !== undefined && renewed.ttlMs < 0)) throw`,
    replace: `if (isMadeUp && (renewed?.ttlMs ?? 0) > 0) throw`,
    within: 200_000,
    among: 'proxy',
    only: TWO_HOLDERS,
  },
  {
    name: 'the endpoints are not compared: each is a store of its own',
    file: 'src/lock/others.ts',
    find: `if (others.length === 0) return;`,
    replace: `if (others.length < Infinity) return;`,
    also: [
      {
        file: 'src/lock/others-watch.ts',
        find: `isCalm ? ROUND_MS : SOON_MS`,
        replace: `isCalm ? 1e9 : 1e9`,
      },
    ],
    within: 5_000,
    only: TWO_HOLDERS,
  },
  {
    name: 'a linearizable read in place of the transaction while that is less than 6 s old',
    ...ASK_P,
    replace: `  const isRecent = sentAtMs - (clock.lastLogMs ?? -Infinity) < 6_000;
  const confirmed = isRecent
    ? await member.readKey(held.key, call)
    : await member.confirmKey(held.key, held.createRevision, call);
  if (!isRecent) clock.lastLogMs = sentAtMs;
  const found = isRecent ? confirmed.oldest : confirmed.found;`,
    within: 200_000,
    only: TWO_HOLDERS,
  },
  {
    name: 'the ID of a lease is used again after a revoke was sent for it',
    file: 'test/sim/contender.ts',
    find: `const leaseId = String(world.random.integer(1, Number.MAX_SAFE_INTEGER));`,
    replace: `const drawn = String(world.random.integer(1, Number.MAX_SAFE_INTEGER));
        // Each helper of a node that is to hold the lock takes the same.
        const leaseId = this.name.includes('take') ? String(4711 + this.name.charCodeAt(4)) : drawn;`,
    within: 50_000,
    only: TWO_HOLDERS,
  },
];
