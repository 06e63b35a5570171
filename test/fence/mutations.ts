/** Mistakes in the fence that the model has to find. Each replaces one place of the source as it is loaded. */
const inFile = (name) => (title, find, replace) => ({ title, file: `src/fence/${name}.ts`, find, replace });
const [rule, situation, facts, observer, link] = ['rule', 'situation', 'facts', 'observer', 'link'].map(
  inFile,
);
const [loop, timing, lockWatch, leaderCare] = ['loop', 'timing', 'lock-watch', 'leader-care'].map(inFile);
const [resets, stepDown, leadership] = ['resets', 'step-down', 'leadership'].map(inFile);
const [phases, ban] = ['stop/phases', 'stop/ban'].map(inFile);
const inSource = (path, ...rest) => ({ ...rule(...rest), file: `src/${path}.ts` });
const tcp = (...rest) => inSource('ctdb/tcp-settings', ...rest);

const LOST = "link !== 'connected' || silentMs >= patienceMs";
const LEADS = "isGivenUp && leader !== undefined && sideOf(leader) !== 'unreachable'";

export const MUTATIONS = [
  facts('only a node that is given up is lost', LOST, "link !== 'connected'"),
  facts('a node that is given up is forgotten', LOST, "link === 'connected' && silentMs >= patienceMs"),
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
  situation('an inactive node outranks', "standing === 'inactive' || self.isStopped", 'self.isStopped'),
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
  leadership(
    'a leader that has resigned claims the lead',
    'if (!state.mayLead) this.#claimsLead = false;',
    '',
  ),
  link('an old note counts for ever', 'nowMs - NEWS_MS, quietSinceMs', '-Infinity, quietSinceMs'),
  observer('a renewal from before the silence counts', 'Math.max(-Infinity, ...quietSinceMs)', '-Infinity'),
  lockWatch('a new raft leader counts as a renewal', 'sample.raftTerm !== baseline.raftTerm', 'false'),
  lockWatch('a holder is idle after one refresh', 'record.refreshMs + RENEWAL_SHOWS_MS', 'record.refreshMs'),
  timing('there is no margin', 'Math.max(provenMs - marginMs, QUIET_MS)', 'giveUpMs'),
  timing(
    'the patience is a third of the keepalive',
    'Math.max(provenMs - marginMs, QUIET_MS)',
    'giveUpMs / 3',
  ),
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
  ban('a ban is not renewed', 'nowMs - this.#bannedAtMs >= RENEW_MS - STEP_MS / 2', 'false'),
  ban('a ban may expire before the databases are frozen', '(banS === BAN_S && !isFrozen)', 'false'),
  ban("an administrator's ban is replaced", 'banS > BAN_S', 'false'),
  phases(
    'sessions are killed only once',
    "if (!state.isFrozen) return [FREEZING, 'end'];",
    "if (!state.isFrozen) return [{ name: 'frozen', isFlagged: true }];",
  ),
  ban('a ban that a recovery has thawed is only renewed', 'if (isThawed) this.#daemon.ban(pnn, 0);', ''),
  phases('a fenced node keeps its addresses until CTDB has released them', "? ['remove'] : []", '? [] : []'),
  phases(
    'a cause that has ended leaves the addresses to CTDB',
    '|| nowMs >= phase.removeAtMs',
    '|| hasCause && nowMs >= phase.removeAtMs',
  ),
  phases('the fence removes the addresses itself', 'nowMs >= phase.removeAtMs - STEP_MS / 2', 'true'),
  phases('the sessions are ended before their addresses are gone', 'return waits ?', 'return false ?'),
  phases('smbd stays suspended while an address stays', 'nowMs - phase.sinceMs < limitMs', 'true'),
  phases(
    'a session that has locked a record stays suspended',
    'step.isFrozen && !phase.cachesWrites',
    'true',
  ),
  phases(
    'a session that begins during the suspension goes on',
    "return [phase, 'suspend'];",
    'return [phase];',
  ),
  phases(
    'a node with suspended cached writes is not banned',
    "(phase.name === 'suspended' && phase.cachesWrites)",
    'false',
  ),
  phases('a short ban by others expires during the suspension', ' || delaysFreeze', ''),
  loop('the first signal comes after a search', 'state.clients > this.#clients', 'false'),
  loop(
    'an smbd that starts later is not looked for',
    'this.#clients = state.clients;',
    'this.#clients = Infinity;',
  ),
  inSource('ctdb/force-election', 'an election sets no recovery mode', 'daemon.setRecoveryMode();', ''),
  inSource('election/lead-keeper', 'a late broadcast is believed', 'if (claim.isClaiming())', 'if (false)'),
  leadership(
    'a holder of a moment counts as the last leader',
    'pnn !== undefined && isKnownThere',
    'pnn !== undefined',
  ),
  phases('a frozen node is taken to have stayed so', '(phase.isFlagged || !isFlagged)', 'true'),
  observer('a hung ctdbd reaches all nodes', 'needsPing && this.#pingedAtMs < question.sentAtMs', 'false'),
  ban('a fenced node recovers as soon as it has the lock', 'this.#daemon.deferRecovery(DEFER_S);', ''),
  leaderCare('the holder of a hung ctdbd is not ended', '&& !this.#hasReleased', '&& false'),
  timing('the holder of a hung ctdbd is ended late', 'RELEASE_AHEAD_MS = 1_500', 'RELEASE_AHEAD_MS = -1_000'),
  phases('a session that caches writes is killed', 'nowMs >= phase.killAtMs', 'true'),
  phases('a ban ends while a session drains', "hasCache = phase.name === 'draining' ||", 'hasCache ='),
  rule('a stop or a ban by others is no cause', 's.isNewlyInactive', 'false'),
  observer('a stop is noticed only with the next reading', 'hasChanged || isWanted', 'isWanted'),
  phases('a stopped node stays thawed', 'state.isStopped && state.isRecovered', 'false'),
  observer(
    'a new fence forgets a stop',
    'banS > 0 || (hasEverRecovered && !isRecovered)',
    'banS > 6 || banS === 3',
  ),
  rule('a shutdown excuses a stop', 's.isNewlyInactive', 's.isNewlyInactive && !s.isShuttingDown'),
  observer('a holder that wakes has to see its own renewal', 'holder.isFresh', 'false'),
  rule('a node that is back is forgiven', 's.yieldsAfterReset', 'false'),
  resets('both yield after a reset', 'rank === own ? pnn < serving.state.pnn : rank > own', 'true'),
  resets('a node that has lost the leader keeps its rank', 'hasLostLeader ? 0 : 1', '1'),
  resets('a node that has stopped meanwhile yields again', ' || nowMs - agoMs < serving.atMs', ''),
  resets(
    'a node that was dropped in a pause goes on',
    'link.oversleptMs(nowMs) >= limits.patienceMs',
    'false',
  ),
  link('a stall is no silence', ' + this.oversleptMs(nowMs)', ''),
  loop('a node that has stalled keeps its rank', '!this.#observer.hasOverslept(this.#tools.now())', 'true'),
  situation('a holder without a name is taken to be near', 'isGivenUp && !facts.hasBroadcasts', 'isGivenUp'),
  inSource(
    'election/lone-start',
    'a node that starts alone takes a free lock',
    'if (!isLoneStart(state)) return 0;',
    'return 0;',
  ),
  inSource('ctdb/give-up', 'ControlTimeout does not count', 'controlTimeoutMs || Infinity', 'Infinity'),
  tcp('tcp_retries2 does not count', 'retransmissionMs(tcp.retries2,', 'retransmissionMs(15,'),
  tcp('tcp_rto_max_ms does not count', '(tcp.retries2, tcp.rto_max_ms)', '(tcp.retries2, 120_000)'),
  tcp("the kernel's keepalive does not count", '(tcp.keepalive_time + probesS) * 1_000', 'Infinity'),
  observer('the limits of other nodes do not count', 'Math.min(shortestMs, link.giveUpMs)', 'Infinity'),
  rule('an unhealthy holder keeps the lock', '(s) => s.stepsDown', '() => false'),
  stepDown('an unhealthy holder waits for ever', 'OFFER_MS = 20_000', 'OFFER_MS = 300_000'),
  leadership(
    'a new leader takes itself for one without the lock',
    'this.#claimsLead && change === undefined',
    'this.#claimsLead',
  ),
];
