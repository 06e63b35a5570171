#!/bin/bash
# Runs inside the guest of test/package/selinux/run.sh, as root, once the system is up; speaks on the second serial line.
# Lines that start with "ok" and "not ok" are the outcome, the rest is evidence.
exec >/dev/ttyS0 2>&1 </dev/null
export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 ETCDCTL_API=3
here=/root/story

# Usage: check WHAT COMMAND…
check() {
  local what=$1
  shift
  if "$@"; then echo "ok $what"; else echo "not ok $what"; return 1; fi
}

# Usage: within SECONDS COMMAND…; an emulated machine takes its time.
within() {
  local end=$((SECONDS + $1))
  shift
  until "$@"; do
    if ((SECONDS >= end)); then return 1; fi
    sleep 0.5
  done
}

pids_of_helper() { pgrep -f '^/usr/libexec/ctdb/ctdb_etcd_lock$'; }
pids_of_watchdog() { pgrep -f '^ctdb_etcd_lock-watchdog'; }
lock_keys() { etcdctl get --prefix /_locks/ --keys-only 2>/dev/null | sed '/^$/d'; }
is_held() { [ -n "$(lock_keys)" ]; }
is_free() { [ -z "$(lock_keys)" ]; }
is_ok() { ctdb status 2>/dev/null | grep -q '^pnn:0 .* OK (THIS NODE)' && ctdb status | grep -q '^Recovery mode:NORMAL'; }
has_changed() { is_held && [ "$(lock_keys)" != "$1" ]; }
is_gone() { [ ! -e "/proc/$1" ]; }
is_confined() { [[ "$(cat "/proc/$1/attr/current" | tr -d '\0')" == *:ctdbd_t:* ]]; }
# A slow machine can fence the node before smbd runs. That stop fails, because any of the hidden processes might be smbd.
says() { tail -n "+$lines_before_smbd" /var/log/ctdb/log.ctdb | grep -qE "$1"; }
# What the kernel refused since the start, or wrote down because the system is permissive.
denials() { ausearch --input-logs --start boot --message AVC,USER_AVC,SELINUX_ERR --interpret 2>/dev/null; }


echo "# $(uname -r), policy $(cat /etc/debian_version), $(dpkg-query -W -f '${Package} ${Version}\n' ctdb etcd-server selinux-policy-default ctdb-etcd-lock | paste -sd,)"
mode=$(getenforce)
check "the system is ${mode,,}" [ "${mode,,}" = "$(cat $here/mode)" ]
# shellcheck disable=SC2012 # names are ours
ls -Z /usr/libexec/ctdb/ctdb_etcd_lock /etc/ctdb/etcd /usr/sbin/ctdbd
check 'etcd starts' systemctl start etcd || journalctl -u etcd --no-pager | tail -n 20
check 'etcd answers' within 120 etcdctl endpoint health

take_and_release() {
  echo "# $1"
  check 'CTDB starts' systemctl start ctdb
  check 'the lock is held in etcd' within 120 is_held
  check 'CTDB is healthy' within 120 is_ok
  lock_keys
  local helper watchdog keys
  helper=$(pids_of_helper | head -n 1)
  watchdog=$(pids_of_watchdog | head -n 1)
  ps -o pid,label,args -p "$(pgrep -d, -x ctdbd),${helper:-0},${watchdog:-0}"
  check 'the helper runs in ctdbd_t' is_confined "$helper"
  check 'its watchdog runs in ctdbd_t' is_confined "$watchdog"
  keys=$(lock_keys)
  for _ in 1 2; do
    check 'CTDB recovers' ctdb recover
    check 'CTDB is healthy after it' within 120 is_ok
  done
  check 'the lock is the same after two recoveries' [ "$(lock_keys)" = "$keys" ]
}

# A shell stands in for smbd: in its domain and with its name, with a database of ctdbd open, and with a child of another user.
start_smbd() {
  ctdb attach story.tdb
  cp /bin/bash /usr/sbin/smbd
  restorecon /usr/sbin/smbd
  semanage permissive -a smbd_t
  systemd-run --unit story-smbd /usr/sbin/smbd -c "exec 5<'$(ctdb getdbstatus story.tdb | sed -n 's/^path: //p')'
    setpriv --reuid 65534 /usr/sbin/smbd -c 'sleep 1000; exit' & sleep 1000; exit"
}
has_session() { ps -C smbd -o uid=,label= | grep -q '65534 .*:smbd_t:'; }
has_no_session() { ! has_session && pgrep -x smbd; }
is_not_suspended() { pgrep -x smbd && ! pgrep --runstates T smbd; }
has_no_address() { ! ip address show dev lo | grep -q 192.0.2.7; }
has_not_failed() { ! says 'fence-(failed|blind|no-tickle)'; }
has_priority() { [ "$(ps -o nice= -p "$1" | tr -d ' ')" = -20 ]; }
has_tickled() { denials | grep -q 'avc: *granted .*comm=ctdb .*tclass=rawip_socket'; }

let_go() {
  check 'CTDB stops' systemctl stop ctdb
  check 'nothing is left in etcd' within 60 is_free
}

take_and_release 'plain text, a name from the configuration'
frozen=$(pids_of_helper | head -n 1)
keys=$(lock_keys)
kill -STOP "$frozen"
check 'the watchdog kills a frozen helper' within 60 is_gone "$frozen"
check 'CTDB takes the lock anew' within 120 has_changed "$keys"
let_go

