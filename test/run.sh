#!/usr/bin/env bash
# What `npm test` runs: the set-up, the build, then all unit, integration and conformance tests.
# Arguments are files to run instead of all of them. Tests that cannot run here are listed at the end; with CI=true they fail.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/env.sh"
cd "$checkout"

# They flood the helper, measure it to a few tenths of a second, or need a second of etcd's processor time for a login,
# and so get the machine for themselves.
alone=(test/conformance/{hostile,name-servers,supported}.test.ts)
if [ $# -gt 0 ]; then
  alone=() files=("$@")
else
  shopt -s globstar nullglob
  files=(test/unit/**/*.test.ts test/integration/**/*.test.ts test/conformance/**/*.test.ts)
  mapfile -t files < <(printf '%s\n' "${files[@]}" | grep -vxF "$(printf '%s\n' "${alone[@]}")")
fi

if grep -q support/monitoring "${files[@]}"; then test/setup.sh --prometheus; else test/setup.sh; fi

# Without namespaces, as in an unprivileged container, dozens of tests would fail for this one reason.
if [ $# -eq 0 ] && ! { unshare --net --mount true || unshare --map-root-user --net --mount true; } 2>/dev/null; then
  fail 'the tests need namespaces (unshare): run them as root, and in a container with --privileged; npm run demo works without'
fi

records=$(mktemp -d)
trap 'rm -rf "$records"' EXIT; status=0
run() { # so many files at a time
  node --test --test-concurrency="$1" --test-timeout=300000 \
    --test-reporter=tap --test-reporter-destination="$records/$1" \
    --test-reporter=spec --test-reporter-destination=stdout "${@:2}" || status=$?
}
if [ ${#alone[@]} -gt 0 ]; then run 1 "${alone[@]}"; fi
# Most of them wait for etcd or for a lease. More than three would starve those that measure time on two cores.
run 3 "${files[@]}"
if skipped=$(grep -rhE '^ *(not )?ok .* # (SKIP|TODO)' "$records"); then
  printf '\nNot run:\n'
  sed -E 's/^ *(not )?ok [0-9]+ - /  /; s/ # (SKIP|TODO)/:/' <<<"$skipped"
  if [ "${CI-}" = true ]; then fail 'with CI=true, a test that is not run is a failure'; fi
fi
exit "$status"
