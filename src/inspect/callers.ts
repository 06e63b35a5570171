import { outputOf, type RunCommand } from '../base/command.ts';

const CTDB_PORT = 4379;
const TIMEOUT_MS = 3_000;
// A refused ctdbd connects again at once, hundreds of times a second. A monitor of the port does so a few times a minute.
const LEAST_CONNECTIONS = 20;

/**
 * The addresses from which ctdbd has ended many connections within a minute, for which Linux keeps them in TIME-WAIT.
 * ctdbd tells of a node that it refuses only in its log, which can be anywhere.
 */
export async function findRefusedCallers(run: RunCommand): Promise<string[] | 'unknown'> {
  const args = ['--no-header', '--tcp', '--numeric', 'state', 'time-wait', 'sport', `:${CTDB_PORT}`];
  const table = outputOf(await run('ss', args, TIMEOUT_MS));
  if (table === undefined) return 'unknown';
  const addresses = [...table.matchAll(/\[?([\da-f.:]+)\]?:\d+ *$/gm)].map(([, address = '']) => address);
  return [...Map.groupBy(addresses, String)]
    .filter(([, same]) => same.length >= LEAST_CONNECTIONS)
    .map(([address]) => address);
}
