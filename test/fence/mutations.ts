/** Mistakes in the fence that the model has to find. Each replaces one place of the source as it is loaded. */
const inFile = (name) => (title, find, replace) => ({ title, file: `src/fence/${name}.ts`, find, replace });
const [rule, observer, stop, fence, timing, lockWatch, leaderCare] = [
  ...['rule', 'observer', 'stop', 'loop', 'timing', 'lock-watch', 'leader-care'],
].map(inFile);

export const MUTATIONS = [
  rule('only a node that is given up is lost', 'isGivenUp || silentMs >= patienceMs', 'isGivenUp'),
  rule(
    'a node that is given up is forgotten',
    'isGivenUp || silentMs >= patienceMs',
    '!isGivenUp && silentMs >= patienceMs',
  ),
  rule(
    'etcd matters although all nodes answer',
    "if (lost.length === 0) return 'serve';",
    "if (lost.length === 0) return facts.lockAgeMs > 1_000 ? 'fence-no-etcd' : 'serve';",
  ),
  rule('a silent etcd is no cause', "return 'fence-no-etcd';", "return 'serve';"),
  rule(
    'a leader excuses a silent etcd also before the give-up',
    'isDue || !isNear(facts.leader)',
    '!isNear(facts.leader)',
  ),
  rule('a leader never excuses a silent etcd', 'isDue || !isNear(facts.leader)', 'true'),
  rule(
    'an old reading of the lock counts',
    '(isDue ? limits.marginMs : ETCD_TIMEOUT_MS)',
    '4 * ETCD_TIMEOUT_MS',
  ),
  rule(
    'a node that has just fallen silent counts as near',
    'peer.silentMs >= limits.marginMs',
    'isLost(peer, limits)',
  ),
  rule('a holder on a lost node is no cause', "isFar ? 'fence-other-side' : undefined", 'undefined'),
  rule(
    'a key counts although nobody renews it',
    'holder === undefined || holder.isRenewing === false',
    'holder === undefined',
  ),
  rule(
    'an unknown holder is taken for dead',
    '(isLate ? (ifHolder ?? yields ?? ifNoHolder) : unlessOwn)',
    '(isLate ? (yields ?? ifNoHolder) : unlessOwn)',
  ),
  rule(
    'an unknown holder is taken for alive',
    '(isLate ? (ifHolder ?? yields ?? ifNoHolder) : unlessOwn)',
    '(isLate ? (ifHolder ?? unlessOwn) : unlessOwn)',
  ),
  rule('nobody waits to learn whether the holder renews', 'silentMs >= limits.lastMomentMs', 'true'),
  rule(
    'a half cut is no cause',
    "if (standing === undefined || standing === 'stopped') return false;",
    'return false;',
  ),
  rule(
    'a stopped node outranks',
    "standing === undefined || standing === 'stopped'",
    'standing === undefined',
  ),
  rule('both sides of a half cut yield', '? pnn < self.pnn :', '? true :'),
  rule('a waiting node outranks one that serves', "(standing === 'serving') === self.isServing ?", 'true ?'),
  rule('the holder yields in a half cut', 'holder.pnn === self.pnn ? undefined : yields', 'yields'),
  rule('a node that may not lead stays in the way', '!self.isServing && !self.mayLead', 'false'),
  rule('there is no vote', 'isDue && !winsVote(facts, away)', 'false'),
  rule('the last leader takes part in the vote', 'if (self.claimsLead) return false;', ''),
  rule('both halves win a tie', 'silent.some(({ pnn }) => pnn === lastLeader)', 'true'),
  rule('no half wins a tie', 'silent.some(({ pnn }) => pnn === lastLeader)', 'false'),
  rule('the vote is held after the give-up too', 'isDue && !winsVote', '!winsVote'),
  observer(
    'a new fence gives its first ping the whole time',
    'const FIRST_PING_MS = 1_250;',
    'const FIRST_PING_MS = Infinity;',
  ),
  observer('a leader that has resigned claims the lead', 'if (!state.mayLead) this.#claimsLead = false;', ''),
  observer('an old note counts for ever', 'nowMs - NEWS_MS, givenUp', '-Infinity, givenUp'),
  observer('a renewal from before the silence counts', 'Math.max(-Infinity, ...silentSinceMs)', '-Infinity'),
  lockWatch('a new raft leader counts as a renewal', 'sample.raftTerm !== baseline.raftTerm', 'false'),
  lockWatch('a holder is idle after one refresh', 'record.refreshMs + RENEWAL_SHOWS_MS', 'record.refreshMs'),
  timing('there is no margin', 'patienceMs: provenMs - marginMs', 'patienceMs: deadMs'),
  timing('the patience is half the keepalive', 'patienceMs: provenMs - marginMs', 'patienceMs: deadMs / 3'),
  fence(
    'a node that hangs is taken to be still starting',
    '(isIdle(state) && silentMs < limits.patienceMs)',
    'isIdle(state)',
  ),
  fence('notes are not passed on', 'note.for.includes(pnn) && !isDisconnected', 'false'),
  fence(
    'a stopped node says that it serves',
    "(mayBan && this.#hasCause)) return 'stopped';",
    "false) return 'stopped'; else if (isRecovered) return 'serving';",
  ),
  stop('a ban is not renewed', 'now() - this.#bannedAtMs >= RENEW_MS - STEP_MS / 2', 'false'),
  stop('a ban may expire before the databases are frozen', '(banS === BAN_S && !isFrozen)', 'false'),
  stop("an administrator's ban is replaced", 'banS > BAN_S', 'false'),
  stop(
    'sessions are killed only once',
    'if (this.#mayHaveSessions || (hasCause && !state.isFrozen))',
    'if (false)',
  ),
  stop('a ban that a recovery has thawed is only renewed', 'if (isThawed) daemon.ban(pnn, 0);', ''),
  stop('a hung node keeps its addresses', 'this.#tools.machine.removeAddresses(state.publicAddresses);', ''),
  stop('a stopped node recovers as soon as it has the lock', 'daemon.deferRecovery(DEFER_S);', ''),
  leaderCare('the holder of a hung ctdbd is not ended', '&& !this.#hasReleased', '&& false'),
  leaderCare(
    'the holder of a hung ctdbd is ended late',
    'const RELEASE_AHEAD_MS = 1_500;',
    'const RELEASE_AHEAD_MS = -1_000;',
  ),
];
