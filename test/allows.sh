#!/usr/bin/env bash
# Asks whether this machine allows namespaces of these kinds. If not, prints why and exits with 1.
# Each is also used: root in a container, or a user under AppArmor, can get a namespace in which nothing is permitted.
#
# Usage: test/allows.sh {mount | pid | net | uts | sandbox}…
#   sandbox: what test/support/join-sandbox.ts needs
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/env.sh"

# Usage: try WHAT SCRIPT OPTION…
try() {
  local said as_root=()
  # test/without-samba.sh needs --keep-caps, which came with util-linux 2.35.
  if [ "$EUID" -ne 0 ]; then as_root=(--map-root-user --keep-caps); fi
  if said=$(unshare "${as_root[@]}" "${@:3}" sh -ec "$2" 2>&1); then return; fi
  echo "needs $1 (${said%%$'\n'*})"
  exit 1
}

ask() {
  case $1 in
    mount) try 'a mount namespace' 'mount --no-mtab -t tmpfs tmpfs /tmp' --mount ;;
    pid) try 'a PID namespace' true --pid --kill-child --mount-proc ;;
    net) try 'a network namespace' 'ip link set lo up; echo 0 >/proc/sys/net/ipv4/ip_forward' --net --mount ;;
    uts) try 'a UTS namespace' 'hostname fs1' --uts ;;
    sandbox)
      [ "$EUID" -eq 0 ] || { echo 'needs root' && exit 1; }
      ask pid
      ask net
      try 'overlays in a mount namespace' 'mount --no-mtab -t tmpfs tmpfs /tmp; mkdir /tmp/upper /tmp/work
        mount --no-mtab -t overlay -o lowerdir=/etc,upperdir=/tmp/upper,workdir=/tmp/work overlay /etc' --mount
      ;;
    *) echo "No kind of namespace is called $1" >&2 && exit 2 ;;
  esac
}

for kind; do ask "$kind"; done
