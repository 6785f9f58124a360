#!/usr/bin/env bash
# Runs the nodes of deploy/compose/cluster.yaml and cluster-external.yaml as containers would:
# each in a network namespace with the name of its service, with the command,
# environment and files of the Compose file and of the image, and with its health check. Then a message goes through them. No image is built.
# `make containers` calls it with COMPOSE; it needs root.
set -euo pipefail
cd "$(dirname "$0")/../.."
program=$PWD/bin/contrail
work=$(mktemp -d)
nodes=(node1 node2 node3)
hub=contrail-hub-$$
mine=(/etc/contrail /var/lib/contrail) # mounted over in the nodes' own view; made here if they are not there
made=()
end() {
  local n
  for n in "${nodes[@]}"; do
    ip netns pids "$n-$$" 2> /dev/null | xargs -r kill -9 2> /dev/null || true
    ip netns del "$n-$$" 2> /dev/null || true
    rm -rf "/etc/netns/$n-$$"
  done
  ip netns pids "$hub" 2> /dev/null | xargs -r kill -9 2> /dev/null || true
  rm -rf "/etc/netns/$hub"
  ip netns del "$hub" 2> /dev/null || true
  for n in "${made[@]}"; do rmdir "$n" 2> /dev/null || true; done
  rm -rf "$work"
}
trap end EXIT
for dir in "${mine[@]}"; do [ -d "$dir" ] || { mkdir -p "$dir" && made+=("$dir"); }; done

export CONTRAIL_KEY=only-for-this-check-0123456789abcdef PUBLIC_HOST=10.77.0.10 SUBNET=10.77.0
export CONTRAIL_ACCESS_KEY=admin CONTRAIL_SECRET_KEY=also-only-for-this-check
echo "$CONTRAIL_SECRET_KEY" > "$work/admin"
"${COMPOSE:-docker-compose}" -f deploy/compose/cluster.yaml -f deploy/compose/cluster-external.yaml config --format json |
  sed "s|/run/secrets|$work|" > "$work/compose.json"
ask() { python3 -c "import json, sys; c = json.load(open('$work/compose.json')); print($1)"; }
ask 'c["configs"]["node"]["content"]' > "$work/node.yaml"
check=$(python3 -c "import re; print(re.search(r'test: \[CMD, bash, -c, \"(.*)\"\]', open('deploy/compose/one.yaml').read()).group(1).replace('\\\\\\\\', '\\\\'))")

ip netns add "$hub"
ip -n "$hub" link add bridge type bridge
ip -n "$hub" link set bridge up
for i in 1 2 3; do
  n=node$i ns=node$i-$$
  ip netns add "$ns"
  ip -n "$ns" link set lo up
  ip -n "$hub" link add "to$i" type veth peer name eth0 netns "$ns"
  ip -n "$hub" link set "to$i" master bridge up
  ip -n "$ns" addr add "10.77.0.$i/24" dev eth0
  ip -n "$ns" link set eth0 up
  mkdir -p "/etc/netns/$ns" "$work/$n/etc" "$work/$n/data"
  printf '127.0.0.1 localhost\n10.77.0.1 node1\n10.77.0.2 node2\n10.77.0.3 node3\n' > "/etc/netns/$ns/hosts"
  cp "$work/node.yaml" "$work/$n/etc/"
  mapfile -t args < <(ask "'\n'.join(c['services']['$n']['command'])")
  mapfile -t variables < <(ask "'\n'.join(map('='.join, c['services']['$n']['environment'].items()))")
  ip netns exec "$ns" unshare -m sh -c 'mount --bind "$1/etc" /etc/contrail && mount --bind "$1/data" /var/lib/contrail && shift && exec "$@"' \
    sh "$work/$n" env -i "${variables[@]}" PATH="$PATH" HOME=/var/lib/contrail CONTRAIL_CACHE="${CONTRAIL_CACHE:-$HOME/.cache/contrail}" "$program" serve "${args[@]}" > "$work/$n.log" 2>&1 &
  disown
done
for i in 1 2 3; do
  for try in $(seq 300); do
    ip netns exec "node$i-$$" bash -c "$check" 2> /dev/null && break
    [ "$try" -lt 300 ] || { tail -20 "$work/node$i.log" >&2; echo "node$i is not healthy" >&2; exit 1; }
    sleep 0.2
  done
done
client() { ip netns exec "node3-$$" "$program" "$@" --broker node1:10911; }
client topic create orders > /dev/null
client produce orders hello --key order-1 > /dev/null
[ "$(client consume orders --from earliest --format '%b')" = hello ]
for n in "${nodes[@]}"; do # as the Compose file's Prometheus does
  ip netns exec "node3-$$" curl -fsS --noproxy '*' -o /dev/null -u "admin:$CONTRAIL_SECRET_KEY" "http://$n:8080/metrics"
done
ip -n "$hub" addr add "$PUBLIC_HOST/24" dev bridge
ip -n "$hub" link set lo up
cp -r "/etc/netns/node1-$$" "/etc/netns/$hub"
ask 'c["configs"]["haproxy"]["content"]' > "$work/haproxy.cfg"
ip netns exec "$hub" haproxy -D -f "$work/haproxy.cfg"
ip netns exec "node3-$$" python3 - "$PUBLIC_HOST" <<'PY'
import json, socket, struct, sys
host = sys.argv[1]
for port, want in (9877, [9877] * 3), (9880, [9878, 9879, 9880]):
    header = json.dumps({"code": 105, "language": "JAVA", "version": 513, "opaque": 1, "extFields": {"topic": "orders"}}).encode()
    with socket.create_connection((host, port), 10) as s, s.makefile("rb") as response:
        s.sendall(struct.pack(">II", len(header) + 4, len(header)) + header)
        size, skip = struct.unpack(">II", response.read(8))
        route = json.loads(response.read(size - 4)[skip:])
    assert [b["brokerAddrs"]["0"] for b in route["brokerDatas"]] == [f"{host}:{p}" for p in want], route
PY
echo "three nodes run as deploy/compose/cluster.yaml says, and are healthy"