echo 127.0.0.2 >>/etc/ctdb/nodes
echo '192.0.2.7/32 lo' >/etc/ctdb/public_addresses
restorecon /etc/ctdb/public_addresses
take_and_release 'a second node that is down'
check 'the fence runs in ctdbd_t' is_confined "$(pgrep -x ctdb_etcd_fence)"
check 'it has the highest priority' has_priority "$(pgrep -x ctdb_etcd_fence)"
start_smbd
check 'a session runs in smbd_t' within 60 has_session
check 'the node serves' within 120 is_ok
lines_before_smbd=$(wc -l </var/log/ctdb/log.ctdb)
systemctl stop etcd
check 'the node fences itself without etcd' within 120 says 'Banning this node for 6 seconds'
check 'the session is killed' within 60 has_no_session
check 'the rest of smbd goes on' within 60 is_not_suspended
systemctl start etcd
check 'and comes back with it' within 120 is_ok
systemctl restart story-smbd
check 'another session runs' within 60 has_session
ip address add 192.0.2.7/32 dev lo
# A client, and a route to it that outlasts the address.
ip route add 192.0.2.0/24 dev lo
systemd-run --unit story-port --socket-property ListenStream=192.0.2.7:4450 sleep 1000
exec 7<>/dev/tcp/192.0.2.7/4450
ctdbd=$(ctdb getpid)
kill -STOP "$ctdbd"
check 'the address of a hung ctdbd is removed' within 120 has_no_address
check 'its session is killed' within 60 has_no_session
check 'its client is tickled' within 60 has_tickled
exec 7<&-
kill -CONT "$ctdbd"
check 'and the node comes back' within 120 is_ok
check 'the fence has not failed' has_not_failed
systemctl stop story-smbd
let_go
echo 127.0.0.1 >/etc/ctdb/nodes
rm /etc/ctdb/public_addresses

# The name of the host would be another on each node, so the helper takes only one that smb.conf sets.
printf '[global]\n  netbios name = STORY\n' >/etc/samba/smb.conf
cp $here/config-tls /etc/ctdb/etcd
take_and_release 'TLS with a client certificate, a name from testparm'
let_go
nothing_refused() { ! denials | grep 'avc: *denied .*scontext=[^ ]*:ctdbd_t:' | grep -v 'dest=3379 '; }
check 'nothing was refused to ctdbd_t' nothing_refused

echo '# a port without a name, and the boolean'
cp $here/config-port /etc/ctdb/etcd
if [ "$mode" = Enforcing ]; then
  systemctl start ctdb
  refused() { denials | grep -q 'avc: .*name_connect.*dest=3379 '; }
  check 'the kernel refuses the connection' within 120 refused
  check 'and nothing is in etcd' is_free
  systemctl stop ctdb
fi
setsebool ctdb_etcd_lock_any_port on
take_and_release 'ctdb_etcd_lock_any_port on'
let_go

check 'nothing else was refused to ctdbd_t' nothing_refused

# Debian's policy cannot run CTDB's event scripts, so a shell in ctdbd_t stands in for ours. It also refuses
# systemctl, which Fedora's allows, so only some refusals count from here on.
echo "# the event script's check, on a node from join"
as_ctdbd() {
  systemd-run --quiet --wait /usr/sbin/story-shell -c "{ $1; } >>/var/log/ctdb/said 2>&1"
  cat /var/log/ctdb/said
  rm /var/log/ctdb/said
}
finds_drift() {
  as_ctdbd 'ctdb_etcd_lock check --plugin --timeout 60' | tee /dev/stderr |
    grep -q "$units/ctdb-etcd.service, $units/ctdb.service.d/wait-for-address.conf;.*\[joined-outdated\]"
}
reaches_peer_port() { as_ctdbd ': </dev/tcp/192.0.2.1/2380 && echo reached' | grep -qx reached; }
is_not_in_audit_log() { ! denials | grep -E "avc: *denied .*($1)"; }
units=/etc/systemd/system
cp /bin/bash /usr/sbin/story-shell
chcon -t ctdbd_exec_t /usr/sbin/story-shell
setsebool ctdb_etcd_lock_any_port off
systemctl disable --now etcd
rm /etc/ctdb/{etcd,nodes}
sed -i '/cluster lock/d' /etc/ctdb/ctdb.conf
ip address add 192.0.2.1/32 dev lo
check 'the node joins' ctdb_etcd_lock join $here/keys/story.bundle
# What a service such as this story creates in /etc is etc_runtime_t.
restorecon -R /etc/ctdb /etc/ctdb-etcd
ln -sf /dev/null $units/ctdb.service.d/handover.conf
for file in ctdb-etcd.service ctdb.service.d/wait-for-address.conf; do echo X-Edited=1 >>$units/$file; done
for type in systemd_unit_t systemd_unit_file_t; do
  chcon -hR -t $type $units
  check "check finds the edited files, and not the masked one, as $type" finds_drift
done
check 'nothing of them was refused' is_not_in_audit_log 'scontext=[^ ]*:ctdbd_t:.* tcontext=[^ ]*:systemd_unit_'
check 'the port of the peers is reached' reaches_peer_port

if [ "$mode" != Enforcing ]; then denials; fi
echo '# log of CTDB'
cat /var/log/ctdb/log.ctdb
echo '# end'
sync
systemctl poweroff --force
