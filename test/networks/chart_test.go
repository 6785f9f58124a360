//go:build exhaustive

package networks

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

// installChart returns the cluster, a host for clients, and the values. shared is mounted at /var/lib/shared in the pods.
func installChart(t *testing.T, shared string) (k *kubernetes, client host, values string) {
	k = startKubernetes(t)
	must(t, os.WriteFile(shared+"/definitions.yaml", []byte(definitions), 0o644))
	values = writeFile(t, "values.yaml", `
trail: {engine: "off"}
config: {definitionsFile: /var/lib/shared/definitions.yaml, log: {segmentBytes: 32MiB}, transactions: {timeout: 2s, checkInterval: 5s}}
extraVolumeMounts: [{name: shared, mountPath: /var/lib/shared}]
extraVolumes: [{name: shared, hostPath: {path: `+shared+`}}]
`)
	must(t, k.deploy("-f", values))
	k.awaitRollout()
	return k, k.newAppHost(), values
}

func TestRollingRestartOfTheChart(t *testing.T) {
	start := everyClient(t)
	k, client, _ := installChart(t, t.TempDir())
	serviceIP := strings.TrimSpace(k.machine.run("kubectl get service mq -o jsonpath={.spec.clusterIP}"))
	all := start(client.command(), addresses{"mq.default.svc:9876", serviceIP + ":9876", "mq.default.svc:8081"}, "admin")
	for range *rounds {
		k.machine.run("kubectl rollout restart statefulset/mq")
		k.awaitRollout()
	}
	time.Sleep(100 * time.Second) // the load must continue until clients have followed the leadership back to the last pod
	all.finishWithoutFailure(t)
}

// The steps share a cluster, because it takes long to start.
func TestChartOnABadDay(t *testing.T) {
	shared := t.TempDir()
	k, client, values := installChart(t, shared)
	contrail := harness.Binary(t) + " --broker mq-1.mq-nodes.default.svc:10911 "
	await := func(what string, h host, script string) {
		t.Helper()
		apps{}.await(t, what, func() error { return h.try("sh", "-c", script) })
	}
	uid := func(pod string) string {
		return k.machine.run("kubectl get pod " + pod + " -o jsonpath={.metadata.uid}")
	}
	// breakPod makes a pod's container crash until the returned function is called.
	breakPod := func(pod string) (repair func()) {
		marker := filepath.Join(k.dir, "data-"+pod, "restoring")
		must(t, os.WriteFile(marker, nil, 0o600))
		k.machine.run(fmt.Sprintf("kill -9 $(ip netns pids contrail-pod$(kubectl get pod %s -o jsonpath={.status.podIP} | cut -d. -f4)-%d)", pod, os.Getpid()))
		k.machine.run("kubectl wait --for=condition=Ready=false --timeout=2m pod/" + pod)
		return func() { must(t, os.Remove(marker)) }
	}
	await("a send", client, contrail+"produce normal kept")
	await("a backup", client, contrail+"backup "+shared+"/backups")

	t.Log("without a majority, the console still responds")
	repair0, repair2 := breakPod("mq-0"), breakPod("mq-2")
	k.machine.run("kubectl wait --for=condition=Ready=false --timeout=2m pod/mq-1")
	client.run("for i in 1 2 3 4 5 6; do curl -fsS --noproxy '*' mq-console.default.svc.cluster.local:8080/api/v1/cluster; done")
	repair2()
	k.machine.run("kubectl wait --for=condition=Ready --timeout=2m pod/mq-1 pod/mq-2")

	t.Log("while a pod is down, an upgrade is rejected, and a forced one keeps the majority")
	if k.deploy("--set", "image.tag=next") == nil {
		t.Fatal("the upgrade was accepted")
	}
	k.machine.run("kubectl rollout restart statefulset/mq")
	await("the pod's wait", client, contrail+"cluster status --output json | grep node-stopping-needed")
	for end := time.Now().Add(90 * time.Second); time.Now().Before(end); time.Sleep(3 * time.Second) { // longer than any drain
		client.run(contrail + "produce normal meanwhile")
	}
	old, untouched := uid("mq-2"), uid("mq-0")+uid("mq-1")
	repair0()
	await("the pod's replacement", k.machine, "kubectl get pod mq-2 -o jsonpath={.metadata.uid} | grep -v "+old)

	t.Log("a bad value stops at the first pod")
	k.machine.run("kubectl wait --for=condition=Ready --timeout=2m pod/mq-0")
	must(t, k.deploy("--set", "config.log.keepFor=soon"))
	await("repeated crashes", k.machine, "test $(grep -c soon "+k.dir+"/mq-2.log) -gt 20")
	client.run(contrail + "produce normal meanwhile")
	if uid("mq-0")+uid("mq-1") != untouched {
		t.Error("the update went on to another pod")
	}

	t.Log("an uninstall does not wait for a majority, and a new release restores the backup")
	k.machine.run(cmp.Or(os.Getenv("HELM"), "helm")+" uninstall mq", "kubectl wait --for=delete --timeout=2m pod/mq-0 pod/mq-1 pod/mq-2")
	for i := range 3 {
		must(t, os.RemoveAll(fmt.Sprint(k.dir, "/data-mq-", i)))
	}
	must(t, k.deploy("-f", values, "--set", "restore.from=/var/lib/shared/backups"))
	k.awaitRollout()
	await("the restored message", client, contrail+"consume normal | grep kept")

	t.Log("the cluster grows")
	must(t, k.deploy("--set", "nodes=5,restore.from=,update.minReadySeconds=0,update.balancerSeconds=0"))
	k.awaitRollout()
}
