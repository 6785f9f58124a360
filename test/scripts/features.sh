#!/usr/bin/env bash
# `make features`: builds the releases that the upgrade tests start from, and runs test/features with the given flags.
set -euo pipefail
cd "$(dirname "$0")/../.."
CONTRAIL_OLD=$(test/scripts/released.sh 0.3.0)
CONTRAIL_PREVIOUS=$(test/scripts/released.sh 0.4.0)
export CONTRAIL_OLD CONTRAIL_PREVIOUS
# Each test keeps a cluster busy. With all of them at once, leases end on two cores before any fault is injected.
${GO:-go} test -vet=off -count 1 -timeout 30m -parallel 3 -tags exhaustive ./test/features "$@"
