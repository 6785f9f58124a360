package change

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
)

const (
	portStep     = 10 // distance between the ports of consecutive broker groups on a node
	portTries    = 10
	offerTimeout = time.Second // so that an unresponsive node leaves time to commit the change
)

// addGroup returns p with a new broker group, for which it gets an address from each node. If the group exists, it
// corrects the addresses that c names. It fills in c.Nodes if that is empty.
func (e *Executor) addGroup(ctx context.Context, p topology.Topology, c *inspect.ClusterChange) (topology.Topology, error) {
	layout := e.cluster
	old, exists := p.Group(c.Group)
	if len(c.Nodes) == 0 {
		c.Nodes = slices.Clone(e.Founders)
	}
	slices.Sort(c.Nodes)
	for id := range c.Addrs {
		if !slices.Contains(layout.Nodes, id) {
			return p, fmt.Errorf("an address is given for node %d, but the cluster has nodes %v", id, layout.Nodes)
		}
	}
	g := topology.Group{Name: c.Group, InitialMembers: c.Nodes, AddedAt: e.host.Now().UnixMilli()}
	if exists {
		if _, err := p.AddGroup(layout, g); err != nil { // the initial members differ
			return p, err
		}
		return e.correctAddrs(ctx, p, old, c.Addrs)
	}
	err := errors.Join(topology.CheckName(c.Group), topology.CheckInitialMembers(layout, c.Nodes),
		e.CheckName(c.Group))
	if err == nil {
		g.Addrs, err = e.collectAddrs(ctx, p, c)
	}
	if err != nil {
		return p, err
	}
	return p.AddGroup(layout, g)
}

// correctAddrs returns p with other addresses for g. Each node must agree to its new address.
func (e *Executor) correctAddrs(ctx context.Context, p topology.Topology, g topology.Group, addrs map[uint64]string) (topology.Topology, error) {
	for _, id := range slices.Sorted(maps.Keys(addrs)) {
		if addrs[id] == g.Addrs[id] {
			continue
		}
		offered, rejected := e.requestOffer(ctx, id, g.Name, addrs[id], true)
		if rejected != nil {
			return p, fmt.Errorf("node %d: %s", id, rejected.Text)
		}
		if offered != addrs[id] {
			return p, fmt.Errorf("node %d already serves broker group %s at %s; only an address that the node cannot open can be changed",
				id, g.Name, offered)
		}
		var err error
		if p, err = p.SetAddr(e.cluster, g.Name, id, offered); err != nil {
			return p, err
		}
	}
	return p, nil
}

// collectAddrs returns each node's address for a new broker group. This node proposes them, because only the meta group's
// leader is sure to know the addresses of all earlier groups.
func (e *Executor) collectAddrs(ctx context.Context, p topology.Topology, c *inspect.ClusterChange) (map[uint64]string, error) {
	addrs, taken := map[uint64]string{}, slices.Clone(e.Reserved) // several nodes may share a host
	for _, peer := range e.Layout.Nodes {
		candidates := []string{c.Addrs[peer.ID]}
		if candidates[0] == "" {
			candidates = nextAddrs(p, &peer, c.Group, slices.AppendSeq(slices.Clone(taken), maps.Values(c.Addrs)))
		} else if slices.Contains(taken, candidates[0]) {
			return nil, fmt.Errorf("node %d: address %s is already in use in the cluster", peer.ID, candidates[0])
		}
		addr, err := e.firstAccepted(ctx, c, peer.ID, candidates)
		if err != nil {
			return nil, err
		}
		addrs[peer.ID] = addr
		taken = append(taken, addr)
	}
	return addrs, nil
}

// firstAccepted returns the first candidate on which a node can listen. An initial member must respond, because
// bootstrapping needs them all. Any other node that is down gets the first candidate.
func (e *Executor) firstAccepted(ctx context.Context, c *inspect.ClusterChange, node uint64, candidates []string) (string, error) {
	cause := "no port is left"
	for _, addr := range candidates {
		offered, rejected := e.requestOffer(ctx, node, c.Group, addr, false)
		switch {
		case rejected == nil:
			return offered, nil
		case rejected.Code != service.CodeServiceNotAvailable:
			cause = rejected.Text
		case slices.Contains(c.Nodes, node):
			return "", fmt.Errorf(
				"node %d is not responding (%s); all initial members %v are needed to create broker group %s, so choose nodes that are running and add the others later",
				node, rejected.Text, c.Nodes, c.Group)
		default:
			return addr, nil
		}
	}
	return "", fmt.Errorf("node %d: %s; specify a free address with --address", node, cause)
}

func (e *Executor) requestOffer(ctx context.Context, node uint64, group, addr string, corrects bool) (string, *service.Error) {
	offered, rejected := e.host.Send(ctx, node, offerTimeout,
		inspect.ClusterChange{Kind: inspect.Offer, Group: group, Addrs: map[uint64]string{node: addr}, Corrects: corrects})
	return string(offered), rejected
}

// nextAddrs returns up to portTries addresses above a node's highest broker port that are neither in p nor in taken.
func nextAddrs(p topology.Topology, node *groups.Node, group string, taken []string) (free []string) {
	host, last := "", 0
	addrs := slices.Collect(maps.Values(node.Brokers))
	for _, g := range p.Groups {
		addrs = append(addrs, g.Addrs[node.ID])
	}
	for _, a := range addrs {
		at, text, err := net.SplitHostPort(a)
		port, bad := strconv.Atoi(text)
		if err == nil && bad == nil && port >= last {
			host, last = at, port
		}
	}
	for port := last + portStep; port <= math.MaxUint16 && len(free) < portTries; port += portStep {
		addr := net.JoinHostPort(host, strconv.Itoa(port))
		if p.CheckAddr(group, node.ID, addr) == nil && !slices.Contains(taken, addr) {
			free = append(free, addr)
		}
	}
	return free
}

// offer returns an address on which this node can listen for a broker group: the current one if the group is
// running, else the one that c requests, else the next free one. It fails if the requested address is in use.
func (e *Executor) offer(c inspect.ClusterChange) (string, error) {
	self, p := e.Layout.Self, e.store.Current()
	if r := e.replica(c.Group); r != nil {
		return r.Addr(), nil
	}
	if _, failed := e.store.Failed.Load(c.Group); c.Corrects && !failed { // it may be about to open the old address
		return "", fmt.Errorf("broker group %s is still starting; try again", c.Group)
	}
	if requested := c.Addrs[self]; requested != "" {
		return requested, e.host.CanListen(requested)
	}
	err := errors.New("no port is left")
	for _, addr := range nextAddrs(p, e.Layout.Node(self), c.Group, e.Reserved) {
		if err = e.host.CanListen(addr); err == nil {
			return addr, nil
		}
	}
	return "", fmt.Errorf("%w; specify a free address with --address", err)
}
