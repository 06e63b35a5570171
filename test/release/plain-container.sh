#!/usr/bin/env bash
# Runs the README's two commands on a fresh clone of HEAD, in what a default container is: a bare Debian 12 with nodejs and
# npm, Docker's capabilities, and a PID 1 that reaps nothing. Then again, after following the README from its top, and with
# only loopback. Needs root, and the network for apt and npm.
#
# Usage: test/release/plain-container.sh [COMMAND…]     (a COMMAND, such as bash, runs there in their place)
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"
who=plain-container
[ "$EUID" -eq 0 ] || fail 'this needs root'
. test/setup/apt.sh

# The tests of `npm test` that are not run for these reasons. Any other is a failure.
need_namespaces=6
need_address=2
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
network=()
inside() {
  "${network[@]}" nsenter --target "${init% }" --mount --pid --root --wd \
    setpriv --bounding-set "$capabilities" --inh-caps -all env -i "${variables[@]}" "$@"
}

if [ $# -gt 0 ]; then
  inside "$@"
  exit
fi

# Usage: run_both NOT_RUN
run_both() {
  inside npm run demo
  # With the margin, test/release/run-steps.ts leaves the skipped tests to the line below.
  inside npm test 2>&1 | tee "$work/log" | sed 's/^/| /'
  [[ $(tail -n 1 "$work/log") == *" passed, 0 failed, $1 not run" ]] || fail "want 0 failed and $1 not run"
}
run_both "$need_namespaces"

say 'installing and configuring CTDB and our package'
quietly inside DEBIAN_FRONTEND=noninteractive sh -ec 'npm run package -- --no-build --deb; apt-get update
  apt-get install --yes --no-install-recommends ctdb samba-common-bin ./dist/ctdb-etcd-lock_*.deb'
etc=$work/root/etc
# At the default address, so that a helper without a configuration shows too.
printf 'hosts = 127.0.0.1\nnetbios_name = FILES\n' >"$etc/ctdb/etcd"
printf '[cluster]\ncluster lock = !/usr/libexec/ctdb/ctdb_etcd_lock\n' >"$etc/ctdb/ctdb.conf"
# A test fails if its helper gets these nodes, or this name.
printf '10.0.0.%d\n' 1 2 3 >"$etc/ctdb/nodes"
printf '[global]\nnetbios name = SITE\n' >"$etc/samba/smb.conf"

# From here on, the network is that of this stand-in for the site's etcd, which notes each connection.
etcd='net.createServer((socket) => { fs.writeFileSync("/called", ""); socket.destroy(); })
  .listen(2379, () => console.log("ready"))'
# shellcheck disable=SC2016
network=(unshare --net sh -ec 'chroot "$0" ip link set lo up; echo $$; exec "$@"' "$work/root")
{ read -r pid && read -r _; } < <(inside node -e "$etcd") || fail 'cannot start the stand-in for etcd'
network=(nsenter --target "$pid" --net)

touch "$work/root/tmp/before"
run_both $((need_namespaces + need_address))
[ ! -e "$work/root/called" ] || fail 'a test has called the etcd that /etc/ctdb/etcd names'
changed=$(inside find / -xdev -regex '/\(clone\|tmp\|root/\.npm\|proc\|sys\|dev/.*\)' -prune -o -cnewer /tmp/before -print)
[ -z "$changed" ] || fail "the tests have changed ${changed//$'\n'/, }"
inside ctdb_etcd_lock status &>/dev/null || true
[ -e "$work/root/called" ] || fail 'the stand-in for etcd does not see the connection of the installed program'

say 'starting CTDB'
echo 127.0.0.1 >"$etc/ctdb/nodes"
printf '[legacy]\nrealtime scheduling = false\n' >>"$etc/ctdb/ctdb.conf"
inside sh -ec 'mkdir -p /run/ctdb; ctdbd'
for script in test test:unit; do
  if inside npm run "$script" &>"$work/log" || ! grep 'not started.* ctdb' "$work/log"; then
    fail "npm run $script does not refuse beside a running CTDB"
  fi
done
