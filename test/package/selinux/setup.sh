#!/usr/bin/env bash
# Makes what the SELinux guest needs, under .cache/selinux/: Linux as a program (User-Mode Linux), from forky, because older
# ones do not start on processors with AMX; and the guest's root file system, Debian 12 with its policy, labelled.
# Does only what is missing. Needs root.
#
# Usage: test/package/selinux/setup.sh [--no-build]
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../../env.sh"
cd "$checkout"

test/package/setup.sh "$@"
exec 6>"$cache/selinux.lock"
flock 6
. test/setup/apt.sh
install_debian_packages checkpolicy cpio e2fsprogs openssl rpm semodule-utils util-linux
mkdir -p "$cache/selinux"

if [ ! -e "$cache/selinux/linux.uml" ]; then
  say 'fetching User-Mode Linux'
  state=$cache/selinux/apt
  keyring=$(find "$cache/ctdb/forky/usr/share/keyrings" -name 'debian-archive-keyring.*' | sort | head -n 1)
  fetch_release_lists "$state" forky "$keyring"
  (cd "$state/debs" && private_apt "$state" apt-get download user-mode-linux)
  dpkg -x "$state"/debs/user-mode-linux_*.deb "$state/root"
  mv "$state/root/usr/bin/linux.uml" "$cache/selinux/linux.uml"
  rm -rf "$state"
fi

label_root() {
  rm -f "$1/etc/resolv.conf"
  # setfiles needs /proc.
  unshare --mount bash -c 'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"' "$1" \
    /sbin/setfiles -F -e /proc -e /sys -e /dev /etc/selinux/default/contexts/files/file_contexts /
}

packages=systemd-sysv,udev,dbus,kmod,selinux-basics,selinux-policy-default,policycoreutils,policycoreutils-python-utils
packages+=,auditd,ctdb,etcd-server,etcd-client,iproute2,libatomic1,procps,samba-common-bin,netbase
bootstrap_root "$cache/selinux/bookworm" bookworm "$packages" '' label_root
