#!/usr/bin/env bash
# Usage: fetch.sh PEER
#
# Prints the directory of rocketmq, nats or kafka in the cache, and first downloads that server if it is not there.
set -euo pipefail
cd "$(dirname "$0")/../../.."
case ${1:-} in
  rocketmq) version=5.5.0 ;;
  nats) version=2.15.3 ;;
  kafka) version=4.4.0 ;;
  *) echo "unknown peer ${1:-}: must be rocketmq, nats or kafka" >&2; exit 2 ;;
esac
to=${CONTRAIL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/contrail}/peers/$1-$version
if [ ! -e "$to/complete" ]; then
  if [ "$1" = nats ]; then
    GOBIN=$to go install "github.com/nats-io/nats-server/v2@v$version"
  else
    mvn -q -B -f cmd/contrail-bench/peers/pom.xml -P "$1" -Dserver.version=$version dependency:copy-dependencies \
      -DincludeScope=runtime -DoutputDirectory="$to" >&2
  fi
  touch "$to/complete"
fi
echo "$to"
