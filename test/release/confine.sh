#!/usr/bin/env bash
# Runs a command, and ends all that it has started: when it exits, and when this script gets a signal. The tests start
# processes in sessions and namespaces of their own, so only a control group finds them all. Needs root and Linux 5.14.
#
# Usage: confine.sh COMMAND…
set -euo pipefail

unified=$(findmnt --first-only --noheadings --types cgroup2 --output TARGET)
cgroup=$unified$(sed -n 's/^0:://p' /proc/self/cgroup)/ctdb-etcd-lock-step-$$

is_empty() { grep -qx 'populated 0' "$cgroup/cgroup.events"; }
await_empty() { for _ in {1..100}; do if is_empty; then return; else sleep 0.1; fi; done; }

# SIGTERM comes first, so that the tests remove their files.
end_all() {
  trap '' INT TERM HUP
  set +e
  { jobs -pr && find "$cgroup" -name cgroup.procs -exec cat {} +; } | xargs -r kill 2>/dev/null
  await_empty
  is_empty || { echo 1 >"$cgroup/cgroup.kill" && await_empty; }
  find "$cgroup" -type d -delete
}

mkdir "$cgroup"
trap end_all EXIT
trap 'exit 143' INT TERM HUP
# bash would let a command in the background ignore SIGINT.
(echo "$BASHPID" >"$cgroup/cgroup.procs" && exec env --default-signal=INT,QUIT "$@") &
wait $!
