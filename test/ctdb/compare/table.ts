/** The manual's tables of pauses. */
import { median, table } from '../support/pauses-table.ts';
import { ALONE_ROWS } from './rows.ts';

const TITLES = {
  handover: '`handover`',
  stop: '`ctdb stop`',
  ban: '`ctdb ban`',
  shutdown: '`ctdb shutdown`',
  kill: '`ctdbd` is killed',
  power: 'power loss',
  cut: 'cut off from nodes and etcd',
  stall: 'the machine stalls',
  hang: '`ctdbd` hangs',
};

const COLUMNS = {
  'default leader': 'leader',
  'fast leader': 'leader, fast profile',
  'fast follower': 'follower, fast profile',
};

const ALONE_COLUMNS = { 'default leader': 'leader', 'default follower': 'follower' };

const columnOf = ({ row }) => `${row.profile} ${row.role}`;

const trialsOf = (results, wanted) =>
  results.filter(({ lock, failure }) => lock === wanted && failure === undefined);

/** The median pause with our lock, and with the lock file. NaN without a trial. */
export const mediansOf = (results) =>
  ['ours', 'fcntl'].map((lock) => median(trialsOf(results, lock).map(({ pauseS }) => pauseS)));

/** The medians as `2.1 (5.4)`. */
export function cellOf({ results, findings = [] }) {
  const [oursS, fileS] = mediansOf(results);
  const file = trialsOf(results, 'fcntl');
  const figure = (pauseS) => (Number.isNaN(pauseS) ? '–' : pauseS.toFixed(pauseS < 10 ? 1 : 0));
  // The trial or the client's timeout ends such a pause, so its length says nothing of CTDB.
  const fileHangs = file.filter(({ hangs }) => hangs.length > 0).length > file.length / 2;
  const mark = findings.some(({ exception }) => exception !== undefined) ? ' †' : '';
  return `${figure(oursS)} (${fileHangs ? 'hangs' : figure(fileS)})${mark}`;
}

/** The faults that last, by node and profile. */
function lastingTable(judged, columns) {
  const lines = Object.entries(TITLES).flatMap(([fault, title]) => {
    const ofFault = judged.filter(({ row }) => row.fault === fault);
    const cellIn = (column) => ofFault.filter((one) => columnOf(one) === column).map(cellOf)[0] ?? '–';
    return ofFault.length > 0 ? [[title, ...Object.keys(columns).map(cellIn)]] : [];
  });
  return table(['fault', ...Object.values(columns)], lines);
}

/**
 * Each figure stands once. That holds for a follower in either profile, unless CTDB waits for a timer of the profile: its pause is
 * work for the processor, which the clusters beside it double.
 */
const isMeasuredAlone = ({ row }) =>
  ALONE_ROWS.some(
    ({ profile, role, fault }) =>
      role === row.role && fault === row.fault && (role === 'follower' || profile === row.profile),
  );

/** One length just before the fence's patience ends, and one after CTDB has given the node up. */
const isShown = ({ row: { role, lengthS, limits } }) => {
  const lengthMs = lengthS * 1_000;
  return (
    role === 'leader' &&
    ((limits.releaseMs <= lengthMs && lengthMs < limits.patienceMs) || lengthMs >= limits.giveUpMs)
  );
};

/** The faults that end by themselves, by profile and length. */
function selfEndingTable(judged) {
  const faults = [...new Set(judged.map(({ row }) => row.fault))];
  const groups = Map.groupBy(judged.filter(isShown), ({ row }) => `${row.profile} ${row.lengthS}`);
  const lines = [...groups.values()].map((group) => [
    group[0].row.profile,
    `${Math.round(group[0].row.lengthS)} s`,
    ...faults.map((fault) => group.filter(({ row }) => row.fault === fault).map(cellOf)[0] ?? '–'),
  ]);
  return table(['profile', 'for', ...faults.map((fault) => TITLES[fault])], lines);
}

/** @param judged `{ row, results, findings }` for all rows */
export function tablesOf(judged) {
  const { true: lasting, false: selfEnding } = Object.groupBy(judged, ({ row }) => row.lengthS === undefined);
  return `Other faults that last, and the fast profile:

${lastingTable(
  lasting.filter((one) => !isMeasuredAlone(one)),
  COLUMNS,
)}

Faults of the leader that end by themselves, before or after CTDB would give it up. The pause includes its return:

${selfEndingTable(selfEnding)}`;
}

/** @param results those of alone.ts */
export function aloneTableOf(results) {
  const measured = ALONE_ROWS.map((row) => ({ row, results: results.filter((one) => one.row === row.name) }));
  // A median hides them.
  const [ours, file] = ['ours', 'fcntl'].map((lock) => {
    const trials = trialsOf(results, lock);
    return { hung: trials.filter(({ hangs }) => hangs.length > 0).length, all: trials.length };
  });
  const hung =
    ours.hung + file.hung === 0
      ? 'No client hung with either lock.'
      : `A client hung in ${ours.hung} of ${ours.all} trials, and with a lock file in ${file.hung} of ${file.all}.`;
  return `The longest pause of any client in seconds, in the default profile, and in brackets the same with a lock file:

${lastingTable(measured, ALONE_COLUMNS)}

${hung}`;
}
