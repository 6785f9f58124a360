#!/usr/bin/env bash
# `make containers`: renders the Helm chart in the ways that people use it, compares all objects with Kubernetes' schemas, reads the Compose
# files, and lets the program check the nodes' configuration. It also installs, upgrades and rolls back the chart on a Kubernetes API server.
# The schemas come from the package kubernetes-validate.
set -euo pipefail
cd "$(dirname "$0")/../.."
helm=${HELM:-helm} compose=${COMPOSE:-docker-compose}
export COMPOSE=$compose
test/scripts/deps.sh need root helm kube-apiserver kubectl etcd docker-compose python3 openssl ip haproxy
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work/python" && "$work/python/bin/pip" install -q kubernetes-validate==1.37.0
"$helm" lint --strict deploy/helm/contrail --set existingSecret=keys > "$work/lint" || { cat "$work/lint"; exit 1; }
n=0
while read -r set; do
  n=$((n + 1))
  # shellcheck disable=SC2086
  "$helm" template mq deploy/helm/contrail --namespace shop --set existingSecret=keys $set > "$work/$n.yaml"
  "$work/python/bin/python" - "$work/$n.yaml" "$work/node.yaml" <<'PY'
import sys, yaml, kubernetes_validate
kinds, ports = [], set()
for o in yaml.safe_load_all(open(sys.argv[1])):
    if not o:
        continue
    kinds.append(o["kind"])
    if o["apiVersion"] != "monitoring.coreos.com/v1": # the operator's own
        kubernetes_validate.validate(o, "1.32", strict=True)
    if "node.yaml" in o.get("stringData", {}):
        open(sys.argv[2], "w").write(o["stringData"]["node.yaml"])
        external = yaml.safe_load(o["stringData"]["node.yaml"]).get("external")
    if o["metadata"]["name"] == "mq-external":
        ports = {(f":{p['targetPort']}", f"mq.example.com:{p.get('nodePort', p['port'])}") for p in o["spec"]["ports"]}
assert "StatefulSet" in kinds and kinds.count("Service") == (4 if external else 3), kinds
if external:
    assert ports == {(p["listen"], p["advertise"]) for p in [external, *external.get("brokers", {}).values()]}, (ports, external)
print(" ".join(kinds))
PY
  sed -i "s|/etc/contrail|$work|; s|/var/lib/contrail|$work/data|" "$work/node.yaml"
  mkdir -p "$work/keys" "$work/tls" && head -c 32 /dev/urandom | base64 > "$work/keys/cluster.key" && cp "$work/keys/cluster.key" "$work/keys/admin.secret"
  [ -s "$work/tls/tls.crt" ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mq -keyout "$work/tls/tls.key" -out "$work/tls/tls.crt" 2> /dev/null
  bin/contrail config check "$work/node.yaml" > "$work/said" || { cat "$work/said"; exit 1; }
done <<'SETS'

--set nodes=1 --set spread=preferred
--set zoneSpread=required,runAsUser=auto,podAnnotations.scrape=true,restore.from=s3://backups/mq,update.keepMajoritySeconds=0
--set nodeIds={1,4,3} --set retiredIds={2} --set founders={1,2,3} --set trail.engine=false
--set nodes=5 --set tlsSecret=t --set serviceMonitor.enabled=true,prometheusRule.enabled=true --set access.mode=enforce --set config.log.keepFor=7d --set storage.className=fast
--set access.mode=enforce,external.enabled=true,external.host=mq.example.com,external.trafficPolicy=Local,external.tls=enforcing,external.applicationsOnly=true
--set access.mode=enforce,external.enabled=true,external.host=mq.example.com,external.type=NodePort --set external.brokerPorts={broker-a,broker-b,broker-c} --set external.trustedProxies={192.0.2.0/24}
SETS
if "$helm" template mq deploy/helm/contrail --set existingSecret=keys --set nodes=2 > /dev/null 2>&1; then
  echo "a chart with two nodes is rendered: they survive less than one" >&2
  exit 1
fi
HELM=$helm test/scripts/ownnet.sh "$work/python/bin/python" test/scripts/chart_test.py
if "$helm" template mq deploy/helm/contrail --set existingSecret=keys,access.mode=observe,external.enabled=true,external.host=mq.example.com > /dev/null 2>&1; then
  echo "a chart with external access is rendered without access control" >&2
  exit 1
fi
export CONTRAIL_KEY=only-for-this-check-0123456789abcdef PUBLIC_HOST=mq.example.com
for file in one one-external cluster cluster-external; do
  files=(-f "deploy/compose/${file%-external}.yaml")
  [[ $file != *-external ]] || files+=(-f "deploy/compose/$file.yaml")
  "$compose" "${files[@]}" config --format json | sed "s|/var/lib/contrail|$work/data|; s|/run/secrets/admin|$work/keys/admin.secret|" > "$work/compose.json"
  python3 - "$work" "$file" > "$work/said" <<'PY' || { cat "$work/said"; exit 1; }
import json, re, subprocess, sys
c, node = json.load(open(sys.argv[1] + "/compose.json")), sys.argv[1] + "/node.yaml"
with open(node, "w") as f:
    f.write(c["configs"]["node"]["content"])
for s in c["services"].values():
    for p in s.get("ports", []): # only the external listener, which has access control, is open to other machines
        assert p.get("host_ip") == "127.0.0.1" or (sys.argv[2].endswith("-external") and 9877 <= p["target"] <= 9880), p
    assert s["image"] == "contrail" or re.search(r":v?\d+\.\d+\.\d+$", s["image"]), s["image"]
    if s["image"] == "contrail":
        said = subprocess.check_output(["bin/contrail", "config", "check", node], env=s.get("environment", {}), text=True)
        assert "rejects unknown users" in said, said
if "prometheus" in c["configs"]: # links lead to the port on which each node's console is published
    links = dict(re.findall(r'"(node\d):8080".*contrail_console: "(.*)"', c["configs"]["prometheus"]["content"]))
    assert links == {n: "http://localhost:" + s["ports"][0]["published"] for n, s in c["services"].items() if s["image"] == "contrail"}, links
PY
done
test/scripts/composed.sh
test/scripts/composed_one.sh
echo "chart and Compose files are good"
