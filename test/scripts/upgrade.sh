#!/usr/bin/env bash
# `make upgrade`: three nodes of an older version are replaced one by one by the one at hand, back, and forth again, under load.
# Then nodes that have names come back with other addresses. FROM names the older version or its commit (the first release).
set -euo pipefail
cd "$(dirname "$0")/../.."
first=$(test/scripts/released.sh "${FROM:-0.1.0}")
settings=$(test/scripts/released.sh 0.3.0) # the last release that stores the registry and the audit log as settings
keys=$(test/scripts/released.sh 0.6.0)     # the last release without business IDs and the planner
if [ "$(uname -m)" = x86_64 ]; then           # elsewhere, the embedded engine stands in for two servers
  export CONTRAIL_TEST_SERVERS=1 CONTRAIL_TEST_SHARDED=1
fi
CONTRAIL_BINARY=$PWD/bin/contrail CONTRAIL_OLD=$first CONTRAIL_SETTINGS=$settings \
  CONTRAIL_WITHOUT_IDS=$keys CONTRAIL_WITHOUT_PLANNER=$keys \
  ${GO:-go} test -count 1 -timeout 40m -tags exhaustive ./test/upgrade
