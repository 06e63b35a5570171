#!/usr/bin/env bash
# What `npm run test:systemd` runs: `init` and `join` on nodes that boot with systemd, from the DEB. The nodes are
# containers on a network that leads nowhere else.
#
# Usage: [DEB=FILE] test/systemd/run.sh [OPTIONS OF node --test]
#   DEB  the package to test; without it, one is built
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

test/systemd/setup.sh
if [ -z "${DEB-}" ]; then
  test/setup.sh
  npm run --silent package -- --no-build --deb
fi

# Recent releases of systemd need cgroup v2, which a machine with both versions has in a subdirectory.
exec unshare --net --mount --propagation private bash -ec '
  mount -t tmpfs tmpfs /run
  if [ -d /sys/fs/cgroup/unified ]; then mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup; fi
  ip link add hub up type bridge mcast_snooping 0
  exec "$@"' bash node --test --test-concurrency=1 --test-reporter=spec "$@" test/systemd/*.test.ts
