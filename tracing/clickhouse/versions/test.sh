#!/usr/bin/env bash
# Runs this package's tests against other versions of ClickHouse: test.sh 24.8 25.8, or test.sh all. They come as chDB, the library that the
# embedded engine is, from PyPI, and are kept beside it.
set -euo pipefail
cd "$(dirname "$0")"
declare -A package=([24.8]=chdb==3.1.2 [25.5]=chdb==3.4.1 [25.8]=chdb==3.7.2 [26.1]=chdb-core==26.1.0 [26.3]=chdb-core==26.3.0 [26.11]=chdb-core==26.11.1)
cache=${CONTRAIL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/contrail}
versions=("$@")
[ "$*" = all ] && versions=(24.8 25.5 25.8 26.1 26.3 26.11)
failed=()
data=$(mktemp -d)
trap 'rm -rf "$data"' EXIT
for version in "${versions[@]}"; do
  [ -n "${package[$version]:-}" ] || { echo "ClickHouse $version: possible are ${!package[*]}" >&2; exit 1; }
  python=$cache/clickhouse-$version/bin/python
  if [ ! -e "$cache/clickhouse-$version/complete" ]; then
    python3 -m venv --clear "$cache/clickhouse-$version"
    "$python" -m pip install --quiet --disable-pip-version-check --no-deps --only-binary :all: "${package[$version]}"
    touch "$cache/clickhouse-$version/complete"
  fi
  coproc server { exec "$python" server.py "$data/$version"; }
  if ! read -r address <&"${server[0]}"; then
    echo "ClickHouse $version does not start" >&2
    exit 1
  fi
  echo "ClickHouse $version"
  # The server runs one statement at a time. Tests that only apply to the embedded engine skip themselves.
  CONTRAIL_TEST_CLICKHOUSE=$address go test -short -tags integration -parallel 1 -count 1 -timeout 10m -p 1 .. \
    ../../../cmd/contrail/internal/reconciletest || failed+=("$version")
  input=${server[1]}
  exec {input}>&- # the server exits when its standard input is closed
  wait
done
[ ${#failed[@]} = 0 ] || { echo "failed on ClickHouse ${failed[*]}" >&2; exit 1; }
