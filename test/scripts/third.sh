#!/usr/bin/env bash
# Usage: third.sh WORD...
#
# Prints every third word. SAMPLE decides with which of the first three that starts, and SAMPLE=all prints them all.
set -euo pipefail
sample=${SAMPLE:-all}
read -r position _ < <(cksum <<< "$sample")
for word in "$@"; do
  if [ "$sample" = all ] || [ $((position % 3)) = 0 ]; then
    echo "$word"
  fi
  position=$((position + 1))
done
