/** The public addresses as the kernel has them. */
import { networkInterfaces } from 'node:os';
import type { RunCommand } from '../../base/command.ts';

// One `ip` for all addresses, of which there can be hundreds. Without promote_secondaries the kernel would also remove the
// later addresses of that subnet, so it is turned on meanwhile, as by CTDB's own release (samba, ctdb/config/functions).
const REMOVE_SCRIPT = `
found=$(printf 'address show to %s\\n' "$@" | ip -oneline -force -batch -)
echo "$found"
changed=
for device in $(echo "$found" | cut -d ' ' -f 2); do
  file=/proc/sys/net/ipv4/conf/$device/promote_secondaries
  [ "$(cat "$file")" = 0 ] && echo 1 >"$file" && changed="$changed $file"
done
printf 'address flush to %s\\n' "$@" | ip -force -batch -
status=$?
for file in $changed; do echo 0 >"$file"; done
exit "$status"
`;
const REMOVE_TIMEOUT_MS = 10_000;

/**
 * Whether clients can reach one of them on this node. One on a device without a carrier does not count until that is back.
 * @throws when the kernel does not tell
 */
export function hasAddress(addresses: readonly string[]): boolean {
  return Object.values(networkInterfaces()).some((all = []) =>
    all.some(({ address }) => addresses.includes(address)),
  );
}

/** Resolves to those that this node had, or to why they may still be there. */
export async function removeAddresses(
  addresses: readonly string[],
  run: RunCommand,
): Promise<{ readonly removed: readonly string[] } | { readonly failure: string }> {
  const outcome = await run('sh', ['-c', REMOVE_SCRIPT, 'sh', ...addresses], REMOVE_TIMEOUT_MS);
  if (outcome.kind !== 'exited') return { failure: `the program ip: ${outcome.kind}` };
  if (outcome.code !== 0) return { failure: outcome.stderr.trim() };
  return { removed: addresses.filter((address) => outcome.stdout.includes(` ${address}/`)) };
}
