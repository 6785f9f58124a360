#!/usr/bin/env bash
# beside.sh QUIET LOUD: runs two shell commands at a time. QUIET gets only the processor time that LOUD leaves, because LOUD's results depend on the
# clock; what it says follows LOUD's words. Fails when one of them does.
set -uo pipefail
said=$(mktemp)
idle=""
chrt -i 0 true 2>/dev/null && idle="chrt -i 0"
# A process group, and not setsid: Linux shares processors equally between its autogroups, whatever the priorities in them.
set -m
$idle bash -c "$1" < /dev/null > "$said" 2>&1 & quiet=$!
set +m
trap 'kill -- -$quiet 2>/dev/null; rm -f "$said"' EXIT # with all that it started
bash -c "$2"
loud=$?
[ $loud = 0 ] || exit $loud
wait $quiet
status=$?
cat "$said"
exit $status
