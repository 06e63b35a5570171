/** The manual's tables of pauses. */
import { median, table } from '../support/pauses-table.ts';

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

const columnOf = ({ row }) => `${row.profile} ${row.role}`;

const trialsOf = (results, wanted) =>
  results.filter(({ lock, failure }) => lock === wanted && failure === undefined);

/** The median pause with our lock, and with the lock file. NaN without a trial. */
export const mediansOf = (results) =>
  ['ours', 'fcntl'].map((lock) => median(trialsOf(results, lock).map(({ pauseS }) => pauseS)));

/** The medians as `2.1 (5.4)`. */
export function cellOf({ results, findings }) {
  const [oursS, fileS] = mediansOf(results);
  const file = trialsOf(results, 'fcntl');
  const figure = (pauseS) => (Number.isNaN(pauseS) ? '–' : pauseS.toFixed(pauseS < 10 ? 1 : 0));
  // The trial or the client's timeout ends such a pause, so its length says nothing of CTDB.
  const fileHangs = file.filter(({ hangs }) => hangs.length > 0).length > file.length / 2;
  const mark = findings.some(({ exception }) => exception !== undefined) ? ' †' : '';
  return `${figure(oursS)} (${fileHangs ? 'hangs' : figure(fileS)})${mark}`;
}

/** The faults that last, by node and profile. */
function lastingTable(judged) {
  const lines = [...Map.groupBy(judged, ({ row }) => row.fault)].map(([fault, ofFault]) => [
    TITLES[fault],
    ...Object.keys(COLUMNS).map(
      (column) => ofFault.filter((one) => columnOf(one) === column).map(cellOf)[0] ?? '–',
    ),
  ]);
  return table(['fault', ...Object.values(COLUMNS)], lines);
}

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
    ...faults.map((fault) => cellOf(group.find(({ row }) => row.fault === fault))),
  ]);
  return table(['profile', 'for', ...faults.map((fault) => TITLES[fault])], lines);
}

/** @param judged `{ row, results, findings }` for all rows */
export function tablesOf(judged) {
  const { true: lasting, false: selfEnding } = Object.groupBy(judged, ({ row }) => row.lengthS === undefined);
  return `The longest pause of any client in seconds, and in brackets the same with a lock file:

${lastingTable(lasting)}

Faults of the leader that end by themselves, before or after CTDB would give it up. The pause includes its return:

${selfEndingTable(selfEnding)}`;
}
