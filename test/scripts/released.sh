#!/usr/bin/env bash
# Usage: released.sh VERSION
#
# Prints the path of the program of an earlier release, which it builds from the history unless the cache has it.
# VERSION is a number from docs/formats.md, "last" for the latest release there, or any commit.
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=$(awk -F ' *[|] *' -v version="$1" '
  $2 ~ /^[0-9]+[.][0-9]+[.][0-9]+$/ && $3 ~ /^[0-9a-f]+$/ && ($2 == version || version == "last") { commit = $3 }
  END { print commit }' docs/formats.md)
commit=$(git rev-parse --quiet --verify "${commit:-$1}^{commit}") || {
  echo "this clone lacks the commit of release \"$1\"; if it is shallow, run \`git fetch --unshallow\`" >&2
  exit 1
}
cache=${CONTRAIL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/contrail}/releases
program=$cache/contrail-$commit
if [ ! -x "$program" ]; then
  mkdir -p "$cache"
  work=$(mktemp -d -p "$cache")
  trap 'rm -rf "$work"' EXIT
  git archive "$commit" | tar x -C "$work"
  mkdir -p "$work/ui/web/dist" && cp ui/web/index.html "$work/ui/web/dist/" # the first releases embed a console; any will do
  (cd "$work" && ${GO:-go} build -o contrail ./cmd/contrail)
  mv "$work/contrail" "$program"
fi
echo "$program"
