#!/usr/bin/env bash
# Shows that the source tarball is enough, and that the same sources give the same bytes: unpacks it in two directories of
# different names and depths, builds binary, DEB and RPM in each without a network, npm or node on the PATH, at different
# times and under different umasks, once without a `ctdb` and once with one, and compares all files.
#
# Usage: test/package/from-source.sh [TARBALL]     (without one, npm run dist makes it)
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

who=from-source

tarball=${1-}
if [ -z "$tarball" ]; then
  npm run --silent dist
  tarball=$(echo dist/ctdb-etcd-lock-*.tar.xz)
fi
[ -f "$tarball" ] || fail "cannot find $tarball"
tarball=$(realpath "$tarball")

work=$(mktemp -d "${TMPDIR:-/tmp}/ctdb-from-source.XXXXXX")
trap 'rm -rf "$work"' EXIT
first=$work/a
second="$work/another/and a/longer/place"

build() {
  local directory=$1 mask=$2 ctdb=$3
  mkdir -p "$directory"
  # src/process/run-command.ts searches /usr/local/sbin first, so this also hides the machine's own ctdb.
  printf '#!/bin/sh\n%s\n' "$ctdb" | install -D /dev/stdin "$work/sbin/ctdb"
  tar --extract --file "$tarball" --directory "$directory" --strip-components=1
  printf 'from-source: building in %s\n' "$directory"
  # The loopback device is all there is. It refuses the connection with which the run for the code cache ends.
  (
    cd "$directory"
    umask "$mask"
    unshare --net --mount --user --map-root-user \
      sh -c 'ip link set lo up && mount --bind "$0" /usr/local/sbin && exec "$@"' "$work/sbin" \
      env -i PATH=/usr/bin:/bin:/usr/sbin:/sbin HOME=/nonexistent \
      node_modules/.bin/node packaging/package.mjs
  )
}

build "$first" 022 'exit 127'
build "$second" 077 'echo "|0|127.0.0.1|"'

cd "$first/dist"
sums=$(cat SHA256SUMS)
printf '%s\n' "$sums"
[ "$(wc -l <<<"$sums")" -eq 5 ] || fail 'want five files: the binary, the DEB, two RPMs and the repository'
diff -u SHA256SUMS "$second/dist/SHA256SUMS" || fail 'the two builds differ'
printf 'from-source: both builds are the same, bit by bit\n'
