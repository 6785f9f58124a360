package harness

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// Broker returns the address of the node's replica of the first broker group.
func (n *Node) Broker() string { return n.Brokers[Groups[0]] }

// Contrail runs a contrail command against the node. The command must succeed.
func (n *Node) Contrail(args ...string) string {
	n.c.t.Helper()
	return Contrail(n.c.t, append(args, "--broker", n.Broker())...)
}

// AwaitStatus waits until the node reports a state of the cluster that satisfies ok.
func (n *Node) AwaitStatus(what string, ok func(*inspect.Cluster) bool) {
	n.c.t.Helper()
	testenv.Await(n.c.t, what, func() error {
		client := rpc.Client{Addr: n.Broker(), Timeout: 5 * time.Second}
		defer client.Close()
		f, err := client.Do(wire.BrokerClusterInfo, nil, nil)
		if err != nil {
			return err
		}
		var s inspect.Cluster
		if err := json.Unmarshal(f.Body, &s); err != nil {
			return err
		}
		return Unless(len(s.Nodes) == len(n.c.Nodes) && ok(&s), "%+v", s)
	})
}

// Settled reports whether a broker group has a leader and exactly the given number of active voting replicas.
func Settled(s *inspect.Cluster, group string, replicas int) bool {
	i := slices.IndexFunc(s.Groups, func(g inspect.BrokerGroup) bool { return g.Name == group })
	if i < 0 || s.Groups[i].Leader == 0 || len(s.Groups[i].Members) != replicas {
		return false
	}
	return !slices.ContainsFunc(s.Groups[i].Members,
		func(m inspect.BrokerMember) bool { return !m.Active || m.State == "learner" })
}

// Balanced reports whether each broker group is led by its preferred node, which for Groups[i] is Nodes[i].
func (c *Cluster) Balanced() bool {
	for i, g := range Groups {
		if !c.Nodes[i].Leads(g) {
			return false
		}
	}
	return true
}

// AwaitBalanced waits until each broker group is led by its preferred node; see Balanced.
func (c *Cluster) AwaitBalanced() {
	c.t.Helper()
	testenv.Await(c.t, "each node to lead one broker group", func() error { return Unless(c.Balanced(), "not balanced") })
}

// AwaitInSync waits until every console responds and the leaders report all replicas as in sync.
func (c *Cluster) AwaitInSync() {
	c.t.Helper()
	testenv.Await(c.t, "all replicas to be in sync", func() error {
		inSync := 0
		for _, n := range c.Nodes {
			var body []byte
			for _, path := range []string{"/", "/api/v1/overview", "/api/v1/groups", "/metrics"} {
				var err error
				body, err = Get(n.Console, path)
				if err != nil {
					return err
				}
			}
			for l := range strings.Lines(string(body)) {
				if strings.HasPrefix(l, "contrail_broker_group_member_in_sync{") && strings.HasSuffix(l, " 1\n") {
					inSync++
				}
			}
		}
		return Unless(inSync == 3*len(Groups), "%d are in sync", inSync)
	})
}

// Endpoints returns the gRPC addresses of all nodes, in the format that the gRPC clients take.
func (c *Cluster) Endpoints() string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.GRPC)
	}
	return strings.Join(all, ";")
}
