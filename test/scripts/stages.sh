#!/usr/bin/env bash
# Usage: stages.sh [--keep-going] [--resume] STAGE...
#
# Runs make targets one after the other and prints the result, the time and the CPU time of each. A stage may have several targets and
# variables, as in 'fuzz FUZZ=2s'. The first failure ends the run, unless --keep-going is given.
#
# With --resume, a stage that has already passed on the same files is skipped, unless FRESH is set. If STAGES names some targets, only
# the stages that have one of them run, so that several terminals or machines can share the work.
#
# Two more lanes run beside the following stages. Each has one stage at a time, and prints its output when that ends:
#
#   @STAGE  runs at the usual priority. Use it for a stage that mostly waits.
#   +STAGE  runs at the lowest priority. It may stall for a minute, so it must not depend on timing.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
keep_going=false resume=false
while true; do
  case $1 in
    --keep-going) keep_going=true ;;
    --resume) resume=true ;;
    *) break ;;
  esac
  shift
done
wanted=()
if $resume; then IFS=', ' read -ra wanted <<< "${STAGES:-}"; fi

# targets STAGE... prints the targets of the stages, without their flags and variables.
targets() { tr ' ' '\n' <<< "${*#[+@]}" | grep -vE '^-|=' | xargs; }

known=$(targets "$@")
for target in "${wanted[@]}"; do
  [[ " $known " == *" $target "* ]] || { echo "unknown stage $target in STAGES: must be one of $known" >&2; exit 2; }
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

duration() { printf '%3d min %02d s' $(($1 / 60)) $(($1 % 60)); }
line() { printf '%-36s %-6s %s\n' "$1" "$2" "$(duration "$3")"; }

# tree prints a hash of the files that git does not ignore, whether or not they are committed.
tree() {
  local index
  index=$(mktemp -u -p "$work")
  GIT_INDEX_FILE=$index git read-tree HEAD && GIT_INDEX_FILE=$index git add --all && GIT_INDEX_FILE=$index git write-tree
}

# options prints what changes a stage besides the files: make's flags and variables, and the variables that the tests read.
options() {
  sed 's/\\ /,/g' <<< "${MAKEFLAGS:-}" | tr ' ' '\n' | grep -vE '^(FRESH=|STAGES=|--jobserver|--$|$)'
  env | grep -E '^(SEEDS|FROM|FUZZ|FLAGS|ONLY|APACHE|GO|GOFLAGS|CHAOS_[A-Z]*|CONTRAIL_BINARY|CONTRAIL_TEST_[A-Z_]*)=' | sort
}

# passed is the file that lists the stages that have passed, each with its seconds. It is empty if nothing is resumed.
passed=
if $resume && tested=$(tree 2> /dev/null); then
  # A run with fewer seeds, selected tests or ignored errors must not stand in for a full one.
  read -r selection _ < <(options | cksum)
  passed=${CONTRAIL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/contrail}/passed/$tested-$selection
  mkdir -p "$(dirname "$passed")"
  touch "$passed"
elif $resume; then
  echo "This is not a git clone, so every stage runs."
fi

# earlier STAGE prints the seconds in which a stage has passed before, or nothing.
earlier() {
  [ -z "$passed" ] || awk -F '\t' -v stage="$1" '$1 == stage { print $2; exit }' "$passed"
}

# remember STAGE SECONDS records that a stage has passed, unless the files have changed since the start.
remember() {
  [ -n "$passed" ] || return 0
  if [ "$(tree)" = "$tested" ]; then
    printf '%s\t%d\n' "$1" "$2" >> "$passed"
  else
    echo "The files have changed, so \`make $1\` will run again next time. See \`git status\`."
  fi
}

# selected STAGE succeeds if STAGES is empty or names one of the stage's targets.
selected() {
  local target
  [ ${#wanted[@]} -gt 0 ] || return 0
  for target in "${wanted[@]}"; do
    if [[ " $1 " == *" $target "* ]]; then return 0; fi
  done
  return 1
}

# forget STAGE removes a stage from those that have passed.
forget() {
  awk -F '\t' -v stage="$1" '$1 != stage' "$passed" > "$work/kept" && cat "$work/kept" > "$passed"
}

# run NICENESS STAGE runs a stage and adds its line to the summary.
run() {
  local arguments seconds started=$SECONDS result=ok times user system TIMEFORMAT='%0U %0S'
  read -ra arguments <<< "$2"
  seconds=$(earlier "$2")
  if [ -n "$seconds" ]; then
    echo "$(line "$(targets "$2")" ok "$seconds"), in an earlier run" >> "$work/summary"
    return 0
  fi
  if ! selected "$2"; then
    printf '%-36s not run\n' "$(targets "$2")" >> "$work/summary"
    return 0
  fi
  echo "=== make $2"
  times=$(mktemp -p "$work")
  { time nice -n "$1" make "${arguments[@]}" 2>&9 9>&-; } 9>&2 2> "$times" || result=FAILED
  read -r user system < "$times"
  seconds=$((SECONDS - started))
  echo "$(line "$(targets "$2")" $result $seconds), CPU $(duration $((user + system)))" >> "$work/summary"
  [ $result = ok ] && remember "$2" $seconds
}

if [ -n "$passed" ] && [ -n "${FRESH:-}" ]; then
  for stage in "${@#[+@]}"; do
    if selected "$stage"; then forget "$stage"; fi
  done
fi

# beside NICENESS STAGE starts a stage in the background, after the previous one with that niceness has ended.
beside() {
  local previous=${lanes[$1]:-} output=$work/${#background[@]}
  (
    trap - INT # Bash makes a background job ignore Ctrl-C unless the job resets the signal
    while [ -n "$previous" ] && [ ! -e "$previous.ended" ]; do sleep 1; done
    run "$1" "$2" > "$output" 2>&1
    result=$?
    cat "$output"
    touch "$output.ended"
    exit $result
  ) &
  lanes[$1]=$output
  background+=($!)
}

status=0 background=() lanes=()
for stage in "$@"; do
  if [ $status != 0 ] && ! $keep_going; then
    printf '%-36s not run\n' "$(targets "$stage")" >> "$work/summary"
  elif [[ $stage == +* ]]; then
    beside 19 "${stage:1}"
  elif [[ $stage == @* ]]; then
    beside 0 "${stage:1}"
  elif ! run 0 "$stage"; then
    status=1
  fi
done
for job in "${background[@]}"; do
  wait "$job" || status=1
done
if [ $status != 0 ]; then
  result=FAILED
elif grep -q 'not run$' "$work/summary"; then
  result=partly
else
  result=ok
fi
echo
cat "$work/summary"
line total $result $SECONDS
[ -z "$passed" ] || echo "The stages that have passed on these files are listed in $passed."
exit $status
