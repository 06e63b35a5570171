#!/usr/bin/env bash
# Boots a root file system as a container, in a control group of its own. SIGTERM shuts it down.
#
# Usage: NODES_LOGS=DIR boot.sh NAME ROOT CGROUP
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
name=$1 root=$2 cgroup=$3

# The journal outlives the machine.
journal=$NODES_LOGS/${root##*/ctdb-etcd-lock-}
mkdir -p "$cgroup" "$journal"
echo $$ >"$cgroup/cgroup.procs"

# Only the scenes with GlusterFS need FUSE.
fuse=()
if [ -e /dev/fuse ]; then fuse=(--bind=/dev/fuse); fi

# The systemd-nspawn of a test root, so that the machine needs no systemd.
tools=$cache/systemd/bookworm/usr
libraries=$tools/lib/$(uname -m)-linux-gnu
export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
exec "$libraries"/ld-linux-*.so.? --library-path "$libraries:$libraries/systemd" "$tools/bin/systemd-nspawn" \
  --boot --directory="$root" --machine="$name" --register=no --keep-unit --console=pipe --link-journal=no \
  --bind="$journal:/var/log/journal" "${fuse[@]}" \
  --resolv-conf=off --capability=CAP_IPC_LOCK,CAP_NET_ADMIN --network-namespace-path="/run/netns/$name"
