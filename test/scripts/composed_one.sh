#!/usr/bin/env bash
# Runs the node of deploy/compose/one.yaml in a network namespace, and sends messages from another container's namespace and from
# the host's. As with Docker Desktop, the host reaches only the published ports. No image is built.
# `make containers` calls it with COMPOSE; it needs root.
set -euo pipefail
cd "$(dirname "$0")/../.."
program=${PROGRAM:-$PWD/bin/contrail}
work=$(mktemp -d)
node=contrail-node-$$ sibling=contrail-sibling-$$ host=contrail-host-$$
end() {
  local ns
  for ns in "$node" "$sibling" "$host"; do
    ip netns pids "$ns" 2> /dev/null | xargs -r kill -9 2> /dev/null || true
    ip netns del "$ns" 2> /dev/null || true
  done
  rm -rf "$work" "/etc/netns/$sibling"
}
trap end EXIT
for ns in "$node" "$sibling" "$host"; do
  ip netns add "$ns"
  ip -n "$ns" link set lo up
done
ip -n "$node" link add eth0 type veth peer name eth0 netns "$sibling"
ip -n "$node" addr add 10.77.0.2/24 dev eth0
ip -n "$sibling" addr add 10.77.0.3/24 dev eth0
ip -n "$node" link set eth0 up
ip -n "$sibling" link set eth0 up
mkdir -p "/etc/netns/$sibling"
printf '127.0.0.1 localhost\n10.77.0.2 contrail\n' > "/etc/netns/$sibling/hosts"

# Each published port is forwarded from the host, through a Unix socket, to the container's network interface.
"${COMPOSE:-docker-compose}" -f deploy/compose/one.yaml config --format json > "$work/compose.json"
python3 - "$work" <<'PY'
import json, sys
work = sys.argv[1]
c = json.load(open(work + "/compose.json"))
open(work + "/node.yaml", "w").write(c["configs"]["node"]["content"])
outer = inner = "global\n maxconn 100\ndefaults\n mode tcp\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"
for p in c["services"]["contrail"]["ports"]:
    port = p["published"]
    outer += f"listen p{port}\n bind {p['host_ip']}:{port}\n server s unix@{work}/{port}\n"
    inner += f"listen p{port}\n bind unix@{work}/{port}\n server s 10.77.0.2:{p['target']}\n"
open(work + "/outer.cfg", "w").write(outer)
open(work + "/inner.cfg", "w").write(inner)
PY
ip netns exec "$sibling" haproxy -D -f "$work/inner.cfg"
ip netns exec "$host" haproxy -D -f "$work/outer.cfg"
CONTRAIL_DIR=$work/data CONTRAIL_TRAIL_ENGINE=off ip netns exec "$node" "$program" serve --config "$work/node.yaml" > "$work/node.log" 2>&1 &
disown
for try in $(seq 300); do
  grep -q 'ready: ' "$work/node.log" && break
  [ "$try" -lt 300 ] || { tail -20 "$work/node.log" >&2; echo "the node is not ready" >&2; exit 1; }
  sleep 0.2
done

# send_from NAMESPACE NAME sends and reads a message at the addresses that the Compose file's comment gives.
send_from() {
  local client=(ip netns exec "$1" "$program")
  "${client[@]}" topic create "from-$2" --server "http://$2:8080" > /dev/null
  "${client[@]}" produce "from-$2" hello --name-server "$2:9876" > /dev/null
  [ "$("${client[@]}" consume "from-$2" --from earliest --format '%b' --name-server "$2:9876")" = hello ]
}
if ip netns exec "$sibling" "$program" topic create anonymous --broker contrail:10911 > /dev/null 2>&1; then
  echo "another container has created a topic without credentials" >&2
  exit 1
fi
CONTRAIL_SECRET_KEY=$(cat "$work/data/admin.secret")
export CONTRAIL_ACCESS_KEY=admin CONTRAIL_SECRET_KEY
send_from "$sibling" contrail
send_from "$host" localhost
echo "the node of deploy/compose/one.yaml serves the host and another container"
