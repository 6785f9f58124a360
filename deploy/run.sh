#!/usr/bin/env bash
# Everything on this machine, for a first look: `make run`. Ctrl-C ends it; data stays under run/.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p run
exec 9> run/run.lock # before the log is moved: it may be that of a running broker
flock -n 9 || { echo "make run is running in this folder already: Ctrl-C ends it there. Its log is run/contrail.log." >&2; exit 1; }
[ ! -s run/contrail.log ] || mv run/contrail.log run/contrail.log.1 # what the last run said is kept: it may have ended badly
: > run/contrail.log
serve() { # who kills the broker to see what happens sees it come back; one that cannot run says so with 1 to 127, at once
  server=
  trap '' INT # Ctrl-C reaches all: who waits for the broker must not end before it
  trap 'kill $server 2>/dev/null || true; wait; exit 0' TERM
  while true; do
    local started=$SECONDS code=0
    bin/contrail serve --dir run/data >> run/contrail.log 2>&1 9>&- & server=$!
    wait $server || code=$?
    [ $code -eq 0 ] || [ $code -gt 128 ] || [ $((SECONDS - started)) -ge 5 ] || exit $code
    sleep 0.5 # Ctrl-C may end the broker before this is told to end
    echo "the broker ended; it is started again" >&2
  done
}
serve & broker=$!
demo=
stop() { trap - EXIT INT TERM; [ -z "$demo" ] || kill "$demo" 2>/dev/null || true; kill "$broker" 2>/dev/null || true; wait; echo "stopped; data is kept in run/data, the log is run/contrail.log"; exit "${1:-0}"; }
trap 'stop $?' EXIT
trap stop INT TERM
for _ in $(seq 300); do
  grep -q 'msg="console listens"' run/contrail.log && break
  kill -0 $broker 2>/dev/null || { trap - EXIT; cat run/contrail.log >&2; exit 1; }
  sleep 0.1
done
page=$(grep -o 'page=http://[^ ]*' run/contrail.log | tail -1 | cut -d= -f2)
ns=$(curl -fsS --retry 20 --retry-delay 1 --retry-connrefused "${page}api/v1/node" | grep -o '"nameServer":"[^"]*"' | cut -d'"' -f4)
addr=$(grep -o 'clientsDial=[^ ]*:10911' run/contrail.log | tail -1 | cut -d= -f2)
create() { # again while the broker is started again
  for _ in $(seq 20); do bin/contrail "$1" create --broker "$addr" "${@:2}" >> run/demo.log 2>&1 && return; sleep 0.5; done
  tail -1 run/demo.log >&2
  return 1
}
for t in returns:fifo vouchers:delay gifts:transaction; do # gRPC clients want to be told what a topic takes
  create topic "${t%%:*}" --type "${t##*:}"
done
create group refunds --ordered --max-retries 2 --backoff 2s,5s
bin/contrail-demo -name-server "$ns" >> run/demo.log 2>&1 9>&- & demo=$!
cat <<TXT

  Contrail is running.

    page          $page
    name server   $ns      (point your own RocketMQ clients here)
    gRPC          127.0.0.1:8081      (RocketMQ 5 clients)
    log           run/contrail.log

  What to look at
    Overview      rates, who is behind (shipping is slow on purpose), the topic that nobody reads
    Messages      search topic orders, open any message: its life from send to acknowledgement
    Scheduled     reminders that wait; some are cancelled when the customer pays
    Dead letters  invoices that can never be written; open one: its attempts, and how to resend it
    Groups        loyalty comes and goes; its queues and members follow

  Other machines reach the name server and the broker, too, and access control is off (docs/access.md).
  The first start fetches the trail engine's library (167 MB); until it is there the page says so and nothing is lost.
  Ctrl-C ends it.

TXT
wait -n $broker $demo || true
trap - EXIT INT TERM
echo "ended by itself; see run/contrail.log and run/demo.log" >&2
kill $broker $demo 2>/dev/null || true
wait
exit 1
