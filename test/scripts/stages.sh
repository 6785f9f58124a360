#!/usr/bin/env bash
# Usage: stages.sh [--keep-going] STAGE...
#
# Runs make targets one after the other and prints the result and the time of each. A stage may carry variables, as in
# 'fuzz FUZZ=2s'. The first failure ends the run, unless --keep-going is given.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
keep_going=false
if [ "$1" = --keep-going ]; then
  keep_going=true
  shift
fi

summary='' status=0
line() { printf '%-16s %-6s %3d min %02d s' "$1" "$2" $(($3 / 60)) $(($3 % 60)); }
for stage in "$@"; do
  echo "=== make $stage"
  read -ra arguments <<< "$stage"
  started=$SECONDS result=ok
  make "${arguments[@]}" || result=FAILED status=1
  summary+=$(line "${arguments[0]}" $result $((SECONDS - started)))$'\n'
  [ $result = ok ] || $keep_going || break
done
[ $status = 0 ] && result=ok || result=FAILED
printf '\n%s%s\n' "$summary" "$(line total $result $SECONDS)"
exit $status
