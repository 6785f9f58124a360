package hostport

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	lookupTimeout = time.Second
	lookupTTL     = 30 * time.Second
	maxLookups    = 64 // remembered names; all are forgotten when there are more
)

// A Resolver looks up host names, and remembers the results for a while. It is safe for concurrent use, and the zero value is ready
// to use.
type Resolver struct {
	mu     sync.Mutex
	byName map[string]lookup
}

type lookup struct {
	ip netip.Addr // the zero value after a failure
	at time.Time
}

// AddrPort returns the IP address and port of addr, or the zero value if addr is invalid or its name does not resolve. Like Java, it
// prefers IPv4.
func (r *Resolver) AddrPort(addr string) netip.AddrPort {
	var ip netip.Addr
	if HasName(addr) {
		host, _, _ := net.SplitHostPort(addr)
		ip = r.resolve(host)
	}
	at, err := AddrPort(addr, ip)
	if err != nil || !at.IsValid() {
		return netip.AddrPort{}
	}
	return at
}

func (r *Resolver) resolve(host string) netip.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l, ok := r.byName[host]; ok && time.Since(l.at) < lookupTTL {
		return l.ip
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	l := lookup{at: time.Now()}
	if all, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host); len(all) > 0 {
		l.ip = all[max(0, slices.IndexFunc(all, func(ip netip.Addr) bool { return ip.Unmap().Is4() }))].Unmap()
	}
	if r.byName == nil || len(r.byName) >= maxLookups {
		r.byName = map[string]lookup{}
	}
	r.byName[host] = l
	return l.ip
}
