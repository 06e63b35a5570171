#!/usr/bin/env bash
# What `npm test` runs: the set-up, the build, then all unit, integration and conformance tests.
# Arguments are files to run instead of all of them. Tests that cannot run here are listed at the end; with CI=true they fail.
# LANE=real-time or LANE=parallel runs only that lane.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/env.sh"
cd "$checkout"
[[ ${LANE-} =~ ^(|real-time|parallel)$ ]] || fail "LANE is \"$LANE\", want real-time or parallel"

if [ $# -gt 0 ]; then
  files=("$@")
else
  shopt -s globstar nullglob
  files=(test/{unit,integration,conformance}/**/*.test.ts)
fi

if grep -q support/monitoring "${files[@]}"; then test/setup.sh --prometheus; else test/setup.sh; fi

# Without namespaces, as in an unprivileged container, dozens of tests would fail for this one reason.
if [ $# -eq 0 ] && ! { unshare --net --mount true || unshare --map-root-user --net --mount true; } 2>/dev/null; then
  fail 'the tests need namespaces (unshare): run them as root, and in a container with --privileged; npm run demo works without'
fi

records=$(mktemp -d)
trap 'rm -rf "$records"' EXIT
status=0
# Usage: run_lane NAME OPTION… FILE…
run_lane() {
  local began=$SECONDS
  TEST_LANE=$1 node --test --test-timeout=300000 \
    --test-reporter=tap --test-reporter-destination="$records/$1" \
    --test-reporter=spec --test-reporter-destination=stdout "${@:2}" || status=$?
  printf 'The %s lane took %d s\n' "$1" $((SECONDS - began))
}
# test/support/real-time.ts describes the lanes. The first comes before any other test can have left work for the machine.
mark='\[real time\]'
mapfile -t timed < <(grep -l "$mark" "${files[@]}")
if [ "${LANE-}" != parallel ] && [ ${#timed[@]} -gt 0 ]; then
  run_lane real-time --test-concurrency=1 --test-name-pattern="$mark" "${timed[@]}"
fi
if [ "${LANE-}" != real-time ]; then
  # A file runs several scenes at once, and keeps a processor busy. With more files, helpers and members wait for a
  # processor for longer than the 4 s in which a helper has to answer.
  processors=$(nproc)
  run_lane parallel --test-concurrency=$((processors < 4 ? processors : 4)) --test-skip-pattern="$mark" "${files[@]}"
fi
if skipped=$(grep -rhE '^ *(not )?ok .* # (SKIP|TODO)' "$records"); then
  printf '\nNot run:\n'
  sed -E 's/^ *(not )?ok [0-9]+ - /  /; s/ # (SKIP|TODO)/:/' <<<"$skipped"
  if [ "${CI-}" = true ]; then fail 'with CI=true, a test that is not run is a failure'; fi
fi
exit "$status"
