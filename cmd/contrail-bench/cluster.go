package main

import (
	"errors"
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
}

// cluster is several nodes on this machine.
type cluster struct {
	binary, dir   string
	settings      string // additional YAML for each node
	firstSettings string // the same for the first node only
	external      bool   // whether the nodes open their external listeners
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
		err = c.settled(90 * time.Second)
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
		fmt.Fprintf(&b, "    - {id: %d, listen: %q, nameServer: %q, grpc: %q, brokers: {%s: %q}}\n", k+1, other.listen,
			other.nameServer, other.grpcAddr, clusterGroup, other.addr)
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

// leader polls the name servers for the leader of the broker group, and returns its index.
func (c *cluster) leader(timeout time.Duration) (int, error) {
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for _, n := range c.nodes {
			if i, ok := c.leaderBy(n.nameServer); ok {
				return i, nil
			}
		}
	}
	return 0, errors.New("the broker group has no leader")
}

func (c *cluster) leaderBy(nameServer string) (int, bool) {
	client := rpc.Client{Addr: nameServer, Timeout: time.Second}
	defer client.Close()
	f, err := client.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: clusterGroup}}, nil)
	if err != nil || f.Code != 0 {
		return 0, false
	}
	m := masterOf.FindSubmatch(f.Body)
	if m == nil {
		return 0, false
	}
	for i, n := range c.nodes {
		if n.addr == string(m[1]) {
			return i, true
		}
	}
	return 0, false
}

// settled waits until the first node, which is the preferred leader, leads.
func (c *cluster) settled(timeout time.Duration) error {
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if i, err := c.leader(timeout); err == nil && i == 0 {
			return nil
		}
	}
	return errors.New("the broker group's leader did not move to node 1")
}
