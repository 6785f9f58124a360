package groups

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Hosts recognizes the IP addresses of the cluster's nodes. A node may restart with a new address,
// so an unknown address triggers a DNS lookup, at most once per peerLookupInterval.
type Hosts struct {
	nodes  []Node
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

// NewHosts returns the Hosts of the given nodes.
func NewHosts(nodes []Node) *Hosts {
	return &Hosts{nodes: nodes, lookup: net.DefaultResolver.LookupNetIP}
}

// Has reports whether a belongs to a node of the cluster.
func (p *Hosts) Has(a netip.Addr) bool {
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

func (p *Hosts) addresses() map[netip.Addr]bool {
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
