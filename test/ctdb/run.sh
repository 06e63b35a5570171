#!/usr/bin/env bash
# Runs something over real CTDB clusters, in network and mount namespaces of its own: nothing of the machine's network is
# touched, and several of these can run side by side.
#
# Usage: test/ctdb/run.sh test [--short] [--jobs N] [FILE…]
#        test/ctdb/run.sh compare|soak|cost [ARGUMENTS]
#   --short   of fence.test.ts, only the scenes that .ci/run plays
#   --jobs N  so many files at a time, each in namespaces of its own; 1 unless said otherwise, because the tests measure
#             time, and three nodes with their etcd keep two cores busy at moments
# CTDB_HELPER names another binary. CTDB_PROFILE=default, CTDB_LOCK=fcntl and CTDB_FENCE=no change the clusters of the
# fence's scenes, and NODE_TEST_ARGS=--test-name-pattern=REGEX chooses among the tests.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

# Runs a command in namespaces of its own.
apart() {
  unshare --net --mount --propagation private bash -c 'ip link set lo up; exec "$@"' bash "$@"
}

# Runs one file of tests; what it says comes in one piece when it has ended.
run_file() {
  local file=$1 said status=0
  said=$(mktemp)
  # shellcheck disable=SC2086
  apart node --test --test-reporter=spec ${NODE_TEST_ARGS-} "$file" >"$said" 2>&1 || status=$?
  printf '\nctdb: %s took %d s\n' "$file" "$SECONDS"
  cat "$said"
  rm -f "$said"
  return "$status"
}

# The roots that these files of tests name, oldest first: each has the keys for the next release. Clients run in bookworm's.
roots_of() {
  local release names
  for release in bullseye bookworm trixie forky; do
    case $release in
      bookworm) echo bookworm && continue ;;
      bullseye) names=bullseye ;;
      *) names="$release|forky|CTDB_RELEASES" ;;
    esac
    if grep -qE "$names" "$@"; then echo "$release"; fi
    # A stage has smbd.
    if grep -qzE "/stage\.ts.*$release" "$@"; then echo "$release-smbd"; fi
  done
  if [[ $* == *fence-ceph* ]]; then echo bookworm-ceph; fi
  if [[ $* == *gluster*.test* ]]; then printf '%s\n' {bookworm,trixie}-gluster; fi
}

what=${1:?test, compare, soak or cost}
shift

case $what in
  test)
    jobs=1
    while :; do
      case ${1-} in
        --short) export CTDB_TESTS=short && shift ;;
        --jobs) jobs=${2:?how many} && shift 2 ;;
        *) break ;;
      esac
    done
    # The longest files come first, so that none of them is left to run alone at the end.
    if [ $# -eq 0 ]; then set -- test/ctdb/{behaviour,releases,lock-string,etcd,*}.test.ts; fi
    mapfile -t roots < <(roots_of "$@")
    test/ctdb/setup.sh ${CTDB_SETUP_ARGS-} "${roots[@]}"
    export -f apart run_file
    printf '%s\n' "$@" | awk '!seen[$0]++' | xargs -d '\n' -n 1 -P "$jobs" bash -c 'run_file "$1"' bash
    ;;
  compare)
    # Each root has the keys for the next release, and the clients run in bookworm's.
    case " $* " in
      *[\ =]trixie\ *) roots=(bookworm trixie{,-smbd}) ;;
      *[\ =]forky\ *) roots=(bookworm trixie forky{,-smbd}) ;;
      *) roots=(bookworm) ;;
    esac
    test/ctdb/setup.sh ${CTDB_SETUP_ARGS-${CTDB_HELPER:+--no-build}} "${roots[@]}"
    apart node test/ctdb/compare.ts "$@"
    ;;
  soak | cost)
    test/ctdb/setup.sh ${CTDB_SETUP_ARGS-} bookworm
    apart node "test/ctdb/$what.ts" "$@"
    ;;
  *)
    echo "Unknown: $what; want test, compare, soak or cost" >&2
    exit 2
    ;;
esac
