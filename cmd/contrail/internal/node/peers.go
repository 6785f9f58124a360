package node

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// peers recognizes the IP addresses of the cluster's nodes. A node may restart with a new address,
// so an unknown address triggers a DNS lookup, at most once per peerLookupInterval.
type peers struct {
	nodes  []config.ReplicationNode
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu struct {
		sync.Mutex
		known map[netip.Addr]bool
		at    time.Time // of the last lookup
	}
}

const (
	peerLookupInterval = time.Second
	peerLookupTimeout  = time.Second
)

func peersOf(c *config.Config) *peers {
	return &peers{nodes: c.Replication.Nodes, lookup: net.DefaultResolver.LookupNetIP}
}

// has reports whether a belongs to a node of the cluster.
func (p *peers) has(a netip.Addr) bool {
	if p == nil || len(p.nodes) == 0 {
		return false
	}
	a = a.Unmap()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mu.known[a] && time.Since(p.mu.at) >= peerLookupInterval {
		p.mu.known, p.mu.at = p.addresses(), time.Now()
	}
	return p.mu.known[a]
}

func (p *peers) addresses() map[netip.Addr]bool {
	ctx, cancel := context.WithTimeout(context.Background(), peerLookupTimeout)
	defer cancel()
	known := map[netip.Addr]bool{}
	for _, n := range p.nodes {
		host, _, _ := net.SplitHostPort(n.Listen)
		all, _ := p.lookup(ctx, "ip", host) // an IP resolves to itself; skip names that fail
		for _, a := range all {
			known[a.Unmap()] = true
		}
	}
	return known
}
