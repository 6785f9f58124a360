#!/usr/bin/env bash
# `make upgrade`: three nodes of an older version are replaced one by one by the one at hand, back, and forth again, under load.
# Then nodes that have names come back with other addresses. FROM names the older version's commit (the first release).
set -euo pipefail
cd "$(dirname "$0")/../.."
old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
# build COMMIT DIR
build() {
  mkdir "$2" && git archive "$1" | tar x -C "$2"
  mkdir -p "$2/ui/web/dist" && cp ui/web/index.html "$2/ui/web/dist/" # the first release embeds a console; any will do here
  (cd "$2" && ${GO:-go} build -o contrail ./cmd/contrail)
}
build "${FROM:-6546c8c}" "$old/first"
build ab8b3bc1 "$old/settings" # the last release that stores the registry and the audit log as settings
build e2119eae "$old/keys"     # the last release without business IDs and the planner
if [ "$(uname -m)" = x86_64 ]; then           # elsewhere, the embedded engine stands in for two servers
  export CONTRAIL_TEST_SERVERS=1 CONTRAIL_TEST_SHARDED=1
fi
CONTRAIL_BINARY=$PWD/bin/contrail CONTRAIL_OLD=$old/first/contrail CONTRAIL_SETTINGS=$old/settings/contrail \
  CONTRAIL_WITHOUT_IDS=$old/keys/contrail CONTRAIL_WITHOUT_PLANNER=$old/keys/contrail \
  ${GO:-go} test -count 1 -timeout 40m -tags exhaustive ./test/upgrade
