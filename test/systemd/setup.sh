#!/usr/bin/env bash
# Makes .cache/systemd/CODENAME for Debian 12 and 13: a root file system that boots with systemd and has ctdb installed but
# not configured. etcd is only downloaded, so that a test can install it offline and meet the standalone server that Debian
# starts. Does only what is missing. Needs root.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

[ "$(id -u)" -eq 0 ] || fail 'the tests with systemd need root: containers and network namespaces do'

mkdir -p "$cache/systemd"
exec 8>"$cache/systemd/lock"
flock 8
. test/setup/apt.sh
install_debian_packages debootstrap debian-archive-keyring iproute2 util-linux

for codename in bookworm trixie; do
  root=$cache/systemd/$codename
  if [ -e "$root" ]; then continue; fi
  say "making a root with the systemd of $codename"
  rm -rf "$root.new"
  {
    debootstrap --variant=minbase --include=systemd,systemd-sysv,systemd-container,dbus,ctdb,iproute2,procps,openssl \
      "$codename" "$root.new" "$(debian_mirror)" /usr/share/debootstrap/scripts/sid &&
      rm "$root.new"/var/cache/apt/archives/*.deb &&
      apt-get -q -o Dir="$root.new" -o Dir::State::status="$root.new/var/lib/dpkg/status" update &&
      apt-get -qy -o Dir="$root.new" -o Dir::State::status="$root.new/var/lib/dpkg/status" install --download-only etcd-server etcd-client
  } >"$root.log" 2>&1 || fail "cannot make the root of $codename, see $root.log"
  mv "$root.new" "$root"
done
