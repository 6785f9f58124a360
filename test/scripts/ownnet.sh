#!/usr/bin/env bash
# Runs a command with a network of its own, of which it has nothing but localhost. Chromium drops its requests when an interface of the machine
# comes or goes (ERR_NETWORK_CHANGED), and the tests of faults that run beside make many. Who may not make a network goes without.
set -euo pipefail
if unshare -n ip link set lo up 2>/dev/null; then
  exec unshare -n sh -c 'ip link set lo up && exec "$@"' sh "$@"
fi
exec "$@"
