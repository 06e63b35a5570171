/**
 * Makes the clients of a stopped node connect again. The node that takes an address over sends a tickle, an empty ACK, on each
 * connection that CTDB knows, and resets the client when that answers. CTDB does not know a connection that was made during a
 * cut, a hang of ctdbd or the suspension. Its client would wait for its own timeout, 20 to 60 s. So this node sends tickles too.
 */
import type { RunCommand } from '../../base/command.ts';

// Runs `ss -E` until the end of its input, and fails if that has ended before. It has to send the signal itself, because the
// stdbuf of uutils stays the parent of its program, and passes none on.
const WATCHER_SCRIPT = 'ss -EHtn "$1" & read -r _; { kill $!; wait $!; } 2>/dev/null; [ $? = 143 ]';

// CTDB's release ends this side of each connection, so they are listed again and again until the addresses are gone: for 10 s at
// most. One can begin and end between two listings. `ss -E` names it when it is destroyed, which is only after smbd has gone on
// and accepted it. That second list is tickled apart from the first, so it can neither delay nor spoil it. It can have peers
// without a port, for which `ctdb tickle` would reject all of it.
//
// A tickle has no effect before the takeover, which this node may not hear of, so it is repeated for 15 s. `ctdb tickle` reads
// the receiver first, and that of CTDB 4.13 takes no brackets. It fails if one client has no route, but has tickled the others
// then. So the rounds go on, and only a failure of the last is reported.
const TICKLE_SCRIPT = `
watcher=$1
shift
filter=$(printf ' or src [%s]' "$@")
questions=$(printf 'address show to %s\\n' "$@")
is_left() { echo "$questions" | ip -oneline -force -batch - | grep -q .; }
until_gone() { for _ in $(seq 100); do { "$1" && is_left; } || break; sleep 0.1; done; }
list() { ss -Htn state connected exclude time-wait "\${filter# or }"; }
list_living() { until_gone list; list; }
list_destroyed() { { until_gone true; sleep 2; } | stdbuf -oL sh -c "$watcher" sh "\${filter# or }"; }
tickle() {
  listed=$("$1")
  status=$?
  connections=$(echo "$listed" | tr -d '[]' | awk '$5 ~ /:[0-9]+$/ { print $5, $4 }' | sort -u)
  [ -n "$connections" ] || return $status
  for _ in $(seq 14); do echo "$connections" | ctdb tickle 2>/dev/null; sleep 1; done
  echo "$connections" | ctdb tickle && return $status
}
tickle list_destroyed &
tickle list_living && wait $!
`;
const TIMEOUT_MS = 60_000;

/** Call it before the addresses go. Resolves to the reason if it has failed. */
export async function tickleClients(
  addresses: readonly string[],
  run: RunCommand,
): Promise<string | undefined> {
  const outcome = await run('sh', ['-c', TICKLE_SCRIPT, 'sh', WATCHER_SCRIPT, ...addresses], TIMEOUT_MS);
  if (outcome.kind !== 'exited') return outcome.kind;
  return outcome.code === 0 ? undefined : outcome.stderr.trim();
}
