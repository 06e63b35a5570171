# Sourced by the scripts under test/: where the checkout is, PATH, and functions for messages.

checkout=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cache=$checkout/.cache

# Debian's users have no sbin in their PATH, which is where ip, iptables and chroot live.
PATH=$checkout/node_modules/.bin:$PATH:/usr/local/sbin:/usr/sbin:/sbin
# ETCD is the etcd to test with; its etcdctl may be beside it. npm keeps the caller's directory in INIT_CWD.
if [ -n "${ETCD-}" ]; then
  if [[ $ETCD != */* ]]; then ETCD=$(command -v "$ETCD" || printf '%s' "$ETCD"); fi
  if [[ $ETCD != /* ]]; then ETCD=${INIT_CWD:-$PWD}/$ETCD; fi
  PATH=$PATH:${ETCD%/*}
fi
export PATH

has() { command -v "$1" >/dev/null; }

# What the script calls itself in what it says.
who=setup
say() { printf '%s: %s\n' "$who" "$*"; }
fail() {
  say "$@" >&2
  exit 1
}
