#!/usr/bin/env bash
# Usage: compare.sh NODES ACK [ARGUMENT...]
#
# Starts Apache RocketMQ, NATS JetStream and Kafka with NODES (1 or 3) replicas and the durability ACK (fdatasync or
# page-cache), and runs `contrail-bench table` against them with the other arguments. PEERS selects some of them, as in
# PEERS="nats kafka". The first run downloads them into the cache directory. It needs Java 25, Maven and Linux.
set -euo pipefail
cd "$(dirname "$0")/../../.."
case "${1:-} ${2:-}" in
  [13]' fdatasync' | [13]' page-cache') ;;
  *) sed -n '2,6s/^# \?//p' "$0" >&2; exit 2 ;;
esac
read -ra peers <<< "${PEERS:-rocketmq nats kafka}"
declare -A home
for peer in "${peers[@]}"; do
  home[$peer]=$(cmd/contrail-bench/peers/fetch.sh "$peer")
done

# Download first, and then continue in a network namespace, because the servers listen on fixed ports.
if [ -z "${COMPARE_FETCHED:-}" ]; then
  bin/contrail engine fetch >&2
  COMPARE_FETCHED=1 exec test/scripts/ownnet.sh cmd/contrail-bench/peers/compare.sh "$@"
fi

# Without root there is no namespace. The benchmark must not create topics on a server that was already running.
for port in 9876 10911 10921 10931 8081 {422,909}{1,2,3}; do
  if (: < "/dev/tcp/127.0.0.1/$port") 2> /dev/null; then
    echo "port $port is in use: stop that server, or run this script as root to use a network namespace" >&2
    exit 1
  fi
done

nodes=$1 ack=$2
shift 2
dir=$(mktemp -d "$PWD/bench-XXXXXX")
trap '{ jobs -p | xargs -r kill -9; wait; } 2> /dev/null; rm -rf "$dir"' EXIT
flags=()

# start FLAG NAME COMMAND... runs a server in the background. Its CPU time counts for the peer that FLAG names.
start() {
  flags+=("--$1-pid")
  "${@:3}" > "$dir/$2.log" 2>&1 < /dev/null &
  flags+=("$!")
}

# await NAME PORT waits until a server accepts connections.
await() {
  for _ in $(seq 600); do
    (: < "/dev/tcp/127.0.0.1/$2") 2> /dev/null && return
    sleep 0.3
  done
  { echo "$1 does not listen on port $2. It wrote:"; tail -20 "$dir/$1.log"; } >&2
  exit 1
}

# Followers of RocketMQ confirm data before they sync it, so it does less than the others with three nodes and fdatasync.
start_rocketmq() {
  local java=(java -cp "${home[rocketmq]}/*" -Duser.home="$dir" -Drocketmq.home.dir="$dir" -XX:MaxDirectMemorySize=2g)
  local flush=ASYNC_FLUSH role=ASYNC_MASTER package i
  for package in java.lang java.nio sun.nio.ch jdk.internal.misc jdk.internal.ref; do
    java+=("--add-opens=java.base/$package=ALL-UNNAMED")
  done
  [ "$ack" = page-cache ] || flush=SYNC_FLUSH
  [ "$nodes" = 1 ] || role=SYNC_MASTER
  start rocketmq namesrv "${java[@]}" -Xmx256m org.apache.rocketmq.namesrv.NamesrvStartup
  await namesrv 9876
  for ((i = 0; i < nodes; i++)); do
    printf '%s\n' brokerName=broker-a "brokerId=$i" "brokerRole=$role" "flushDiskType=$flush" "totalReplicas=$nodes" \
      "inSyncReplicas=$((nodes / 2 + 1))" brokerIP1=127.0.0.1 brokerIP2=127.0.0.1 namesrvAddr=127.0.0.1:9876 \
      "listenPort=$((10911 + 10 * i))" "haListenPort=$((10912 + 10 * i))" "storePathRootDir=$dir/broker$i" \
      diskMaxUsedSpaceRatio=95 > "$dir/broker$i.conf"
    start rocketmq "broker$i" "${java[@]}" -Xms2g -Xmx2g org.apache.rocketmq.broker.BrokerStartup -c "$dir/broker$i.conf"
    role=SLAVE
  done
  for ((i = 0; i < nodes; i++)); do await "broker$i" $((10911 + 10 * i)); done
  for _ in $(seq 120); do # the proxy exits unless the broker has registered
    grep -q 'boot success' "$dir/broker0.log" && break
    sleep 1
  done
  echo '{"rocketMQClusterName": "DefaultCluster", "namesrvAddr": "127.0.0.1:9876"}' > "$dir/proxy.json"
  start rocketmq-proxy proxy "${java[@]}" -Xms1g -Xmx1g org.apache.rocketmq.proxy.ProxyStartup -pc "$dir/proxy.json" -pm cluster
  await proxy 8081
  flags+=(--rocketmq 127.0.0.1:10911 --rocketmq-proxy 127.0.0.1:8081)
}

start_nats() {
  local sync='' i
  [ "$ack" = page-cache ] || sync='sync_interval: always'
  for ((i = 1; i <= nodes; i++)); do
    echo "server_name: nats$i, listen: \"127.0.0.1:422$i\", jetstream {store_dir: \"$dir/nats$i\", $sync}" > "$dir/nats$i.conf"
    [ "$nodes" = 1 ] || echo "cluster {name: bench, listen: \"127.0.0.1:622$i\"," \
      'routes: ["nats://127.0.0.1:6221", "nats://127.0.0.1:6222", "nats://127.0.0.1:6223"]}' >> "$dir/nats$i.conf"
    start nats "nats$i" "${home[nats]}/nats-server" -c "$dir/nats$i.conf"
    await "nats$i" "422$i"
    flags+=(--nats "127.0.0.1:422$i")
  done
}

# The benchmark sets the durability of Kafka for each topic.
start_kafka() {
  local java=(java -cp "${home[kafka]}/*") voters='' i
  for ((i = 1; i <= nodes; i++)); do voters+=",$i@127.0.0.1:919$i"; done
  for ((i = 1; i <= nodes; i++)); do
    printf '%s\n' "node.id=$i" process.roles=broker,controller "controller.quorum.voters=${voters:1}" \
      "listeners=PLAINTEXT://127.0.0.1:909$i,CONTROLLER://127.0.0.1:919$i" controller.listener.names=CONTROLLER \
      "offsets.topic.replication.factor=$nodes" "log.dirs=$dir/kafka$i" > "$dir/kafka$i.conf"
    "${java[@]}" kafka.tools.StorageTool format -t Y29udHJhaWwtYmVuY2gtMQ -c "$dir/kafka$i.conf" > "$dir/kafka$i.log" 2>&1 ||
      { cat "$dir/kafka$i.log" >&2; exit 1; }
    start kafka "kafka$i" "${java[@]}" -Xms1g -Xmx1g -XX:+UseG1GC -XX:MaxGCPauseMillis=20 kafka.Kafka "$dir/kafka$i.conf"
    flags+=(--kafka "127.0.0.1:909$i")
  done
  for ((i = 1; i <= nodes; i++)); do await "kafka$i" "909$i"; done
}

for peer in "${peers[@]}"; do
  echo "starting ${home[$peer]##*/}" >&2
  "start_$peer"
done
bin/contrail-bench table --nodes "$nodes" --ack "$ack" "${flags[@]}" "$@"
