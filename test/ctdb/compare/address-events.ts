/**
 * The events that CTDB did not run on a node, such as `releaseip 10.0.0.1`. An address has to come with `takeip` and go with
 * `releaseip`, so it needs neither if it stays.
 * @param before the node's public addresses at the beginning
 * @param recorded a line `EVENT ADDRESS` for each event that ran
 * @param after its addresses at the end
 */
export function missedEvents(before, recorded, after) {
  const held = new Set(before);
  const missed = [];
  for (const [, event, address] of recorded.matchAll(/^(\w+) (\S+)$/gm)) {
    if (event === 'releaseip') held.delete(address);
    else if (held.has(address)) missed.push(`releaseip ${address}`);
    else held.add(address);
  }
  return [
    ...missed,
    ...[...held].filter((address) => !after.includes(address)).map((address) => `releaseip ${address}`),
    ...after.filter((address) => !held.has(address)).map((address) => `takeip ${address}`),
  ];
}
