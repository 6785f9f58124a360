//go:build exhaustive

package networks

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

var rounds = flag.Int("rounds", 1, "the number of times that the TestRolling tests restart every node")

// addresses are those that the apps are configured with. The Go remoting client accepts no host name.
type addresses struct{ nameServer, nameServerIP, grpc string }

// everyClient builds an app for each official client, and returns a function that starts them and their sends.
func everyClient(t *testing.T) func(prefix []string, at addresses, user string) apps {
	java4, java5, goRemoting := newApp(t, "4.9.8"), newApp(t, "5.5.0"), newApp(t, "go")
	goGRPC, javaGRPC := newApp(t, "go-grpc"), newApp(t, "java-grpc")
	return func(prefix []string, at addresses, user string) apps {
		all := apps{
			java4(prefix, at.nameServer, "java4", user), java5(prefix, at.nameServer, "java5", user),
			goRemoting(prefix, at.nameServerIP, "go", user),
			goGRPC(prefix, at.grpc, "gogrpc", user), javaGRPC(prefix, at.grpc, "javagrpc", user),
		}
		all.signal()
		all.awaitProgress(t)
		return all
	}
}

// finishWithoutFailure is like finish, but also checks that no send had to be repeated.
func (all apps) finishWithoutFailure(t *testing.T) {
	all.awaitProgress(t)
	for _, a := range all {
		tried := map[key]int64{}
		for _, r := range a.records() {
			if r.event != "tried" {
				continue
			}
			if at := tried[r.key]; at != 0 {
				t.Errorf("the send of %v at %s failed", r.key, time.UnixMicro(at).Format(time.StampMilli))
			}
			tried[r.key] = r.micros
		}
	}
	all.finish(t)
}

// restartInTurn starts each node again five seconds after it has exited. It goes on as soon as that node has caught up,
// which is earlier than the manual allows.
func restartInTurn(t *testing.T, c *harness.Cluster) {
	for range *rounds {
		for _, n := range c.Nodes {
			start := time.Now()
			if code := n.Drain(); code != 0 {
				t.Fatalf("node %d exited with status %d", n.ID, code)
			}
			t.Logf("node %d got SIGTERM at %s, and exited %v later", n.ID, start.Format(time.StampMilli), time.Since(start).Round(time.Second))
			time.Sleep(5 * time.Second)
			n.Start()
			awaitReady(t, n)
		}
	}
}

func TestRollingRestartWithSIGTERM(t *testing.T) {
	start := everyClient(t)
	c := harness.StartCluster(t, harness.ClusterOptions{
		Extra: "transactions: {timeout: 2s, checkInterval: 5s}\ndefinitionsFile: " + writeFile(t, "definitions.yaml", definitions) + "\n"})
	c.Each(func(n *harness.Node) { awaitReady(t, n) })
	c.AwaitBalanced()
	servers := strings.Join(c.NameServers(), ";")
	all := start(nil, addresses{servers, servers, c.Endpoints()}, "admin")
	restartInTurn(t, c)
	all.finishWithoutFailure(t)
}

func TestRollingRestartBehindHAProxy(t *testing.T) {
	start := everyClient(t)
	manual, err := os.ReadFile("../../docs/networks.md")
	must(t, err)
	c, laptop := startCluster(t, func(lan *harness.Lan) string {
		config := regexp.MustCompile(`    listen contrail\n(      .*\n)+`).FindString(string(manual))
		for id := 1; id <= 3; id++ {
			config = strings.Replace(config, fmt.Sprint("10.0.0.", id), lan.Addr(id)+":-21000", 1) // HAProxy sees the port before NAT
		}
		return config
	})
	all := start(laptop.command(), addresses{edgeName + ":30877", edgeIP + ":30877", edgeIP + ":30877"}, "outside")
	restartInTurn(t, c)
	all.finishWithoutFailure(t)
}
