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

/** `2.1 (5.4)`: the median pause with our lock, and with the lock file. */
export function cellOf({ row, results, findings }) {
  const { ours = [], fcntl: file = [] } = Object.groupBy(
    results.filter(({ failure }) => failure === undefined),
    ({ lock }) => lock,
  );
  const [oursS, fileS] = [ours, file].map((trials) => median(trials.map(({ pauseS }) => pauseS)));
  const figure = (pauseS) => (Number.isNaN(pauseS) ? '–' : pauseS.toFixed(pauseS < 10 ? 1 : 0));
  // The trial or the client's timeout ends such a pause, so its length says nothing of CTDB.
  const fileHangs = file.filter(({ hangs }) => hangs.length > 0).length > file.length / 2;
  const ratio =
    row.ratio === undefined || Number.isNaN(oursS / fileS) ? '' : `, ratio ${(oursS / fileS).toFixed(2)}`;
  const mark = findings.some(({ exception }) => exception !== undefined) ? ' †' : '';
  return `${figure(oursS)} (${fileHangs ? 'hangs' : figure(fileS)})${ratio}${mark}`;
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

/** The faults that end by themselves, by node, profile and length. */
function selfEndingTable(judged) {
  const faults = [...new Set(judged.map(({ row }) => row.fault))];
  const lines = [...Map.groupBy(judged, columnOf)].flatMap(([column, ofColumn]) => {
    const ofFaults = faults.map((fault) => ofColumn.filter(({ row }) => row.fault === fault));
    // The faults of one line end in the same span of the fence's timeline.
    return ofFaults[0].map((_, span) => {
      const ofSpan = ofFaults.map((ofFault) => ofFault[span]);
      const lengths = [...new Set(ofSpan.map(({ row }) => row.lengthS))];
      const cellWithLength = (one) =>
        one.row.lengthS === lengths[0] ? cellOf(one) : `for ${one.row.lengthS} s: ${cellOf(one)}`;
      return [span === 0 ? COLUMNS[column] : '', `${lengths[0]} s`, ...ofSpan.map(cellWithLength)];
    });
  });
  return table(['node', 'for', ...faults.map((fault) => TITLES[fault])], lines).replaceAll('|  |', '| |');
}

/** @param judged `{ row, results, findings }` for all rows */
export function tablesOf(judged) {
  const { true: lasting, false: selfEnding } = Object.groupBy(judged, ({ row }) => row.lengthS === undefined);
  return `The longest pause of any client in seconds, and in brackets the same with a lock file:

${lastingTable(lasting)}

Faults that end by themselves, with the node's return:

${selfEndingTable(selfEnding)}

*Hangs*: a client waited for 60 s, or for 30 s after the takeover. †: a case of [the price](../limits.md#the-price) or of
[what remains](../limits.md#what-remains) occurred.`;
}
