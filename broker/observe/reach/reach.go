// Package reach finds the hosts that keep fetching routes but do not connect to a broker. That usually means that the
// addresses in the routes cannot be reached from their network.
//
// Each node has a Tracker. A host may fetch its routes from one node and connect to another, so Unreached needs the
// reports of all nodes. The package starts no goroutines and never reads the clock.
package reach

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Limits and thresholds.
const (
	MaxHosts     = 50_000           // hosts that one node tracks
	Window       = 10 * time.Minute // how long a host is remembered after its last activity
	minFetches   = 3
	minWait      = 15 * time.Second // since the first fetch; a client connects within seconds of its start
	grace        = 2 * time.Minute  // a host counts as connected for this long after its last contact with a broker
	maxAddresses = 16               // remembered for one host
)

// A Source is a host that uses one protocol, "remoting" or "grpc". The two protocols have different routes.
type Source struct {
	Host     netip.Addr `json:"host"`
	Protocol string     `json:"protocol"`
}

// Fetches describes the route requests that a source has made since its last contact with a broker.
type Fetches struct {
	Source
	Count     int       `json:"count"`
	First     time.Time `json:"first"`
	Last      time.Time `json:"last"`
	Addresses []string  `json:"addresses"` // in the latest route
	External  bool      `json:"external"`  // whether the latest request came through the external listener
}

// A Contact is the last time that a source was in contact with a broker.
type Contact struct {
	Source
	At time.Time `json:"at"`
}

type state struct {
	fetches Fetches
	open    int // connections to a broker
	contact time.Time
}

// A Tracker records the route requests and broker connections that one node sees. The zero value is ready for concurrent
// use, and a nil Tracker records nothing.
type Tracker struct {
	mu      sync.Mutex
	sources map[Source]*state
	pruned  time.Time
	full    time.Time // when a host was last left out because of MaxHosts
}

// stateLocked returns the state of s. If the tracker is full, that state is not stored.
func (t *Tracker) stateLocked(now time.Time, s Source) *state {
	if now.Sub(t.pruned) > time.Minute {
		t.pruned = now
		maps.DeleteFunc(t.sources, func(_ Source, k *state) bool {
			return k.open == 0 && now.Sub(k.contact) > Window+grace && now.Sub(k.fetches.Last) > Window
		})
	}
	k := t.sources[s]
	switch {
	case k != nil:
	case len(t.sources) >= MaxHosts:
		k, t.full = new(state), now
	default:
		if t.sources == nil {
			t.sources = map[Source]*state{}
		}
		k = new(state)
		t.sources[s] = k
	}
	return k
}

// Routed records that s has been given a route. addresses returns the route's addresses, and is called only if s is not
// connected to this node.
func (t *Tracker) Routed(now time.Time, s Source, external bool, addresses func() []string) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.stateLocked(now, s)
	if k.open > 0 {
		return
	}
	f, all := &k.fetches, slices.Compact(slices.Sorted(slices.Values(addresses())))
	if now.Sub(f.Last) > Window {
		*f = Fetches{Source: s, First: now}
	}
	f.Count++
	f.Last, f.External, f.Addresses = now, external, slices.Clone(all[:min(len(all), maxAddresses)])
}

// Reached records that s has opened a connection to a broker (change 1), closed one (-1), or made a single call (0).
func (t *Tracker) Reached(now time.Time, s Source, change int) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.stateLocked(now, s)
	*k = state{open: max(0, k.open+change), contact: now}
}

// SawAny reports whether any source has ever been recorded. Old sources are forgotten only when another is recorded.
func (t *Tracker) SawAny() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.sources) > 0
}

// A Report is a copy of a Tracker's state.
type Report struct {
	At       time.Time `json:"at"` // by the clock that the other times are from
	Fetches  []Fetches `json:"fetches"`
	Contacts []Contact `json:"contacts"`
	Full     bool      `json:"full"` // whether hosts are missing because of MaxHosts
}

// Report returns the tracker's state.
func (t *Tracker) Report(now time.Time) Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := Report{At: now, Full: now.Sub(t.full) <= Window}
	for s, k := range t.sources {
		if now.Sub(k.fetches.Last) <= Window {
			r.Fetches = append(r.Fetches, k.fetches)
		}
		if k.open > 0 {
			r.Contacts = append(r.Contacts, Contact{s, now})
		} else if !k.contact.IsZero() {
			r.Contacts = append(r.Contacts, Contact{s, k.contact})
		}
	}
	return r
}

// Unreached returns the sources that keep fetching routes without contacting a broker, sorted by host. The reports must
// have been taken at about the same moment, which is now by the caller's clock.
func Unreached(now time.Time, reports []Report) (all []Fetches) {
	fetches, contacts := map[Source]Fetches{}, map[Source]time.Time{}
	for _, r := range reports {
		skew := now.Sub(r.At)
		for _, c := range r.Contacts {
			if at := c.At.Add(skew); at.After(contacts[c.Source]) {
				contacts[c.Source] = at
			}
		}
		for _, f := range r.Fetches {
			f.First, f.Last = f.First.Add(skew), f.Last.Add(skew)
			if other, ok := fetches[f.Source]; ok {
				f = merge(f, other)
			}
			fetches[f.Source] = f
		}
	}
	for s, f := range fetches {
		if f.Count >= minFetches && now.Sub(f.First) >= minWait && f.Last.Sub(contacts[s]) > grace {
			all = append(all, f)
		}
	}
	slices.SortFunc(all, func(a, b Fetches) int { return cmp.Or(a.Host.Compare(b.Host), cmp.Compare(a.Protocol, b.Protocol)) })
	return all
}

func merge(a, b Fetches) Fetches {
	if b.Last.After(a.Last) {
		a, b = b, a
	}
	if b.First.Before(a.First) {
		a.First = b.First
	}
	a.Count += b.Count
	return a
}
