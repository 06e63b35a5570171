/** Mistakes in the fence that the model has to find. Each replaces one place of the source as it is loaded. */
const inFile = (name) => (title, find, replace) => ({ title, file: `src/fence/${name}.ts`, find, replace });
const [rule, situation, facts, observer, link, stop, loop, timing, lockWatch, leaderCare] = [
  ...[
    'rule',
    'situation',
    'facts',
    'observer',
    'link',
    'stop',
    'loop',
    'timing',
    'lock-watch',
    'leader-care',
  ],
].map(inFile);

const LOST = "link !== 'answering' || silentMs >= patienceMs";
const LEADS = "isGivenUp && leader !== undefined && sideOf(leader) !== 'unreachable'";

export const MUTATIONS = [
  facts('only a node that is given up is lost', LOST, "link !== 'answering'"),
  facts('a node that is given up is forgotten', LOST, "link === 'answering' && silentMs >= patienceMs"),
  rule(
    'etcd matters although all nodes answer',
    '!s.isNodeLost',
    "(!s.isNodeLost && s.lock !== 'unreadable')",
  ),
  rule('a silent etcd is no cause', "['fence-no-etcd', (s)", "['serve', (s)"),
  situation(
    'a leader excuses a silent etcd also before the give-up',
    LEADS,
    "leader !== undefined && sideOf(leader) !== 'unreachable'",
  ),
  situation('a leader never excuses a silent etcd', LEADS, 'false'),
  situation(
    'an old reading of the lock counts',
    '(isGivenUp ? ETCD_TIMEOUT_MS : limits.marginMs)',
    '4 * ETCD_TIMEOUT_MS',
  ),
  situation(
    'a node that has just fallen silent counts as near',
    'peer.silentMs >= limits.marginMs',
    'isLost(peer, limits)',
  ),
  rule('a holder on a lost node is no cause', "s.holder === 'unreachable'", 'false'),
  situation(
    'a key counts although nobody renews it',
    'holder === undefined || holder.isRenewing === false',
    'holder === undefined',
  ),
  situation('an unknown holder is taken for dead', "lock === 'held' || isBoth", "lock === 'held'"),
  situation('an unknown holder is taken for alive', "lock === 'free' || isBoth", "lock === 'free'"),
  situation('nobody waits to learn whether the holder renews', 'silentMs >= limits.lastMomentMs', 'true'),
  situation('a half cut is no cause', 'lost.some((peer) => outranks(peer, self))', 'false'),
  situation('an inactive node outranks', " || standing === 'inactive'", ''),
  situation('both sides of a half cut yield', '? pnn < self.pnn :', '? true :'),
  situation(
    'a waiting node outranks one that serves',
    "(standing === 'serving') === self.isServing ?",
    'true ?',
  ),
  rule('the holder yields in a half cut', "s.holder !== 'self'", 'true'),
  rule('a node that may not lead stays in the way', 's.blocksCandidate', 'false'),
  rule('there is no vote', 's.losesVote', 'false'),
  situation('the last leader takes part in the vote', 'if (self.claimsLead) return false;', ''),
  situation('both halves win a tie', 'silent.some(({ pnn }) => pnn === lastLeader)', 'true'),
  situation('no half wins a tie', 'silent.some(({ pnn }) => pnn === lastLeader)', 'false'),
  situation('the vote is held after the give-up too', "moment !== 'given-up' && !winsVote", '!winsVote'),
  observer(
    'a new fence gives its first ping the whole time',
    'const FIRST_PING_MS = 1_250;',
    'const FIRST_PING_MS = Infinity;',
  ),
  observer('a leader that has resigned claims the lead', 'if (!state.mayLead) this.#claimsLead = false;', ''),
  link('an old note counts for ever', 'nowMs - NEWS_MS, afterMs', '-Infinity, afterMs'),
  observer('a renewal from before the silence counts', 'Math.max(-Infinity, ...quietSinceMs)', '-Infinity'),
  lockWatch('a new raft leader counts as a renewal', 'sample.raftTerm !== baseline.raftTerm', 'false'),
  lockWatch('a holder is idle after one refresh', 'record.refreshMs + RENEWAL_SHOWS_MS', 'record.refreshMs'),
  timing('there is no margin', 'patienceMs: provenMs - marginMs', 'patienceMs: deadMs'),
  timing('the patience is half the keepalive', 'patienceMs: provenMs - marginMs', 'patienceMs: deadMs / 3'),
  rule(
    'a node that hangs is taken to be still starting',
    '(s) => s.isCtdbdLost',
    '(s) => s.isCtdbdLost && !s.isNew',
  ),
  loop('notes are not passed on', 'note.for.includes(pnn) && !isDisconnected', 'false'),
  loop(
    'a fenced node says that it serves',
    "(mayBan && this.#hasCause)) return 'inactive';",
    "false) return 'inactive'; else if (isRecovered) return 'serving';",
  ),
  stop('a ban is not renewed', 'now() - this.#bannedAtMs >= RENEW_MS - STEP_MS / 2', 'false'),
  stop('a ban may expire before the databases are frozen', '(banS === BAN_S && !isFrozen)', 'false'),
  stop("an administrator's ban is replaced", 'banS > BAN_S', 'false'),
  stop(
    'sessions are killed only once',
    "if (this.#phase === 'freezing' || (hasCause && !state.isFrozen))",
    'if (false)',
  ),
  stop('a ban that a recovery has thawed is only renewed', 'if (isThawed) daemon.ban(pnn, 0);', ''),
  stop('a hung node keeps its addresses', 'this.#tools.machine.removeAddresses(state.publicAddresses);', ''),
  stop('a fenced node recovers as soon as it has the lock', 'daemon.deferRecovery(DEFER_S);', ''),
  leaderCare('the holder of a hung ctdbd is not ended', '&& !this.#hasReleased', '&& false'),
  leaderCare(
    'the holder of a hung ctdbd is ended late',
    'const RELEASE_AHEAD_MS = 1_500;',
    'const RELEASE_AHEAD_MS = -1_000;',
  ),
];
