/**
 * Makes the clients of a stopped node connect again. The node that takes an address over sends a tickle, an empty ACK, on each
 * connection that CTDB knows, and resets the client when that answers. CTDB does not know a connection that was made during a
 * cut, a hang of ctdbd or the suspension. Its client would wait for its own timeout, 20 to 60 s. So this node sends tickles too.
 */
import type { RunCommand } from '../../base/command.ts';

// CTDB's release ends this side of each connection, so they are listed again and again until the addresses are gone: for 10 s at
// most. A tickle has no effect before the takeover, which this node may not hear of, so it is repeated for 15 s. `ctdb tickle`
// reads the receiver first, and that of CTDB 4.13 takes no brackets. It fails if one client has no route, but has tickled the
// others then. So the rounds go on, and only a failure of the last is reported.
const TICKLE_SCRIPT = `
filter=$(printf ' or src [%s]' "$@")
list() { ss -Htn state connected exclude time-wait "\${filter# or }"; }
is_left() { printf 'address show to %s\\n' "$@" | ip -oneline -force -batch - | grep -q .; }
listed=$(for _ in $(seq 100); do list && is_left "$@" || break; sleep 0.1; done; list) || exit
connections=$(echo "$listed" | tr -d '[]' | awk 'NF { print $5, $4 }' | sort -u)
[ -n "$connections" ] || exit 0
tickle() { echo "$connections" | ctdb tickle; }
for _ in $(seq 14); do tickle 2>/dev/null; sleep 1; done
tickle
`;
const TIMEOUT_MS = 60_000;

/** Call it before the addresses go. Resolves to the reason if it has failed. */
export async function tickleClients(
  addresses: readonly string[],
  run: RunCommand,
): Promise<string | undefined> {
  const outcome = await run('sh', ['-c', TICKLE_SCRIPT, 'sh', ...addresses], TIMEOUT_MS);
  if (outcome.kind !== 'exited') return outcome.kind;
  return outcome.code === 0 ? undefined : outcome.stderr.trim();
}
