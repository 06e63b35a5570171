#!/bin/sh
# Runs a command that gives way at once to any process that wakes up. SCHED_IDLE counts only within a session where the
# kernel groups by session (sched(7), autogroup), and each ctdbd has its own. So the command gets one too, with the lowest weight.
#
# Usage: when-idle.sh COMMAND…
exec setsid --wait sh -c '[ ! -e /proc/self/autogroup ] || echo 19 >/proc/self/autogroup; exec chrt --idle 0 "$@"' sh "$@"
