#!/usr/bin/env bash
# `make run` starts a single node and the demo workload on this machine. Ctrl-C stops both. The data remains in run/.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=$PWD/bin
cd "${RUN_IN:-.}" # tests keep their run/ elsewhere
mkdir -p run
exec 9> run/run.lock # lock before rotating the log, which may belong to a running broker
flock -n 9 || { echo "make run is already running in this directory; stop it with Ctrl-C in its terminal. Its log is run/contrail.log." >&2; exit 1; }
[ ! -s run/contrail.log ] || mv run/contrail.log run/contrail.log.1 # keep the previous log, in case that run failed
: > run/contrail.log
otlp=127.0.0.1:4318
if (: < /dev/tcp/127.0.0.1/4318) 2> /dev/null; then otlp=127.0.0.1:14318; fi # a collector already has OTLP's usual port
# The demo has no access control, so it stays on loopback. Saying so lets it start on the data of releases whose demo did not.
export CONTRAIL_NAME_SERVER_LISTEN=${CONTRAIL_NAME_SERVER_LISTEN:-127.0.0.1:9876}
export CONTRAIL_REMOTING_LISTEN=${CONTRAIL_REMOTING_LISTEN:-127.0.0.1:10911} CONTRAIL_GRPC_LISTEN=${CONTRAIL_GRPC_LISTEN:-127.0.0.1:8081}
# serve runs the broker and restarts it when it exits, so that users can kill it and watch it recover. An exit code from 1 to 127
# within five seconds means that the broker cannot start, so serve gives up.
serve() {
  server=
  trap '' INT # Ctrl-C signals the whole process group, but this loop must outlive the broker
  # A second TERM can interrupt the wait while the broker is still writing, so the wait is repeated.
  trap 'kill $server 2>/dev/null || true; until wait; do :; done; exit 0' TERM
  while true; do
    local started=$SECONDS code=0
    "$bin/contrail" serve --dir run/data --otlp "$otlp" >> run/contrail.log 2>&1 9>&- & server=$!
    wait $server || code=$?
    [ $code -eq 0 ] || [ $code -gt 128 ] || [ $((SECONDS - started)) -ge 5 ] || exit $code
    sleep 0.5 # after Ctrl-C, the broker may exit before this loop receives TERM
    echo "the broker exited; restarting it" >&2
  done
}
serve & broker=$!
demo=
stop() { trap - EXIT INT TERM; [ -z "$demo" ] || kill "$demo" 2>/dev/null || true; kill "$broker" 2>/dev/null || true; wait; echo "stopped; the data remains in run/data, and the log is run/contrail.log"; exit "${1:-0}"; }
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
create() { # retries, in case the broker is restarting
  for _ in $(seq 20); do "$bin/contrail" "$1" create --broker "$addr" "${@:2}" >> run/demo.log 2>&1 && return; sleep 0.5; done
  tail -1 run/demo.log >&2
  return 1
}
for t in returns:fifo vouchers:delay gifts:transaction; do # gRPC clients need each topic's message type to be set
  create topic "${t%%:*}" --type "${t##*:}"
done
create group refunds --ordered --max-retries 2 --backoff 2s,5s
# One process runs all the gRPC services, and nothing that it sends names it.
echo 'applications: [{name: aftersales, groups: [gifts, mailing, partners, refunds]}]' | "$bin/contrail" apply -f - --server "$page" >> run/demo.log 2>&1 || true
"$bin/contrail-demo" -name-server "$ns" -otlp "$otlp" >> run/demo.log 2>&1 9>&- & demo=$!
cat <<TXT

  Contrail is running.

    console       $page
    name server   $ns      (point your own RocketMQ clients here)
    gRPC          127.0.0.1:8081      (RocketMQ 5 clients)
    OTLP          http://$otlp      (traces and logs of your consumers)
    log           run/contrail.log

  What to look at
    Overview      incidents and their evidence (shipping is slow on purpose); message rates are under Traffic
    Applications  the shop's services, inferred from their clients, and the map between them
    Messages      search the topic orders, and open a message to follow it from send to acknowledgment
    Scheduled     pending reminders; some are canceled when the customer pays
    Dead letters  invoices that always fail, grouped by the error that their handler reported; resend one group
    Groups        the consumers of loyalty join and leave; watch its queues being reassigned

  What to fix
    Something in the shop goes wrong without any error. Within three minutes, the overview says what.
    run/demo.log says when you have repaired it.

  The demo has no access control, so by default only this machine can connect (see docs/networks.md).
  The first start downloads the trail engine's library (167 MB). The console shows the progress, and nothing is lost in the meantime.
  Press Ctrl-C to stop.

TXT
wait -n $broker $demo || true
trap - EXIT INT TERM
echo "the broker or the demo exited unexpectedly; see run/contrail.log and run/demo.log" >&2
kill $broker $demo 2>/dev/null || true
wait
exit 1
