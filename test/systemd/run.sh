#!/usr/bin/env bash
# What `npm run test:systemd` runs: `init` and `join` on nodes that boot with systemd, from the DEB. The nodes are
# containers on a network that leads nowhere else.
#
# Usage: [DEB=FILE] test/systemd/run.sh [--OPTION=OF-node-test…] [TEST-FILE…]
#   DEB  the package to test; without it, one is built
# Each run has its own network and control group, so several can go side by side. One that fails keeps the journals
# of its nodes in .cache/systemd/logs.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

options=() files=()
for argument; do
  case $argument in
    -*) options+=("$argument") ;;
    *) files+=("$argument") ;;
  esac
done
[ ${#files[@]} -gt 0 ] || files=(test/systemd/*.test.ts)

test/systemd/setup.sh
if [ -z "${DEB-}" ]; then
  unset DEB
  test/setup.sh
  npm run --silent package -- --no-build --deb
fi

# Recent releases of systemd need cgroup v2, which a machine with both versions has in a subdirectory.
unified=$(findmnt --first-only --noheadings --types cgroup2 --output TARGET) || fail 'the tests with systemd need cgroup v2'
cgroup=$(sed -n 's/^0:://p' /proc/self/cgroup)/ctdb-etcd-lock-$$
mkdir "$unified$cgroup"
export NODES_LOGS
NODES_LOGS=$cache/systemd/logs/$(date +%Y%m%d-%H%M%S)-$$
mkdir -p "$NODES_LOGS"

# As text, by the journalctl of a test root, so that the machine needs no systemd.
keep_logs() {
  local tools=$cache/systemd/trixie/usr libraries journal
  libraries=$tools/lib/$(uname -m)-linux-gnu
  for journal in "$NODES_LOGS"/*/; do
    "$libraries"/ld-linux-*.so.? --library-path "$libraries:$libraries/systemd" "$tools/bin/journalctl" \
      --directory "$journal" --output short-precise >"${journal%/}.log" && rm -r "$journal"
  done
  echo "The logs of the nodes are in $NODES_LOGS"
}
shopt -s nullglob
trap 'if [ $? -eq 0 ]; then rm -r "$NODES_LOGS"; else keep_logs; fi; find "$unified$cgroup" -type d -delete' EXIT

# The PID namespace takes the nodes with it when the tests are interrupted. The files name their nodes alike, so they run
# one after the other. With the "exit", bash stays PID 1 and reaps orphans, without which a node cannot end.
NODES_CGROUP=/sys/fs/cgroup$cgroup unshare --net --mount-proc --pid --kill-child bash -ec '
  mount -t tmpfs tmpfs /run
  mount --bind "$0" /sys/fs/cgroup
  ip link add hub up type bridge mcast_snooping 0
  "$@"; exit' "$unified" node --test --test-concurrency=1 "${options[@]}" "${files[@]}"
