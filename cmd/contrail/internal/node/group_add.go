package node

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

const (
	portStep     = 10 // distance between the ports of consecutive broker groups on a node
	portTries    = 10
	offerTimeout = time.Second // so that an unresponsive node leaves time to commit the change
)

// addGroup returns p with a new broker group, for which it gets an address from each node. If the group exists, it
// corrects the addresses that c names. It fills in c.Nodes if that is empty.
func (n *node) addGroup(p topology.Topology, c *inspect.ClusterChange, now int64) (topology.Topology, error) {
	layout := n.layout()
	old, exists := p.Group(c.Group)
	if len(c.Nodes) == 0 {
		c.Nodes = n.conf.Replication.InitialMembers()
	}
	slices.Sort(c.Nodes)
	for id := range c.Addrs {
		if !slices.Contains(layout.Nodes, id) {
			return p, fmt.Errorf("an address is given for node %d, but the cluster has nodes %v", id, layout.Nodes)
		}
	}
	g := topology.Group{Name: c.Group, InitialMembers: c.Nodes, AddedAt: now}
	if exists {
		if _, err := p.AddGroup(layout, g); err != nil { // the initial members differ
			return p, err
		}
		return n.correctAddrs(p, old, c.Addrs)
	}
	err := errors.Join(topology.CheckName(c.Group), topology.CheckInitialMembers(layout, c.Nodes),
		n.conf.External.CheckPortOf(c.Group))
	if err == nil {
		g.Addrs, err = n.collectAddrs(p, c)
	}
	if err != nil {
		return p, err
	}
	return p.AddGroup(layout, g)
}

// correctAddrs returns p with other addresses for g. Each node must agree to its new address.
func (n *node) correctAddrs(p topology.Topology, g topology.Group, addrs map[uint64]string) (topology.Topology, error) {
	for _, id := range slices.Sorted(maps.Keys(addrs)) {
		if addrs[id] == g.Addrs[id] {
			continue
		}
		offered, rejected := n.requestOffer(id, g.Name, addrs[id], true)
		if rejected != nil {
			return p, fmt.Errorf("node %d: %s", id, rejected.Text)
		}
		if offered != addrs[id] {
			return p, fmt.Errorf("node %d already serves broker group %s at %s; only an address that the node cannot open can be changed",
				id, g.Name, offered)
		}
		var err error
		if p, err = p.SetAddr(n.layout(), g.Name, id, offered); err != nil {
			return p, err
		}
	}
	return p, nil
}

// collectAddrs returns each node's address for a new broker group. This node proposes them, because only the meta group's
// leader is sure to know the addresses of all earlier groups.
func (n *node) collectAddrs(p topology.Topology, c *inspect.ClusterChange) (map[uint64]string, error) {
	addrs, taken := map[uint64]string{}, n.conf.ReservedAddresses() // several nodes may share a host
	for _, peer := range n.conf.Replication.Nodes {
		candidates := []string{c.Addrs[peer.ID]}
		if candidates[0] == "" {
			candidates = nextAddrs(p, &peer, c.Group, slices.AppendSeq(slices.Clone(taken), maps.Values(c.Addrs)))
		} else if slices.Contains(taken, candidates[0]) {
			return nil, fmt.Errorf("node %d: address %s is already in use in the cluster", peer.ID, candidates[0])
		}
		addr, err := n.firstAccepted(c, peer.ID, candidates)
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
func (n *node) firstAccepted(c *inspect.ClusterChange, node uint64, candidates []string) (string, error) {
	cause := "no port is left"
	for _, addr := range candidates {
		offered, rejected := n.requestOffer(node, c.Group, addr, false)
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

func (n *node) requestOffer(node uint64, group, addr string, corrects bool) (string, *service.Error) {
	offered, rejected := requestChange(n.groups.Addr(n.groups.Meta().Name, node), offerTimeout,
		inspect.ClusterChange{Kind: inspect.Offer, Group: group, Addrs: map[uint64]string{node: addr}, Corrects: corrects})
	return string(offered), rejected
}

// nextAddrs returns up to portTries addresses above a node's highest broker port that are neither in p nor in taken.
func nextAddrs(p topology.Topology, node *config.ReplicationNode, group string, taken []string) (free []string) {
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

// offerAddr returns an address on which this node can listen for a broker group: the current one if the group is
// running, else the one that c requests, else the next free one. It fails if the requested address is in use.
func (n *node) offerAddr(c inspect.ClusterChange) (string, error) {
	r := &n.conf.Replication
	if b := n.groups.Find(c.Group); b != nil {
		return b.Advertised, nil
	}
	if _, failed := n.groups.Topo.Failed.Load(c.Group); c.Corrects && !failed { // it may be about to open the old address
		return "", fmt.Errorf("broker group %s is still starting; try again", c.Group)
	}
	if requested := c.Addrs[r.ID]; requested != "" {
		return requested, checkAddrFree(requested)
	}
	err := errors.New("no port is left")
	for _, addr := range nextAddrs(n.groups.Topology(), r.Node(r.ID), c.Group, n.reservedAddresses()) {
		if err = checkAddrFree(addr); err == nil {
			return addr, nil
		}
	}
	return "", fmt.Errorf("%w; specify a free address with --address", err)
}

func checkAddrFree(addr string) error {
	l, err := net.Listen("tcp", hostport.Listen(addr))
	if err != nil {
		return err
	}
	return l.Close()
}
