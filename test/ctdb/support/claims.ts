const BEGINS = /^Took cluster lock/;
const ENDS = /^(Cluster lock helper terminated|Releasing cluster lock|monitor_cluster starting)/;

// A node that lost the lock during a pause logs that within this time after it wakes.
const WAKING_MS = 5_000;

/**
 * All claims that the logs tell of, in order of their beginning.
 * @param deaths a pause is one with `wokeAtMs`; it ends a claim only if it cost the lock
 */
export function claimsOf(nodes, deaths) {
  return nodes
    .flatMap((node) => {
      const logged = node.log.grep(ENDS).map(({ atMs }) => atMs);
      const endsClaim = ({ atMs, wokeAtMs }) =>
        wokeAtMs === undefined || logged.some((endMs) => atMs < endMs && endMs < wokeAtMs + WAKING_MS);
      const ends = [
        ...logged,
        ...deaths.filter((death) => death.pnn === node.pnn && endsClaim(death)).map(({ atMs }) => atMs),
      ].sort((a, b) => a - b);
      return node.log.grep(BEGINS).map(({ atMs: fromMs }) => ({
        pnn: node.pnn,
        fromMs,
        toMs: ends.find((atMs) => atMs > fromMs) ?? Infinity,
      }));
    })
    .sort((a, b) => a.fromMs - b.fromMs);
}

/** Pairs of claims of which the second began before the first had ended. */
export function overlaps(claims) {
  return claims.flatMap((claim, index) =>
    claims
      .slice(index + 1)
      .filter(({ fromMs }) => fromMs < claim.toMs)
      .map((other) => [claim, other]),
  );
}

/** The times between claims in which nobody was leader. */
export function pauses(claims) {
  return claims.slice(1).map(({ fromMs }, index) => ({
    fromMs: Math.max(...claims.slice(0, index + 1).map(({ toMs }) => toMs)),
    toMs: fromMs,
  }));
}
