# The parts of CI. .ci/run sources this file in the project's root, and so does test/scripts/rounds.test.ts.
# docs/internals/test-suites.md has the rules for .ci/round and .ci/round-count.

round_count=$(<.ci/round-count)
# The short conformance run is in the round with the fewest long files.
conformance_round=4

# Prints the parts that together run every test once. The GitHub workflow makes a job of each.
all_parts() {
  printf '%s\n' quick check guards
  for ((index = 0; index < round_count; index++)); do echo "round-$index"; done
  echo conformance
}

# Prints the parts of a run without arguments, for the round number $1.
usual_parts() {
  printf '%s\n' quick check long
  if (($1 % round_count == conformance_round)); then echo conformance; fi
}

# The long tests share one build. Without this step, those that start first would each make their own.
share_build() {
  COTERIE_BUILD_CACHE=.tmp/builds npm run -s build -- .tmp/ci-build
}

run_long_files() {
  share_build
  npm run test:long -- "$@"
}

# Runs the part $1, for the round number $2.
run_part() {
  case "$1" in
    quick) npm test ;;
    check) npm run check -- --skip-quick ;;
    long) run_long_files --round "$2" ;;
    guards) run_long_files --guards ;;
    round-*) run_long_files --round "${1#round-}" --skip-guards ;;
    conformance) npm run conformance -- --short ;;
  esac
}
