#!/usr/bin/env bash
# Compares the packed helper with Samba's Python helper under real CTDB, in a network namespace of its own. Does its own
# set-up. Needs root.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

test/bench/setup.sh
exec unshare --net --mount --propagation private bash -c 'ip link set lo up; exec node test/bench/compare.ts "$@"' bash "$@"
