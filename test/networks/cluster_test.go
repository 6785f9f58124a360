//go:build exhaustive

package networks

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

var admin = wire.Credentials{AccessKey: "admin", SecretKey: secret}

// startCluster starts three nodes behind HAProxy, whose ports 9877 to 9880 are mapped from 30877 to 30880. The user
// "outside" has permissions only at the router's address, so it depends on the PROXY protocol.
func startCluster(t *testing.T, haproxyConfig func(*harness.Lan) string) (c *harness.Cluster, laptop host) {
	harness.Need(t, "haproxy")
	secretFile := writeFile(t, "secret", secret)
	c = harness.StartCluster(t, harness.ClusterOptions{Namespaces: true, Trail: "embedded", As: admin, Extra: fmt.Sprintf(`
access: {mode: enforce, secretFile: %s}
definitionsFile: %s
transactions: {timeout: 2s, checkInterval: 5s}
external:
  listen: :9877
  advertise: %[3]s:30877
  applicationsOnly: true
  trustedProxies: [10.77.0.0/16]
  brokers:
    broker-a: {listen: ":9878", advertise: "%[3]s:30878"}
    broker-b: {listen: ":9879", advertise: "%[3]s:30879"}
    broker-c: {listen: ":9880", advertise: "%[3]s:30880"}
`, secretFile, writeFile(t, "definitions.yaml", definitions), edgeName)})
	c.Each(func(n *harness.Node) { awaitReady(t, n) })
	t.Setenv("CONTRAIL_ACCESS_KEY", "admin")
	t.Setenv("CONTRAIL_SECRET_KEY", secret)
	c.Nodes[0].Contrail("user", "create", "outside", "--new-secret-file", secretFile)
	c.Nodes[0].Contrail("user", "allow", "outside", "Topic:*", "Group:*", "--actions", "Pub,Sub", "--from", routerIP)

	edge := host{t, c.Lan.AddHost(4)}
	laptop = newLaptop(t, edge)
	for port := 9877; port <= 9880; port++ {
		edge.nat("prerouting", fmt.Sprintf("tcp dport %d dnat to %s:%d", port+21000, edgeIP, port))
	}
	harness.StartClient(t, edge.command("haproxy", "-db", "-n", "1000", "-f", writeFile(t, "haproxy.cfg", haproxyConfig(c.Lan)))...)
	c.AwaitBalanced()
	return c, laptop
}

func awaitReady(t *testing.T, n *harness.Node) {
	testenv.Await(t, "readiness", func() error {
		_, err := harness.Get(n.Console, "/readyz?caughtUp")
		return err
	})
}

// checkPorts configures HAProxy to check only that the nodes' ports are open.
func checkPorts(lan *harness.Lan) string {
	config := "defaults\n mode tcp\n balance roundrobin\n option redispatch 1\n timeout connect 2s\n timeout client 5m\n timeout server 5m\n"
	for port := 9877; port <= 9880; port++ {
		config += fmt.Sprintf("listen port%d\n bind :%[1]d\n", port)
		for i, version := range []string{"send-proxy-v2", "send-proxy", "send-proxy-v2"} {
			config += fmt.Sprintf(" server node%d %s:%d check %s\n", i+1, lan.Addr(i+1), port, version)
		}
	}
	return config
}

// awaitConsumers waits until every replica lists n consumers in each remoting group.
func awaitConsumers(t *testing.T, c *harness.Cluster, n int) {
	for _, node := range c.Nodes {
		for _, addr := range node.Brokers {
			k := rpc.Client{Addr: addr, Timeout: 5 * time.Second, As: admin}
			for _, group := range []string{"remoting-any", "remoting-fifo"} {
				testenv.Await(t, "the consumers at "+addr, func() error {
					var list struct{ ConsumerIDList []string }
					f, err := k.Do(wire.ConsumerList, []rpc.Field{{Name: "consumerGroup", Value: group}}, nil)
					if err == nil {
						err = json.Unmarshal(f.Body, &list)
					}
					return harness.Unless(len(list.ConsumerIDList) == n, "%s has %v (%v), want %d", group, list, err, n)
				})
			}
			k.Close()
		}
	}
}

// Clients outside and inside the cluster's network share their groups, while one leader is killed and another is restarted.
func TestClusterBehindHAProxy(t *testing.T) {
	java4, java5, java5TLS := newApp(t, "4.9.8"), newApp(t, "5.5.0"), newApp(t, "5.5.0", "-Dtls.enable=true")
	goRemoting, goGRPC, javaGRPC := newApp(t, "go"), newApp(t, "go-grpc"), newApp(t, "java-grpc")
	c, laptop := startCluster(t, checkPorts)
	outside := apps{
		java4(laptop.command(), edgeName+":30877", "java4", "outside"),
		java5TLS(laptop.command(), edgeName+":30877", "java5", "outside"),
		goRemoting(laptop.command(), edgeIP+":30877", "go", "outside"),
		goGRPC(laptop.command(), edgeIP+":30877", "gogrpc", "outside"),
		javaGRPC(laptop.command(), edgeName+":30877", "javagrpc", "outside"),
	}
	all := append(apps{
		java5(nil, strings.Join(c.NameServers(), ";"), "inside", "admin"),
		javaGRPC(nil, c.Endpoints(), "insidegrpc", "admin"),
	}, outside...)
	awaitConsumers(t, c, 4)
	all.signal()
	all.awaitProgress(t)
	for line := range strings.Lines(laptop.run("ss -Htnp state established")) {
		if strings.Contains(line, `"java"`) && !strings.Contains(line, ":30877") {
			t.Errorf("a Java client uses a second port: %s", line)
		}
	}

	killed := c.Leader("broker-a")
	killed.Kill()
	all.awaitProgress(t)
	killed.Start()
	awaitReady(t, killed)
	restarted := c.Leader("broker-b")
	if code := restarted.Stop(); code != 0 {
		t.Errorf("the node exited with status %d", code)
	}
	restarted.Start()
	all.awaitProgress(t)
	all.finish(t)
	awaitConsumers(t, c, 4)

	for _, a := range outside {
		testenv.Await(t, "the trail of "+a.name, func() error {
			b, err := harness.Get("admin:"+secret+"@"+c.Nodes[2].Console, "/api/v1/messages?topic=normal&key=normal."+a.name+".0")
			return harness.Unless(strings.Contains(string(b), `"`+routerIP+":"), "the sender is not %s: %s %v", routerIP, b, err)
		})
		a.Kill()
	}
	awaitConsumers(t, c, 1)
}
