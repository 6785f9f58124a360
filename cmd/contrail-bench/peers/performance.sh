#!/usr/bin/env bash
# `make performance`: measures every figure of docs/performance.md, and prints them as Markdown.
# A part that fails is reported, and the others still run. PARTS selects some of them, as in PARTS="company dev".
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit 1
peers=cmd/contrail-bench/peers
rocketmq=$($peers/fetch.sh rocketmq) || exit 1
bin/contrail engine fetch > /dev/null || exit 1
short=(--warm 5s --duration 10s)

company() {
  test/scripts/ownnet.sh bin/contrail-bench company --rocketmq "$rocketmq" --runs 3 --duration 1m --narrow=false
}

# The same company with five times the traffic shows what a further message costs.
busier() {
  bin/contrail-bench company --demo '' --rate 1500 --runs 3 --warm 30s --duration 40s --tries 0 --narrow=false
}

synced() { $peers/compare.sh 1 fdatasync "${short[@]}" remoting; }

cached() {
  PEERS=nats $peers/compare.sh 1 page-cache "${short[@]}" remoting single &&
    PEERS=kafka $peers/compare.sh 1 page-cache "${short[@]}" remoting batch
}

replicated() { PEERS=nats $peers/compare.sh 3 fdatasync "${short[@]}" remoting single; }

grpc() { bin/contrail-bench table "${short[@]}" grpc single; }

questions() { bin/contrail-bench questions --millions 20; }

dev() {
  local example=(-q -f docs/examples/spring-boot test)
  bin/contrail dev --fast -- mvn "${example[@]}" > /dev/null 2>&1 && # downloads the example's dependencies
    bin/contrail-bench dev -- mvn -o "${example[@]}"
}

echo "# $(bin/contrail --version)"
echo
echo "$(nproc) cores of$(grep -m1 'model name' /proc/cpuinfo | cut -d: -f2), and $(free -g | awk '/^Mem/ { print $2 }') GiB."
status=0
for part in ${PARTS:-company busier synced cached replicated grpc questions dev}; do
  printf '\n## %s\n\n' "$part"
  case $part in
    company | busier | synced | cached | replicated | grpc | questions | dev) "$part" ;;
    *) echo "unknown part $part: must be company, busier, synced, cached, replicated, grpc, questions or dev" >&2 && false ;;
  esac || { echo "This part failed."; status=1; }
  echo "$part ended after $((SECONDS / 60)) minutes" >&2
done
exit $status
