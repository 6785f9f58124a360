package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const clusterGroup = "broker-a"

const initialNodes = 3

// A clusterNode is one process of a cluster. target.addr is the address of its replica.
type clusterNode struct {
	*target
	listen     string
	nameServer string
	console    string
	grpcAddr   string
	external   string
	conf       string
	dir        string
	brokers    map[string]string // the address of each broker group's replica
}

// cluster is several nodes on this machine.
type cluster struct {
	binary, dir   string
	settings      string   // additional YAML for each node
	firstSettings string   // the same for the first node only
	external      bool     // whether the nodes open their external listeners
	moreGroups    []string // the broker groups beside clusterGroup
	nodes         []*clusterNode
}

// startDefaultCluster starts three nodes with one broker group, and returns them as a single target. Messages are sent
// to the leader, and CPU time is summed over all nodes.
func startDefaultCluster(binary, dir, settings string) (*target, error) {
	return (&cluster{binary: binary, dir: dir, settings: settings}).startAll()
}

func (c *cluster) startAll() (*target, error) {
	err := c.configure()
	for i := 0; err == nil && i < initialNodes; i++ {
		err = c.start(i)
	}
	if err == nil {
		err = c.settledOn(clusterGroup, 0)
	}
	if err != nil {
		c.stop()
		return nil, err
	}
	t := &target{name: "contrail", addr: c.nodes[0].addr, pid: c.nodes[0].pid, stop: c.stop, grpc: c.nodes[0].grpcAddr}
	for _, n := range c.nodes[1:] {
		t.others = append(t.others, n.pid)
	}
	return t, nil
}

// configure writes the configuration files.
func (c *cluster) configure() error {
	for i := range initialNodes {
		n, err := c.newNode(i + 1)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	for i, n := range c.nodes {
		if err := os.WriteFile(n.conf, []byte(c.text(i)), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) newNode(id int) (*clusterNode, error) {
	name := fmt.Sprintf("node%d", id)
	n := &clusterNode{
		target: &target{name: name, stop: func() {}}, dir: filepath.Join(c.dir, name),
		conf: filepath.Join(c.dir, name+".yaml"),
	}
	for _, a := range []*string{&n.listen, &n.nameServer, &n.console, &n.grpcAddr, &n.external, &n.addr} {
		var err error
		*a, err = freeAddr()
		if err != nil {
			return nil, err
		}
	}
	n.brokers = map[string]string{clusterGroup: n.addr}
	for _, group := range c.moreGroups {
		var err error
		n.brokers[group], err = freeAddr()
		if err != nil {
			return nil, err
		}
	}
	return n, nil
}

func (c *cluster) text(i int) string {
	var b strings.Builder
	n := c.nodes[i]
	fmt.Fprintf(&b, "node: node-%d\ndir: %s\nconsole: {listen: %q}\n%s", i+1, n.dir, n.console, c.settings)
	if i == 0 {
		b.WriteString(c.firstSettings)
	}
	if c.external {
		fmt.Fprintf(&b, "external: {listen: %q, trustedProxies: [127.0.0.1]}\n", n.external)
	}
	b.WriteString(debugSetting(i + 1))
	fmt.Fprintf(&b, "replication:\n  id: %d\n  founders: [1, 2, 3]\n  nodes:\n", i+1)
	for k, other := range c.nodes {
		brokers, _ := json.Marshal(other.brokers) // it cannot fail
		fmt.Fprintf(&b, "    - {id: %d, listen: %q, nameServer: %q, grpc: %q, brokers: %s}\n", k+1, other.listen,
			other.nameServer, other.grpcAddr, brokers)
	}
	return b.String()
}

// debugSetting returns the setting for a node's pprof port, if BENCH_DEBUG has all but the last digit of that port.
func debugSetting(node int) string {
	if p := os.Getenv("BENCH_DEBUG"); p != "" {
		return fmt.Sprintf("debug: {listen: \"127.0.0.1:%s%d\"}\n", p, node)
	}
	return ""
}

func (c *cluster) start(i int) error {
	n := c.nodes[i]
	t, err := spawn(n.name, c.dir, n.addr, c.binary, "serve", "--config", n.conf)
	if err != nil {
		return err
	}
	n.target = t
	return nil
}

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.target.stop()
	}
}

var masterOf = regexp.MustCompile(`"?0"?:"([^"]+)"`)

// leaderBy returns the index of the node that leads a broker group, according to one name server.
func (c *cluster) leaderBy(nameServer, group string) (int, bool) {
	client := rpc.Client{Addr: nameServer, Timeout: time.Second}
	defer client.Close()
	f, err := client.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: group}}, nil)
	if err != nil || f.Code != 0 {
		return 0, false
	}
	m := masterOf.FindSubmatch(f.Body)
	if m == nil {
		return 0, false
	}
	for i, n := range c.nodes {
		if n.brokers[group] == string(m[1]) {
			return i, true
		}
	}
	return 0, false
}

// settledOn waits until the node with the given index, which is its preferred leader, leads a broker group.
func (c *cluster) settledOn(group string, node int) error {
	for end := time.Now().Add(90 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if leader, ok := c.leaderBy(c.nodes[node].nameServer, group); ok && leader == node {
			return nil
		}
	}
	return fmt.Errorf("the leader of %s did not move to node %d", group, node+1)
}
