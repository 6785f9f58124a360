//go:build exhaustive

package networks

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// startContainer runs a single node that has only the given environment variables, behind a host that maps each of its
// client ports to a number that is 20,000 higher.
func startContainer(t *testing.T, env ...string) (node *harness.Client, container, laptop host) {
	edge, container := newHost(t, "edge"), newHost(t, "container")
	edge.connect(container, "docker", "10.78.3")
	container.run("ip route add default via 10.78.3.1")
	edge.nat("prerouting", "iifname wan dnat ip to tcp dport map "+
		"{29876: 10.78.3.2 . 9876, 29877: 10.78.3.2 . 9877, 30911: 10.78.3.2 . 10911, 28081: 10.78.3.2 . 8081}")
	env = append(env, "CONTRAIL_DIR="+filepath.Join(t.TempDir(), "data"), "CONTRAIL_TRAIL_ENGINE=off", "CONTRAIL_ACCESS_MODE=off", "PATH="+os.Getenv("PATH"),
		"CONTRAIL_TRANSACTIONS_CHECK_INTERVAL=5s", "CONTRAIL_DEFINITIONS_FILE="+writeFile(t, "definitions.yaml", definitions))
	node = harness.StartClient(t, slices.Concat(container.command("env", "-i"), env, []string{harness.Binary(t), "serve"})...)
	container.run("curl -fsS --retry 60 --retry-delay 1 --retry-all-errors 127.0.0.1:8080/readyz")
	return node, container, newLaptop(t, edge)
}

func TestRemappedPorts(t *testing.T) {
	for name, c := range map[string]struct {
		env              []string
		nameServer, grpc string
	}{
		"three ports": {[]string{"CONTRAIL_REMOTING_ADVERTISE=" + edgeIP + ":30911"}, ":29876", ":28081"},
		"one port":    {[]string{"CONTRAIL_EXTERNAL_LISTEN=:9877", "CONTRAIL_EXTERNAL_ADVERTISE=" + edgeIP + ":29877"}, ":29877", ":29877"},
	} {
		t.Run(name, func(t *testing.T) {
			_, container, laptop := startContainer(t, c.env...)
			container.run(harness.Binary(t) + " topic create from-inside")
			all := apps{
				newApp(t, "go")(laptop.command(), edgeIP+c.nameServer, "go", "anyone"),
				newApp(t, "go-grpc")(laptop.command(), edgeIP+c.grpc, "gogrpc", "anyone"),
			}
			all.signal()
			all.awaitProgress(t)
			all.finish(t)
		})
	}
}

// Without an address setting, a client in the container gets a usable route, and the console reports the one outside.
func TestUnreachableRoute(t *testing.T) {
	node, container, laptop := startContainer(t)
	newApp(t, "go")(container.command(), "127.0.0.1:9876", "inside", "anyone").Signal()
	harness.StartClient(t, laptop.command(harness.Java(t, "java", "5.5.0").Command(t, "contrail.Everything", edgeIP+":29876", "lost", "anyone", secret)...)...)
	node.Await("the diagnosis", func() error {
		var page struct {
			Unreached struct {
				Hosts []struct {
					Host      string
					Addresses []string
				}
			}
		}
		must(t, json.Unmarshal([]byte(container.run("curl -fsS 127.0.0.1:8080/api/v1/clients")), &page))
		hosts := page.Unreached.Hosts
		return harness.Unless(len(hosts) == 1 && hosts[0].Host == routerIP && slices.Equal(hosts[0].Addresses, []string{"10.78.3.2:10911"}),
			"got %v", hosts)
	})
}
