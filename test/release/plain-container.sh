#!/usr/bin/env bash
# Runs the README's two commands on a fresh clone of HEAD, in what a default container is: a bare Debian 12 with nodejs and
# npm, Docker's capabilities, and a PID 1 that reaps nothing. Needs root, and the network for apt and npm.
#
# Usage: test/release/plain-container.sh [COMMAND…]     (a COMMAND, such as bash, runs there in their place)
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"
who=plain-container
[ "$EUID" -eq 0 ] || fail 'this needs root'
. test/setup/apt.sh

# Those of `npm test` that need namespaces. Any other that is not run is a failure.
not_run=6
capabilities=-all$(printf ',+%s' audit_write chown dac_override fowner fsetid kill mknod net_bind_service net_raw setfcap \
  setgid setpcap setuid sys_chroot)

# Of this machine, the root gets only the way to the packages. Hosted runners set CI.
authorities=/etc/ssl/certs/ca-certificates.crt
mapfile -t variables < <(env | grep -iE '^\w+_proxy=')
variables+=(PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root CI=true NODE_EXTRA_CA_CERTS="$authorities"
  npm_config_registry="$(npm config get registry)")
connect() { cp --parents --dereference --remove-destination /etc/{hosts,resolv.conf} "$authorities" "$1"; }

# What npm recommends would bring python3 and git, which the set-up has to install itself.
install_npm() {
  connect "$1"
  quietly env -i "${variables[@]}" DEBIAN_FRONTEND=noninteractive chroot "$1" sh -ec \
    'apt-get update; apt-get install --yes --no-install-recommends nodejs npm; apt-get clean; rm -r /var/lib/apt/lists/*'
}

mkdir -p "$cache/plain"
bootstrap_root "$cache/plain/bookworm" bookworm ca-certificates '' install_npm
work=$(mktemp -d "$cache/plain/run.XXXXXX")
trap '{ jobs -pr | xargs -r kill -KILL; wait; } 2>/dev/null; rm -rf "$work"' EXIT
cp -a "$cache/plain/bookworm" "$work/root"
connect "$work/root"
git clone --quiet --no-hardlinks . "$work/root/clone"

# In a chroot the kernel refuses user namespaces, as Docker's seccomp filter does.
# shellcheck disable=SC2016
coproc {
  exec unshare --mount --pid --kill-child bash -ec 'mount --bind "$0" "$0"; cd "$0"
    mount -t proc proc proc; mount --bind -o ro proc/sys proc/sys; mount -t sysfs -o ro sysfs sys
    mount -t devpts devpts dev/pts; mount -t tmpfs -o size=64m,noexec tmpfs dev/shm
    exec env -i "$(command -v chroot)" . /bin/sh -c "cd /clone; echo ready; exec sleep infinity"' "$work/root"
}
read -r _ <&"${COPROC[0]}" || fail 'cannot start the container'
init=$(<"/proc/$!/task/$!/children")
inside() {
  nsenter --target "${init% }" --mount --pid --root --wd \
    setpriv --bounding-set "$capabilities" --inh-caps -all env -i "${variables[@]}" "$@"
}

if [ $# -gt 0 ]; then
  inside "$@"
  exit
fi
inside npm run demo
# With the margin, test/release/run-steps.ts leaves the skipped tests to the line below.
inside npm test 2>&1 | tee "$work/log" | sed 's/^/| /'
[[ $(tail -n 1 "$work/log") == *" passed, 0 failed, $not_run not run" ]] || fail "want 0 failed and $not_run not run"
