/**
 * `compare --alone`: the pauses that the README quotes. Beside other clusters, a pause of a second or two is mostly a wait for a
 * processor. So only one cluster exists at a time, and the locks take turns, which spreads any other load over both.
 */

/** Of the manual's medians. With either lock, CTDB begins a recovery after 0.2 to 1.2 s, which five rounds do not even out. */
export const ROUNDS = 11;

/** The trials that `results` lack, as `{ round, lock, rows }` for each cluster. The lock that ends a round begins the next. */
export function turnsOf(rows, rounds, results) {
  return Array.from({ length: rounds }, (_, index) => index + 1).flatMap((round) =>
    (round % 2 === 1 ? ['ours', 'fcntl'] : ['fcntl', 'ours']).flatMap((lock) => {
      const done = results.filter((one) => one.round === round && one.lock === lock);
      const owed = rows.filter(({ name }) => !done.some(({ row }) => row === name));
      return owed.length > 0 ? { round, lock, rows: owed } : [];
    }),
  );
}

/**
 * Tries each row of each turn once. A cluster that is not fit for the next trial is replaced.
 * @param start resolves to a cluster with that lock, and `stop` ends it
 * @param measure as `measurePause` of measure.ts
 * @param record gets each result. One that could not be measured has a `failure`
 * @param mayBegin whether there is time for another trial
 */
export async function takeTurns(turns, { start, stop, measure, record, mayBegin }) {
  for (const { round, lock, rows } of turns) {
    let bed;
    const measured = async (row) => {
      bed ??= await start(lock);
      return measure(bed, row, { isLast: row === rows.at(-1) });
    };
    for (const row of rows) {
      if (!mayBegin()) break;
      const { result, isFit } = await measured(row).catch(({ message }) => ({
        result: { failure: message },
      }));
      record({ row: row.name, lock, round, ...result });
      if (isFit || bed === undefined) continue;
      await stop(bed);
      bed = undefined;
    }
    if (bed !== undefined) await stop(bed);
  }
}
