#!/usr/bin/env bash
# Each fuzz target of the repository for a time: fuzz.sh 2s
set -euo pipefail
cd "$(dirname "$0")/../.."

# A busy machine makes the go command end a run late and call that a failure ("context deadline exceeded", without a failing input): again then, a few times.
# Where goroutines take turns, coverage differs from run to run, and the usual minute for a smaller input is for nothing.
fuzz() {
  local out again
  for again in yes yes yes yes no; do
    if out=$(go test "./$1" -run '^$' -fuzz "^$2\$" -fuzztime "$3" -fuzzminimizetime 20x 2>&1); then
      tail -1 <<<"$out"
      return
    fi
    if [ $again = no ] || grep -q 'Failing input' <<<"$out" || ! grep -q 'context deadline exceeded' <<<"$out"; then
      echo "$out"
      return 1
    fi
  done
}

grep -rlE '^func Fuzz' --include='*_test.go' . | while read -r file; do
  for target in $(grep -oE '^func Fuzz[A-Za-z0-9_]+' "$file" | cut -c6-); do
    fuzz "$(dirname "$file")" "$target" "$1"
  done
done
