#!/usr/bin/env bash
# Makes .cache/systemd/CODENAME for Debian 12 and 13: a root file system that boots with systemd and has ctdb installed but
# not configured. etcd, Samba and GlusterFS are only downloaded, so that a test can install them offline and meet the
# servers that Debian starts. Does only what is missing. Needs root.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

[ "$(id -u)" -eq 0 ] || fail 'the tests with systemd need root: containers and network namespaces do'

mkdir -p "$cache/systemd"
exec 8>"$cache/systemd/lock"
flock 8
. test/setup/apt.sh
install_debian_packages e2fsprogs iproute2 iptables util-linux

downloads=(etcd-server etcd-client samba samba-vfs-modules smbclient ethtool iptables nftables rsync openssh-server
  glusterfs-server acl)
packages=systemd,systemd-sysv,systemd-container,dbus,ctdb,iproute2,libatomic1,procps,openssl

# Earlier lists stay noted, because their packages stay: a checkout of an older commit need not download again.
download() {
  local apt=(apt-get -qy -o Dir="$root" -o Dir::State::status="$root/var/lib/dpkg/status")
  "${apt[@]}" update && "${apt[@]}" install --download-only "${downloads[@]}" && echo "${downloads[*]}" >>"$root/downloads"
}

for codename in bookworm trixie; do
  root=$cache/systemd/$codename
  if grep -qsxF "${downloads[*]}" "$root/downloads"; then continue; fi
  [ -e "$root" ] || bootstrap_root "$root" "$codename" "$packages"
  download >>"$root.log" 2>&1 || fail "cannot download the packages of $codename, see $root.log"
done
