"""Installs, upgrades and rolls back the Helm chart on a real Kubernetes API server. It has no controllers, so no pods run."""

import base64
import contextlib
import json
import os
import secrets
import socket
import subprocess
import tempfile
import time
import unittest

import yaml

CHART = os.environ.get("CHART", "deploy/helm/contrail")
HELM = os.environ.get("HELM", "helm")

# The API server needs to know the kind. The tests check the fields themselves.
SERVICE_MONITORS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
"""


def run(*command, stdin=""):
    done = subprocess.run(command, input=stdin, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(done.stderr)
    return done.stdout


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def start(log, *command):
    process = subprocess.Popen(command, stdout=log, stderr=log)
    unittest.addModuleCleanup(process.wait)
    unittest.addModuleCleanup(process.kill)
    return process


def setUpModule():
    """Starts etcd and the API server on loopback, and points Helm and kubectl at them and at no other cluster."""
    work = unittest.enterModuleContext(tempfile.TemporaryDirectory())
    log = unittest.enterModuleContext(open(f"{work}/log", "w+"))
    (client, peer, port), token = free_ports(3), secrets.token_hex()
    client, peer = f"http://127.0.0.1:{client}", f"http://127.0.0.1:{peer}"
    run("openssl", "genrsa", "-out", f"{work}/accounts.key", "2048")
    with open(f"{work}/tokens", "w") as f:
        f.write(f"{token},test,test,system:masters\n")
    with open(os.open(f"{work}/kubeconfig", os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
        json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                   "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}", "certificate-authority": f"{work}/apiserver.crt"}}],
                   "users": [{"name": "test", "user": {"token": token}}],
                   "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}, f)
    for name in [name for name in os.environ if name.startswith(("HELM_", "KUBE"))]:
        del os.environ[name]
    os.environ.update(KUBECONFIG=f"{work}/kubeconfig", KUBECACHEDIR=f"{work}/cache")
    servers = [
        start(log, "etcd", f"--data-dir={work}/etcd", f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
              f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}"),
        start(log, "kube-apiserver", f"--etcd-servers={client}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
              f"--secure-port={port}", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16", f"--cert-dir={work}",
              f"--token-auth-file={work}/tokens", "--service-account-issuer=test", f"--service-account-key-file={work}/accounts.key",
              f"--service-account-signing-key-file={work}/accounts.key")]
    deadline = time.monotonic() + 180
    while subprocess.run(["kubectl", "get", "--raw", "/readyz"], capture_output=True).returncode:
        if time.monotonic() > deadline or any(s.poll() is not None for s in servers):
            log.seek(0)
            raise RuntimeError("the API server did not start:\n" + log.read()[-4000:])
        time.sleep(0.5)
    run("kubectl", "create", "-f", "-", stdin=SERVICE_MONITORS)
    run("kubectl", "wait", "--for=condition=established", "crd", "--all")


class Chart(unittest.TestCase):
    def setUp(self):
        self.namespace = "test-" + secrets.token_hex(4)

    def helm(self, *args, stdin=""):
        return run(HELM, "--namespace", self.namespace, *args, stdin=stdin)

    def kubectl(self, *args, stdin=""):
        return run("kubectl", "--namespace", self.namespace, *args, stdin=stdin)

    def objects(self):
        """Returns the release's objects by kind and name."""
        found = self.kubectl("get", "secrets,statefulsets,services,servicemonitors", "-l", "app.kubernetes.io/instance=mq", "-o", "json")
        return {(o["kind"], o["metadata"]["name"]): o for o in json.loads(found)["items"]}

    def secret(self, name, key):
        return base64.b64decode(self.objects()["Secret", name]["data"][key]).decode()

    def deploy(self, values):
        """Installs or upgrades the release, and returns the nodes' configuration and the pod specification."""
        self.helm("upgrade", "--install", "--create-namespace", "--reset-values", "mq", CHART, "-f", "-", stdin=values)
        objects = self.objects()
        config = base64.b64decode(objects["Secret", "mq-config"]["data"]["node.yaml"])
        return yaml.safe_load(config), objects["StatefulSet", "mq"]["spec"]["template"]["spec"]

    def assertRejected(self, pattern, action, *args):
        """Checks that action fails, and changes nothing."""
        before = self.objects()
        self.assertRaisesRegex(RuntimeError, pattern, action, *args)
        self.assertEqual(self.objects(), before)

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

    def test_access_control_is_enforced_but_not_by_an_upgrade(self):
        self.assertEqual(self.deploy("{}")[0]["access"]["mode"], "enforce")
        self.deploy("access: {mode: observe}")
        self.kubectl("label", "--overwrite", "--field-manager=helm", "secret", "mq-config", "app.kubernetes.io/version=0.7.0")
        self.assertRejected("--set access.mode=observe", self.deploy, "{}")
        self.helm("upgrade", "--force-conflicts", "--reuse-values", "mq", CHART)  # the label above has another owner
        self.assertEqual(self.deploy("{}")[0]["access"]["mode"], "enforce")

    def test_pod_settings(self):
        _, pod = self.deploy("{serviceAccountName: s3, envFrom: [{secretRef: {name: s3}}], env: [{name: AWS_REGION, value: eu}],"
                             " extraVolumes: [{name: old, emptyDir: {}}], extraVolumeMounts: [{name: old, mountPath: /old}]}")
        node = pod["containers"][0]
        self.assertEqual([pod["serviceAccountName"], node["envFrom"][0]["secretRef"]["name"], node["env"][0]["value"],
                          pod["volumes"][-1]["name"], node["volumeMounts"][-1]["mountPath"]], ["s3", "s3", "eu", "old", "/old"])
        self.assertIn("requiredDuringSchedulingIgnoredDuringExecution", pod["affinity"]["podAntiAffinity"])

    def test_placement_and_user(self):
        _, pod = self.deploy("{zoneSpread: required, runAsUser: 1000680000, runAsGroup: 0, podAnnotations: {scrape: true}}")
        self.assertEqual([pod["securityContext"][key] for key in ("runAsUser", "runAsGroup", "fsGroup")], [1000680000, 0, 0])
        self.assertEqual(pod["topologySpreadConstraints"][0]["whenUnsatisfiable"], "DoNotSchedule")
        self.assertEqual(self.objects()["StatefulSet", "mq"]["spec"]["template"]["metadata"]["annotations"]["scrape"], "true")
        _, pod = self.deploy("{zoneSpread: none, runAsUser: auto}")
        self.assertFalse({"runAsUser", "runAsGroup", "fsGroup", "topologySpreadConstraints"} & {*pod, *pod["securityContext"]})

    def test_misspelled_settings_change_nothing(self):
        self.deploy("config: {log.keepFor: 7d, alerts.rules.node-down.for: 5m, trail: {otlp: {headers: {any: name}}}}")
        for config, name in ("{log: {keepfor: 7d}}", "log.keepfor"), ("{log.keep: 7d}", "log.keep"), ("{logs: {keepFor: 7d}}", "logs"):
            self.assertRejected(f"config.{name} ", self.deploy, "config: " + config)

    def test_grpc_routes_name_the_service_by_default(self):
        self.assertEqual(self.deploy("tlsSecret: t")[0]["grpc"]["advertise"], f"mq.{self.namespace}.svc:8081")
        self.assertEqual(self.deploy("config: {grpc: {advertise: ''}}")[0]["grpc"]["advertise"], "")
        self.assertNotIn("grpc", self.deploy("config: {grpc.advertise: 'proxy:443'}")[0])

    def test_an_upgrade_waits_for_a_missing_pod(self):
        def set_ready(*ready):
            for i in range(3):
                status = {"status": {"conditions": [{"type": "Ready", "status": str(i in ready)}]}}
                self.kubectl("patch", "pod", f"mq-{i}", "--subresource=status", "--type=merge", "-p", json.dumps(status))

        self.deploy("{}")
        self.kubectl("create", "serviceaccount", "default")
        for i in range(3):
            self.kubectl("run", f"mq-{i}", "--image=contrail")
        for ready in (0, 1), (2,):  # the missing pod is replaced first, or there is no majority to lose
            set_ready(*ready)
            self.deploy("{}")
        set_ready(0, 2)
        self.assertRejected("mq-1", self.deploy, "image: {tag: next}")
        self.deploy("update: {forceRevision: 4}")
        self.assertRejected("forceRevision=5", self.deploy, "update: {forceRevision: 4}")
        self.deploy("{nodeIds: [1, 4, 3], retiredIds: [2]}")

    def test_the_keys_survive_upgrades_and_a_reinstall(self):
        self.deploy("{}")
        keys = self.objects()["Secret", "mq-keys"]["data"]
        self.deploy("nodes: 5")
        self.helm("uninstall", "mq")
        self.assertEqual(self.kubectl("get", "configmaps", "-o", "name"), "")
        self.deploy("nodes: 5")
        self.assertEqual(self.objects()["Secret", "mq-keys"]["data"], keys)

    def test_a_render_without_the_cluster_generates_no_keys(self):
        self.assertRaisesRegex(RuntimeError, "existingSecret", self.helm, "template", "mq", CHART)
        first, second = (self.helm("template", "mq", CHART, "--set", "existingSecret=keys") for _ in range(2))
        self.assertEqual(first, second)
        self.assertNotIn("helm.sh/hook", first)
        self.kubectl("create", "namespace", self.namespace)
        self.kubectl("apply", "-f", "-", stdin=first)
        self.assertEqual([name for kind, name in self.objects() if kind == "Secret"], ["mq-config"])

    def test_a_fractional_size_is_not_a_change(self):
        self.deploy("storage: {size: 1.2Ti}")
        self.deploy("{storage: {size: 1.2Ti}, config: {log: {keepFor: 7d}}}")

    def test_a_storage_change_fails_before_it_starts(self):
        self.deploy("storage: {size: 1.5Ti}")
        self.deploy("storage: {size: 1572864Mi}")
        bigger = "{storage: {size: 2Ti}, config: {log: {keepFor: 7d}}}"
        self.assertRejected("storage.size.*--cascade=orphan", self.deploy, bigger)
        self.assertRejected("storage.className", self.deploy, "storage: {size: 1.5Ti, className: fast}")
        self.kubectl("delete", "statefulset", "mq")  # --cascade=orphan would wait for the garbage collector
        self.deploy(bigger)
        self.assertEqual(self.objects()["StatefulSet", "mq"]["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"], {"storage": "2Ti"})
        self.assertRejected("rollback-would-change", self.helm, "rollback", "mq", "1")

    def test_a_rollback_cannot_drop_nodes(self):
        self.deploy("{}")
        self.deploy("nodes: 5")
        self.deploy("{nodes: 5, image: {tag: bad}}")
        self.assertRejected("rollback-would-change", self.helm, "rollback", "mq", "1")
        self.helm("rollback", "mq", "2")
        nodes = self.objects()["StatefulSet", "mq"]["spec"]
        self.assertEqual([nodes["replicas"], nodes["template"]["spec"]["containers"][0]["image"]], [5, "contrail:latest"])
        self.assertRejected("rollback-would-change", self.helm, "rollback", "mq", "1")
        self.kubectl("delete", "secret", "-l", "owner=helm,name=mq,status=pending-rollback")
        self.deploy("{nodes: 5, nodeIds: [1, 6, 3, 4, 5], retiredIds: [2]}")
        self.assertRejected("rollback-would-change", self.helm, "rollback", "mq", "2")

    def test_a_rollback_cannot_restore_old_keys(self):
        self.deploy("{}")
        self.deploy("existingSecret: rotated")
        self.assertRejected("rollback-would-change", self.helm, "rollback", "mq", "1")

    def test_a_rollback_to_the_same_layout_works(self):
        for values in "{}", "existingSecret: other", "{}":
            self.deploy(values)
        self.helm("rollback", "mq", "1")

    def test_the_service_monitor_signs_in(self):
        def credentials(values):
            self.deploy(values)
            return self.objects()["ServiceMonitor", "mq"]["spec"]["endpoints"][0].get("basicAuth")

        self.assertIsNone(credentials("{serviceMonitor: {enabled: true}, access: {mode: observe}}"))
        for values, admin in ("nodes: 3", "admin"), ("config: {access: {mode: enforce, admin: root}}", "root"):
            auth = credentials("{serviceMonitor: {enabled: true}, %s}" % values)
            self.assertEqual([self.secret(**auth["username"]), self.secret(**auth["password"])], [admin, self.secret("mq-keys", "admin.secret")])
        self.assertEqual(credentials("{serviceMonitor: {enabled: true, basicAuthSecret: scraper}, access: {mode: enforce}}"),
                         {key: {"name": "scraper", "key": key} for key in ("username", "password")})

    def test_the_rules_follow_the_nodes(self):
        def pods(values):
            self.deploy("{serviceMonitor: {enabled: true, labels: {release: monitoring}}, prometheusRule: {enabled: true}, %s}" % values)
            rule = json.loads(self.kubectl("get", "prometheusrule", "mq", "-o", "json"))
            self.assertEqual(rule["metadata"]["labels"]["release"], "monitoring")
            return [r["labels"]["pod"] for r in rule["spec"]["groups"][0]["rules"]]

        self.deploy("serviceMonitor: {enabled: true}")  # the API server does not know the kind PrometheusRule yet
        self.assertRejected("requires serviceMonitor.enabled", self.deploy, "prometheusRule: {enabled: true}")
        run("kubectl", "create", "-f", "-", stdin=SERVICE_MONITORS.replace("servicemonitor", "prometheusrule").replace("ServiceMonitor", "PrometheusRule"))
        run("kubectl", "wait", "--for=condition=established", "crd", "--all")
        self.assertEqual(pods("nodes: 5"), [f"mq-{n}" for n in range(5)])
        self.assertEqual(pods("nodes: 3, retiredIds: [4, 5]"), ["mq-0", "mq-1", "mq-2"])

    def test_links_lead_to_the_console(self):
        for values, url in (("config: {}", "http://localhost:8080"),
                            ("config: {console: {basePath: /mq/}}, tlsSecret: t, tls: {console: enforcing}", "https://localhost:8080/mq"),
                            ("config: {alerts: {pageURL: 'https://ops.example/mq/'}}", "https://ops.example/mq"),
                            ("config: {alerts.pageURL: 'https://ops.example'}", "https://ops.example")):
            config = self.deploy("{serviceMonitor: {enabled: true}, %s}" % values)[0]
            self.assertEqual((config.get("alerts.pageURL") or config["alerts"]["pageURL"]).rstrip("/"), url)
            self.assertEqual("ops.example" in config["console"]["hosts"], "ops.example" in url)
            self.assertEqual(self.objects()["ServiceMonitor", "mq"]["spec"]["endpoints"][0]["relabelings"][0]["replacement"], url)


if __name__ == "__main__":
    unittest.main()
