import { readFileSync, writeFileSync } from 'node:fs';

const PAGE = new URL('../../../docs/reference/pauses.md', import.meta.url);

/** Rewrites a block of the manual. */
export function writeBlock(name, text) {
  const block = new RegExp(`(?<=<!-- ${name} -->\\n)[^]*?(?=<!-- end -->)`);
  writeFileSync(
    PAGE,
    readFileSync(PAGE, 'utf8').replace(block, () => text),
  );
}

/** The helpers that are compared. */
export const KINDS = { ours: 'ctdb_etcd_lock', python: "Samba's Python helper", fcntl: 'lock file (fcntl)' };

/** The rows of the table, by the names of the events. */
const ROWS = {
  'member dies': 'one etcd member fails',
  'etcd is silent': 'all of etcd is silent for 4 s',
  'etcd dies': 'all of etcd fails for 60 s',
  'etcd is upgraded': 'etcd is upgraded, member by member',
  'helper gets SIGKILL': "the leader's helper is killed",
  'leader dies': "the processes of the leader's node die",
  'leader is paused': "the leader's node is paused for 20 s (virtual machine)",
  'other dies': 'the processes of another node die',
  'leader dies while etcd is silent':
    "the processes of the leader's node die, and all of etcd is silent for 20 s",
};

export const TABLE_EVENTS = Object.keys(ROWS);

/** The columns of the table, and whom they are about. */
const GROUPS = {
  open: { title: 'connecting or opening a file', isIn: ({ isHit, habit }) => !isHit && habit !== 'keep' },
  keep: { title: 'I/O on an open file', isIn: ({ isHit, habit }) => !isHit && habit === 'keep' },
  hit: { title: 'the clients of that node', isIn: ({ isHit }) => isHit },
};

const COLUMNS = [
  'version',
  'kind',
  'profile',
  'event',
  'load',
  'leaderS',
  ...Object.keys(GROUPS).flatMap((group) => [`${group}S`, `${group}Saw`]),
];

/** One line of the file of trials: of each group of clients, the longest pause and the worst that one saw. */
export function toLine({ version, kind, profile, event, load, leaderS, seen }) {
  const cells = Object.values(GROUPS).flatMap(({ isIn }) => {
    const group = seen.filter(isIn);
    if (group.length === 0) return ['', ''];
    const worst = SAW.findLast((saw) => group.some((client) => client.kind === saw));
    return [Math.max(...group.map(({ pauseS }) => pauseS)).toFixed(1), worst];
  });
  return [
    version,
    kind,
    profile,
    event,
    load.toFixed(1),
    typeof leaderS === 'number' ? leaderS.toFixed(1) : leaderS,
    ...cells,
  ].join();
}

export const HEADER = COLUMNS.join();

/** The trials in a file of such lines. */
export function readTrials(text) {
  return text
    .trimEnd()
    .split('\n')
    .slice(1)
    .map((line) => line.split(','))
    .map((words) => Object.fromEntries(COLUMNS.map((column, index) => [column, words[index] || undefined])));
}

const SAW = ['nothing', 'pause', 'reconnect', 'error'];

export function median(times) {
  const sorted = times.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/** `2.1–3.4 s`, or one figure where they are the same. */
export function range(times) {
  const sorted = times.map(Number).sort((a, b) => a - b);
  const [first, last] = [sorted[0], sorted.at(-1)].map((time) => time.toFixed(time < 10 ? 1 : 0));
  return first === last ? `${first} s` : `${first}–${last} s`;
}

/** What a client saw in the worst of the trials, and how long its pauses were. */
function cell(trials, which) {
  const seen = trials.filter((trial) => trial[`${which}S`] !== undefined);
  if (seen.length === 0) return '–';
  const worst = SAW.findLast((saw) => seen.some((trial) => trial[`${which}Saw`] === saw));
  return worst === 'nothing' ? worst : `${worst}, ${range(seen.map((trial) => trial[`${which}S`]))}`;
}

/** The shortest and the longest of some times, and whether the service did not come back in a trial. */
function times(trials, seconds) {
  const isLost = trials.some(({ leaderS }) => leaderS === 'none');
  const parts = [
    ...(seconds.length === 0 ? [] : [range(seconds)]),
    ...(isLost ? ['**over 2 minutes**'] : []),
  ];
  return parts.join(', or ');
}

export const table = (head, rows) =>
  [head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n');

/** The tables of the documents. */
export function pausesTable(trials, method) {
  const of = (kind, event) => trials.filter((trial) => trial.kind === kind && trial.event === event);
  const events = TABLE_EVENTS.filter((event) => of('ours', event).length > 0);
  const others = Object.keys(KINDS).filter((kind) => trials.some((trial) => trial.kind === kind));
  const leader = (seen) =>
    times(
      seen,
      seen.flatMap(({ leaderS }) => (leaderS === undefined || leaderS === 'none' ? [] : leaderS)),
    ) || 'the same';
  const longest = (seen) => {
    const pauses = seen.flatMap((trial) => Object.keys(GROUPS).flatMap((group) => trial[`${group}S`] ?? []));
    return times(seen, pauses.length === 0 ? [] : [Math.max(...pauses)]) || '–';
  };
  const ours = events.map((event) => {
    const seen = of('ours', event);
    return [ROWS[event], leader(seen), ...Object.keys(GROUPS).map((group) => cell(seen, group))];
  });
  const compared = events
    .filter((event) => others.some((kind) => kind !== 'ours' && of(kind, event).length > 0))
    .map((event) => [ROWS[event], ...others.map((kind) => longest(of(kind, event)))]);
  const head = ['event', 'new leader after', ...Object.values(GROUPS).map(({ title }) => title)];
  const tables = `${table(head, ours)}\n\n${method}\n`;
  if (compared.length === 0) return tables;
  const locks = ['event', ...others.map((kind) => KINDS[kind])];
  return `${tables}\nThe longest pause of any client, with each lock:\n\n${table(locks, compared)}\n`;
}

/** The longest pause of any client, for each profile and lock among the trials. */
export function profilesTable(trials) {
  const titleOf = ({ profile, kind }) => (kind === 'ours' ? profile : `${profile}, ${KINDS[kind]}`);
  const titles = [...new Set(trials.map(titleOf))].sort();
  const longest = (trial) => Math.max(...Object.keys(GROUPS).map((group) => trial[`${group}S`] ?? 0));
  const rows = [...Map.groupBy(trials, ({ event }) => event)].map(([event, ofEvent]) => [
    event,
    ...titles.map((title) => {
      const seen = ofEvent.filter((trial) => titleOf(trial) === title);
      return times(seen, seen.filter(({ leaderS }) => leaderS !== 'none').map(longest)) || '–';
    }),
  ]);
  return table(['event', ...titles], rows);
}
