#!/usr/bin/env bash
# Runs the fault matrix against three real nodes, one row at a time, and writes the table to chaos-report.md.
# With ROWS=7,9 it runs only those rows and only prints the table. SECONDS_PER_ROW (20) is how long each fault lasts.
set -euo pipefail
cd "$(dirname "$0")/../.."
rows=${ROWS:-all}
table=$(mktemp)
trap 'rm -f "$table"' EXIT

export CONTRAIL_BINARY=${CONTRAIL_BINARY:-$PWD/bin/contrail} CHAOS_OUT=$table CHAOS_ROWS=$rows CHAOS_SECONDS=${SECONDS_PER_ROW:-20}
status=0
go test -count=1 -timeout 3h -tags exhaustive -v ./test/chaos > "$table.log" 2>&1 || status=$?
grep -E 'chaos_test.go|^ *--- ' "$table.log" || true
cat "$table"
[ "$status" = 0 ] && rm -f "$table.log" || echo "full output: $table.log"

if [ "$rows" = all ]; then
  cat "$table" > chaos-report.md
  echo "report: chaos-report.md"
fi
exit $status
