# Sourced by test/run.sh and test/unit/run.sh after their set-up. However the script ends, it then lists the tests that were
# not run, and prints one line for all calls of run_tests. With FAIL_ON_SKIP=true, a test that is not run fails the script.

# No test may depend on the machine's /etc/ctdb.
export CTDB_BASE=/nonexistent/ctdb

records=$(mktemp -d)
runs=()

# Usage: run_tests NAME OPTION… FILE…
run_tests() {
  local began=$SECONDS
  touch "$records/$1"
  runs+=("$1")
  test/without-samba.sh node --test --test-timeout=300000 \
    --test-reporter=tap --test-reporter-destination="$records/$1" \
    --test-reporter=spec --test-reporter-destination=stdout "${@:2}" && touch "$records/$1.passed"
  printf 'The %s tests took %d s\n' "$1" $((SECONDS - began))
}

sum_up() {
  local status=$? passed=0 failed=0 name good bad is_whole skipped
  for name in "${runs[@]}"; do
    read -r good bad is_whole < <(awk '/^# [a-z_]+ [0-9.]+$/ { n[$2] = $3 }
      END { print n["pass"] + 0, n["fail"] + n["cancelled"], ("duration_ms" in n) }' "$records/$name")
    if [ "$is_whole" -eq 0 ]; then say "the $name tests broke off, and count as one failure"; fi
    # Nor does Node.js count the failure of a suite's `after`.
    if [[ $bad -eq 0 && ($is_whole -eq 0 || ! -e $records/$name.passed) ]]; then bad=1; fi
    passed=$((passed + good)) failed=$((failed + bad))
  done
  mapfile -t skipped < <(grep -rahE '^ *(not )?ok .* # (SKIP|TODO)' "$records")
  rm -rf "$records"
  if [ ${#skipped[@]} -gt 0 ]; then
    printf '\nNot run:\n'
    printf '%s\n' "${skipped[@]}" | sed -E 's/^ *(not )?ok [0-9]+ - /  /; s/ # (SKIP|TODO)/:/'
    if [ "${FAIL_ON_SKIP-}" = true ]; then say 'with FAIL_ON_SKIP=true, a test that is not run is a failure' && status=1; fi
  fi
  echo
  say "$passed passed, $failed failed, ${#skipped[@]} not run"
  exit $((status ? status : failed > 0))
}

trap sum_up EXIT
# Node.js handles Ctrl-C, so bash would go on with the next call.
trap 'exit 130' INT
