package node

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// peers are the addresses of the cluster's nodes. Those that are given by names are looked up when somebody comes whom
// nobody knows, at most every peersEvery: a node may come back with another address.
type peers struct {
	nodes  []config.ReplicationNode
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu struct {
		sync.Mutex
		known map[netip.Addr]bool
		at    time.Time // of the last look
	}
}

const (
	peersEvery = time.Second
	peersWait  = time.Second
)

func peersOf(c *config.Config) *peers {
	return &peers{nodes: c.Replication.Nodes, lookup: net.DefaultResolver.LookupNetIP}
}

// has says that an address is a node's.
func (p *peers) has(a netip.Addr) bool {
	if p == nil || len(p.nodes) == 0 {
		return false
	}
	a = a.Unmap()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mu.known[a] && time.Since(p.mu.at) >= peersEvery {
		p.mu.known, p.mu.at = p.addresses(), time.Now()
	}
	return p.mu.known[a]
}

func (p *peers) addresses() map[netip.Addr]bool {
	ctx, cancel := context.WithTimeout(context.Background(), peersWait)
	defer cancel()
	known := map[netip.Addr]bool{}
	for _, n := range p.nodes {
		host, _, _ := net.SplitHostPort(n.Listen)
		all, _ := p.lookup(ctx, "ip", host) // an ip is its own; who is not found is none
		for _, a := range all {
			known[a.Unmap()] = true
		}
	}
	return known
}
