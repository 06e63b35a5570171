#!/usr/bin/env bash
# Makes a checkout ready for the tests with real CTDB clusters: all that test/setup.sh does, and one root file system per
# Debian release under .cache/ctdb/, with that release's ctdb in it; bookworm's also has what the helper in Python
# needs. Does only what is missing. Needs root: CTDB does.
#
# Usage: test/ctdb/setup.sh [--no-build] [CODENAME[-smbd]…] [bookworm-ceph] [CODENAME-gluster…]
#   -smbd             a root that also has Samba's file server, as bookworm's always does
#   bookworm-ceph     a copy of bookworm's root with Ceph, and Samba's module for it
#   -gluster          the same with GlusterFS, for bookworm or trixie
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

[ "$(id -u)" -eq 0 ] || fail 'the tests with CTDB need root: ctdbd, network namespaces and chroot do'

setup_options=()
if [ "${1-}" = --no-build ]; then
  setup_options=(--no-build)
  shift
fi
releases=("${@:-bookworm}")

test/setup.sh "${setup_options[@]}"

exec 8>"$cache/ctdb.lock"
# A run that has its roots does not wait for one that makes others.
for release in "${releases[@]}"; do
  if [ ! -e "$cache/ctdb/$release/.complete" ]; then flock 8; fi
done
. test/setup/apt.sh
install_debian_packages iptables util-linux vmtouch

finish_root() {
  # In Debian 11, CTDB's helpers are elsewhere.
  if [ ! -e "$1/usr/libexec/ctdb" ]; then (cd "$1/usr/libexec" && ln -s ../lib/*/ctdb .); fi
  # The mount points of a node's own files, and of the files that all nodes share.
  mkdir -p "$1"/run/samba/ctdb "$1"/shared "$1"/var/log/ctdb
}

# Makes .cache/ctdb/CODENAME, a root file system with ctdb.
# Reads and sets `keyring`, because each release of Debian ships the keys that sign the next.
make_root() {
  local codename=${1%-smbd} root=$cache/ctdb/$1 packages=ctdb,iproute2,libatomic1,procps,psmisc,samba-common-bin,debian-archive-keyring
  # Only bookworm has a client library for the helper in Python, which speaks etcd's protocol v2. Samba's clients run there too.
  if [ "$codename" = bookworm ]; then packages+=,python3-etcd,samba,smbclient,iptables,ethtool; fi
  if [ "$codename" != "$1" ]; then packages+=,samba,iptables,ethtool; fi
  bootstrap_root "$root" "$codename" "$packages" "$keyring" finish_root
  say "ctdb of $codename is $(dpkg-query --admindir="$root/var/lib/dpkg" -W -f '${Version}' ctdb)"
  keyring=$(find "$root/usr/share/keyrings" -name 'debian-archive-keyring.*' | sort | head -n 1)
}

# The packages of a file system are only unpacked, because their scripts would set up services.
# Usage: make_storage_root CODENAME-NAME PACKAGE…
make_storage_root() {
  local codename=${1%-*} root=$cache/ctdb/$1 state=$cache/ctdb/apt-$1 base=bookworm keyring='' deb
  if [ -e "$root/.complete" ]; then return; fi
  make_root bookworm
  if [ "$codename" != bookworm ]; then
    base=$codename-smbd
    make_root "$base"
  fi
  say "making a root with ${1#*-} in ${root#"$checkout"/}"
  rm -rf "$root.new" "${root:?}"
  cp -a "$cache/ctdb/$base" "$root.new"
  fetch_release_lists "$state" "$codename"
  quietly private_apt "$state" apt-get -o Dir::State::status="$root.new/var/lib/dpkg/status" install --download-only --yes \
    --no-install-recommends "${@:2}"
  # Unlike `dpkg -x`, this keeps the links from /lib and /bin into /usr.
  for deb in "$state"/archives/*.deb; do dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C "$root.new"; done
  # systemd would make this link. Without it, Samba's fileid silently keeps the device numbers.
  ln -sf ../proc/self/mounts "$root.new/etc/mtab"
  rm -rf "$state"
  mv "$root.new" "$root"
}

mkdir -p "$cache/ctdb"
keyring=
for release in "${releases[@]}"; do
  case $release in
    bookworm-ceph) make_storage_root "$release" ceph-mon ceph-osd ceph-mds python3-cephfs samba-vfs-modules ;;
    bookworm-gluster) make_storage_root "$release" glusterfs-server samba-vfs-modules ;;
    trixie-gluster) make_storage_root "$release" glusterfs-server samba-vfs-glusterfs ;;
    *) make_root "$release" ;;
  esac
done
