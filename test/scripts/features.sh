#!/usr/bin/env bash
# `make features`: builds the releases that the upgrade tests start from, and runs test/features with the given flags.
set -euo pipefail
cd "$(dirname "$0")/../.."
export CONTRAIL_OLD=$PWD/bin/test/contrail-ab8b3bc1 CONTRAIL_PREVIOUS=$PWD/bin/test/contrail-26bd5861
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for program in "$CONTRAIL_OLD" "$CONTRAIL_PREVIOUS"; do
  [[ ! -x $program ]] || continue
  commit=${program##*-}
  git archive --prefix="$commit/" "$commit" | tar x -C "$work"
  (cd "$work/$commit" && ${GO:-go} build -o "$program" ./cmd/contrail)
done
# Each test keeps a cluster busy. With all of them at once, leases end on two cores before any fault is injected.
${GO:-go} test -vet=off -count 1 -timeout 30m -parallel 3 -tags exhaustive ./test/features "$@"
