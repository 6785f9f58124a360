"""Renders the Helm chart as an upgrade of an installed release, which a mock of the Kubernetes API provides."""

import base64
import http.server
import json
import os
import subprocess
import tempfile
import threading
import unittest

import yaml

KINDS = {"v1": ["Secret", "Service"], "apps/v1": ["StatefulSet"], "policy/v1": ["PodDisruptionBudget"]}
DISCOVERY = {
    "/version": {"major": "1", "minor": "32", "gitVersion": "v1.32.0"},
    "/api": {"kind": "APIVersions", "versions": ["v1"]},
    "/apis": {"kind": "APIGroupList", "apiVersion": "v1", "groups": [
        {"name": group, "versions": [{"groupVersion": f"{group}/v1", "version": "v1"}]} for group in ("apps", "policy")]},
}
for version, kinds in KINDS.items():
    DISCOVERY[f"/apis/{version}" if "/" in version else "/api/v1"] = {"kind": "APIResourceList", "groupVersion": version, "resources": [
        {"name": kind.lower() + "s", "namespaced": True, "kind": kind, "verbs": ["get"]} for kind in kinds]}


class API(http.server.BaseHTTPRequestHandler):
    installed = None

    def do_GET(self):
        body = DISCOVERY.get(self.path.split("?")[0])
        if self.path.endswith("/secrets/mq-config") and API.installed:
            body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "mq-config"},
                    "data": {"node.yaml": base64.b64encode(yaml.dump(API.installed).encode()).decode()}}
        self.send_response(200 if body else 404)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body or {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}).encode())

    def log_message(self, *_):
        pass


class Chart(unittest.TestCase):
    def setUp(self):
        API.installed = None
        server = http.server.HTTPServer(("127.0.0.1", 0), API)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.dir = self.enterContext(tempfile.TemporaryDirectory())
        with open(os.open(f"{self.dir}/kubeconfig", os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "mock",
                       "clusters": [{"name": "mock", "cluster": {"server": f"http://127.0.0.1:{server.server_port}"}}],
                       "contexts": [{"name": "mock", "context": {"cluster": "mock"}}]}, f)

    def deploy(self, values):
        """Returns the nodes' configuration and the pod specification, and records the release as installed."""
        run = subprocess.run([os.environ.get("HELM", "helm"), "template", "mq", "deploy/helm/contrail", "--dry-run=server", "--disable-openapi-validation", "--is-upgrade", "-f", "-",
                              "--kubeconfig", f"{self.dir}/kubeconfig"], input=values, capture_output=True, text=True)
        if run.returncode:
            raise RuntimeError(run.stderr)
        objects = {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(run.stdout) if o}
        API.installed = yaml.safe_load(objects["Secret", "mq-config"]["stringData"]["node.yaml"])
        return API.installed, objects["StatefulSet", "mq"]["spec"]["template"]["spec"]

    def test_growth_keeps_the_founders(self):
        self.deploy("nodes: 1")
        for nodes in 3, 5:
            self.assertEqual(self.deploy(f"nodes: {nodes}")[0]["replication"]["founders"], [1])

    def test_a_lost_volume_gets_a_new_id(self):
        self.deploy("{}")
        config, pod = self.deploy("{nodeIds: [1, 4, 3], retiredIds: [2]}")
        self.assertEqual(config["replication"]["founders"], [1, 2, 3])
        self.assertEqual({n["id"]: n["listen"].split(".")[0] for n in config["replication"]["nodes"]},
                         {1: "mq-0", 4: "mq-1", 3: "mq-2", 2: "retired-2"})
        script = pod["containers"][0]["command"][2].replace("exec contrail", "echo")
        self.assertRegex(subprocess.check_output(["sh", "-c", script], env={"HOSTNAME": "mq-1"}, text=True), "--id 4\n")

    def test_the_trail_moves_with_the_first_pod(self):
        self.assertNotIn("node", self.deploy("{}")[0]["trail"])
        self.assertEqual(self.deploy("{nodeIds: [4, 2, 3], retiredIds: [1]}")[0]["trail"]["node"], 4)

    def test_the_trail_standby_is_never_a_retired_node(self):
        self.assertNotIn("standbyNode", self.deploy("{}")[0]["trail"])
        self.assertEqual(self.deploy("{nodeIds: [1, 4, 3], retiredIds: [2]}")[0]["trail"]["standbyNode"], 4)
        trail = self.deploy("{nodeIds: [5, 4, 3], retiredIds: [1, 2]}")[0]["trail"]
        self.assertEqual([trail["node"], trail["standbyNode"]], [5, 4])

    def test_harmful_upgrades_fail(self):
        self.deploy("{}")
        self.assertRaisesRegex(RuntimeError, "node 2 is missing from nodeIds and retiredIds", self.deploy, "nodes: 1")
        self.assertRaisesRegex(RuntimeError, "add-group", self.deploy, "brokerGroups: [broker-a, broker-b, broker-c, broker-d]")

    def test_unquoted_off(self):
        config, _ = self.deploy("{access: {mode: off}, trail: {engine: off}, config: {alerts: {rules: {node-down: {off: true}}}}}")
        self.assertEqual([config["access"]["mode"], config["trail"]["engine"], config["alerts"]["rules"]["node-down"]],
                         ["off", "off", {"off": True}])

    def test_pod_settings(self):
        _, pod = self.deploy("{serviceAccountName: s3, envFrom: [{secretRef: {name: s3}}], env: [{name: AWS_REGION, value: eu}],"
                             " extraVolumes: [{name: old, emptyDir: {}}], extraVolumeMounts: [{name: old, mountPath: /old}]}")
        node = pod["containers"][0]
        self.assertEqual([pod["serviceAccountName"], node["envFrom"][0]["secretRef"]["name"], node["env"][0]["value"],
                          pod["volumes"][-1]["name"], node["volumeMounts"][-1]["mountPath"]], ["s3", "s3", "eu", "old", "/old"])
        self.assertIn("requiredDuringSchedulingIgnoredDuringExecution", pod["affinity"]["podAntiAffinity"])


if __name__ == "__main__":
    unittest.main()
