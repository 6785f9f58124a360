//go:build exhaustive

package networks

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

const (
	machineIP = "10.244.0.1"
	podsPath  = "/api/v1/namespaces/default/pods"
)

// A kubernetes is a cluster of one machine, which is a network namespace without a route to anywhere else. It runs the real
// etcd, API server, controllers, kube-proxy and CoreDNS. Only the scheduler and the kubelet are the test's own.
type kubernetes struct {
	t       *testing.T
	machine host
	dir     string
	api     http.Client
}

func startKubernetes(t *testing.T) *kubernetes {
	harness.Run(t, "../scripts/deps.sh", "need", "root", "helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-proxy", "coredns")
	k := &kubernetes{t: t, machine: newHost(t, "machine"), dir: t.TempDir()}
	// Packets for a pod that is gone get no response at all, which is the worst case for clients.
	k.machine.run("ip addr add "+machineIP+"/32 dev lo", "ip route add blackhole default", "echo 1 > /proc/sys/net/ipv4/ip_forward")
	token, key, socket := rand.Text(), k.dir+"/accounts.key", k.dir+"/api"
	harness.Run(t, "openssl", "genrsa", "-out", key, "2048")
	kubeconfig := writeFile(t, "kubeconfig", fmt.Sprintf(`current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
users: [{name: test, user: {token: %s}}]
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: %s/apiserver.crt}}]
`, token, k.dir))
	t.Setenv("KUBECONFIG", kubeconfig)
	t.Setenv("KUBECACHEDIR", k.dir+"/cache")
	start := func(args ...string) { harness.StartClient(t, k.machine.command(args...)...) }
	start("etcd", "--data-dir="+k.dir+"/etcd", "--log-level=error")
	start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16", "--cert-dir="+k.dir,
		"--token-auth-file="+writeFile(t, "tokens", token+",test,test,system:masters\n"), "--service-account-issuer=test",
		"--service-account-key-file="+key, "--service-account-signing-key-file="+key, "--disable-admission-plugins=ServiceAccount")
	apps{}.await(t, "the API server", func() error { return k.machine.try("kubectl", "get", "--raw", "/readyz") })
	start("kubectl", "proxy", "--unix-socket="+socket)
	k.api.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) }}
	testenv.Await(t, "the machine's registration", func() error {
		return k.call("POST", "/api/v1/nodes", `{"metadata": {"name": "machine"},
			"status": {"addresses": [{"type": "InternalIP", "address": "`+machineIP+`"}]}}`, nil)
	})
	start("kube-controller-manager", "--kubeconfig="+kubeconfig, "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset,endpointslice,garbagecollector")
	start("kube-proxy", "--kubeconfig="+kubeconfig, "--hostname-override=machine", "--proxy-mode=nftables", "--oom-score-adj=0",
		"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
	// The two times are those that kubeadm sets.
	start("coredns", "-conf", writeFile(t, "Corefile",
		".:53 {\nkubernetes cluster.local in-addr.arpa {\nkubeconfig "+kubeconfig+" test\nttl 30\n}\ncache 30\nloadbalance\n}\n"))
	startKubelet(k)
	return k
}

// call sends a request to the API server, and decodes the response into result unless that is nil.
func (k *kubernetes) call(method, path, body string, result any) error {
	r, err := http.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := k.api.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s %v", method, path, b, err)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(b, result)
}

// deploy installs or upgrades the release "mq". Its clients need no credentials.
func (k *kubernetes) deploy(flags ...string) error {
	return k.machine.try(append([]string{cmp.Or(os.Getenv("HELM"), "helm"), "upgrade", "--install", "--reuse-values", "mq",
		"../../deploy/helm/contrail", "--set=access.mode=observe"}, flags...)...)
}

func (k *kubernetes) awaitRollout() {
	k.machine.run("kubectl rollout status statefulset/mq --timeout=12m")
}

// connect gives h the address 10.244.0.number, and writes the files for the cluster's DNS to etc.
func (k *kubernetes) connect(h host, number int, hostname, etc string) (ip string) {
	ip, link := fmt.Sprint("10.244.0.", number), fmt.Sprint("pod", number)
	k.machine.run("ip link add "+link+" type veth peer name eth0 netns "+h.name, "ip link set "+link+" up", "ip route add "+ip+" dev "+link)
	h.run("ip addr add "+ip+"/32 dev eth0", "ip link set eth0 up", "ip route add default via "+machineIP+" dev eth0 onlink")
	for name, text := range map[string]string{
		"hosts":       "127.0.0.1 localhost\n" + ip + " " + hostname + "\n",
		"resolv.conf": "nameserver " + machineIP + "\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n",
	} {
		must(k.t, os.MkdirAll(etc, 0o755))
		must(k.t, os.WriteFile(filepath.Join(etc, name), []byte(text), 0o644))
	}
	return ip
}

// newAppHost returns a host in the pods' network.
func (k *kubernetes) newAppHost() host {
	h := newHost(k.t, "apps")
	etc := filepath.Join("/etc/netns", h.name)
	k.t.Cleanup(func() { must(k.t, os.RemoveAll(etc)) })
	k.connect(h, 2, strings.TrimSpace(h.run("uname -n")), etc)
	return h
}

// try runs a command that may fail.
func (h host) try(args ...string) error {
	out, err := exec.Command("ip", h.command(args...)[1:]...).CombinedOutput()
	return harness.Unless(err == nil, "%v: %v: %s", args, err, bytes.TrimSpace(out))
}
