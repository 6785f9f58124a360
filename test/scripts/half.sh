#!/usr/bin/env bash
# Usage: half.sh WORD...
#
# Prints every second word. SAMPLE decides whether that starts with the first or the second, and SAMPLE=all prints them all.
set -euo pipefail
sample=${SAMPLE:-all}
read -r position _ < <(cksum <<< "$sample")
for word in "$@"; do
  if [ "$sample" = all ] || [ $((position % 2)) = 0 ]; then
    echo "$word"
  fi
  position=$((position + 1))
done
