package groups

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/protocol/grpcapi"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/replica/topology"
)

// A Set holds this node's replicas. Fill in the exported fields before the first port opens.
type Set struct {
	Layout
	Dir          string // the data directory
	SegmentBytes int64
	// Mapped is true if a single node advertises an address that it may not be able to dial, as inside a container.
	Mapped     bool
	HasStandby bool        // whether the cluster is one of two sites
	Site       *site.Agent // nil without site settings
	Net        *Network    // nil on a single node
	Log        *slog.Logger

	Mapping PortMapping
	Topo    meta.TopologyStore
	Started atomic.Bool // set once the broker role has started

	mu      sync.Mutex
	list    atomic.Pointer[[]*Replica] // copy on write
	removed []*Replica                 // their logs stay open until the node stops; guarded by mu
	leaders leaderReports
	fitness atomic.Pointer[fitness]   // nil until this node is first unfit
	disk    atomic.Pointer[DiskSpace] // nil until MeasureDisk is first called
	metaLed atomic.Pointer[time.Time] // when the meta group last had a leader
	offered sync.Map                  // name → servedRead; see Offer
}

// All returns the replicas: first those of the configured broker groups, then those added at run time. Do not modify the result.
func (s *Set) All() []*Replica {
	if p := s.list.Load(); p != nil {
		return *p
	}
	return nil
}

// Meta returns the replica of the meta group, or nil on a node without the broker role.
func (s *Set) Meta() *Replica {
	if all := s.All(); len(all) > 0 {
		return all[0]
	}
	return nil
}

// Find returns the replica of a broker group, or nil.
func (s *Set) Find(name string) *Replica {
	for _, b := range s.All() {
		if b.Name == name {
			return b
		}
	}
	return nil
}

// Add inserts b at its place in the topology's added groups, even if it starts late. gRPC sends choose the queue of a message
// group by this order, so it must be the same on all nodes.
func (s *Set) Add(b *Replica, added ...topology.Group) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rank := func(b *Replica) int {
		return slices.IndexFunc(added, func(g topology.Group) bool { return g.Name == b.Name })
	}
	grown := append(slices.Clone(s.All()), b)
	slices.SortStableFunc(grown, func(x, y *Replica) int { return rank(x) - rank(y) })
	s.list.Store(&grown)
}

// Remove takes b out of the set. Stop still closes it.
func (s *Set) Remove(b *Replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(s.All()), func(other *Replica) bool { return other == b })
	s.list.Store(&rest)
	s.removed = append(s.removed, b)
}

func (s *Set) withRemoved() []*Replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.All(), s.removed)
}

// Stop stops the replicas in reverse start order.
func (s *Set) Stop(ctx context.Context) (err error) {
	all := s.withRemoved()
	for i := len(all) - 1; i >= 0; i-- {
		err = errors.Join(err, all[i].Stops.Stop(ctx))
	}
	return err
}

// Topology returns the newest cluster topology that this node knows.
func (s *Set) Topology() topology.Topology {
	return s.Topo.Current()
}

// Names returns the names of the broker groups, in the order of All.
func (s *Set) Names() (names []string) {
	for _, b := range s.All() {
		names = append(names, b.Name)
	}
	return names
}

// Born returns when the first broker group was created, or 0 if that is unknown.
func (s *Set) Born() int64 {
	if all := s.All(); len(all) > 0 {
		return all[0].Born()
	}
	return 0
}

// LedBy returns the broker groups that a node leads, as far as this node knows.
func (s *Set) LedBy(id uint64) (names []string) {
	for _, b := range s.All() {
		if s.Leader(b) == id {
			names = append(names, b.Name)
		}
	}
	return names
}

// HoldsReplica reports whether a node holds a replica of any broker group, as far as this node knows.
func (s *Set) HoldsReplica(id uint64) bool {
	return slices.ContainsFunc(s.All(), func(b *Replica) bool {
		if g, ok := s.Remote(b); ok {
			return g.HasReplicaOn(id)
		}
		return slices.Contains(b.Svc.Shard().Status().Members.Voters, id)
	})
}

// MetaLeaderless returns how long the meta group has had no leader. It must be called several times a second.
func (s *Set) MetaLeaderless() time.Duration {
	now := time.Now()
	if b := s.Meta(); b.Svc.Leads() || s.Leader(b) != 0 || s.metaLed.Load() == nil {
		s.metaLed.Store(&now)
	}
	return now.Sub(*s.metaLed.Load())
}

// ReleasePolls ends all long polls, so that a client that lost its permission does not receive
// another message.
func (s *Set) ReleasePolls() {
	for _, b := range s.All() {
		b.Svc.ReleasePolls()
	}
}

// SiteReplicas implements site.Options.Replicas.
func (s *Set) SiteReplicas() (all []site.Replica) {
	for _, b := range s.All() {
		all = append(all, site.Replica{Name: b.Name, Shard: b.Svc.Shard()})
	}
	return all
}

// RemotingServers returns the remoting ports that are open.
func (s *Set) RemotingServers() (all []*remoting.Server) {
	for _, b := range s.All() {
		if s := b.Remoting.Load(); s != nil {
			all = append(all, s)
		}
	}
	return all
}

// GRPCMembers returns the replicas whose ports are open.
func (s *Set) GRPCMembers() []*grpcapi.Member {
	all := s.All()
	members := make([]*grpcapi.Member, 0, len(all))
	for _, b := range all {
		if m := b.GRPC.Load(); m != nil {
			members = append(members, m)
		}
	}
	return members
}

// LeadsMeta reports whether this node leads the meta group, and so does the work that only one node may do.
func (s *Set) LeadsMeta() bool { return s.Meta().Svc.Leads() }

// OwnClient returns a client of this node's own broker port.
func (s *Set) OwnClient() admin.Client { return admin.Client{Addr: s.OwnAddr()} }
