package change

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// How often a host calls Reconcile and Balance.
const (
	ReconcileInterval = 500 * time.Millisecond
	BalanceInterval   = time.Second
)

// StepTimeout is how long a method of Replica waits for the group's log.
const StepTimeout = 3 * time.Second

// A Host is the node on which an Executor runs.
type Host interface {
	Now() time.Time
	Sleep(context.Context, time.Duration)
	Disk() vfs.FS // holds the saved topology

	// Nodes returns the last known status of each node, including itself.
	Nodes() []inspect.NodeHealth
	// Send passes a change to Executor.Handle on a node. Without a response, the error has CodeServiceNotAvailable. Its text
	// then starts with service.OutcomeUnknown if a relayed change may have arrived.
	Send(ctx context.Context, node uint64, timeout time.Duration, c inspect.ClusterChange) ([]byte, *service.Error)
	// CopyShared copies the meta group's other contents from a node, for a host that does not get that group's log.
	CopyShared(node uint64)

	// Replicas returns the open replicas, that of the meta group first.
	Replicas() []Replica
	CanListen(addr string) error
	Open(context.Context, topology.Group) error
	Close(ctx context.Context, group string)
}

// A Replica is the host's replica of one broker group. It is empty if the node is not a member.
type Replica interface {
	Name() string
	Addr() string              // that clients dial
	Service() *service.Service // only for reading
	State() inspect.BrokerGroup
	// Topics lists the group's topics, from another node if necessary.
	Topics(context.Context) ([]inspect.Topic, error)
	Record(journal.Event)
	Route(retired bool)

	// These are for the leader.
	Transfer(to uint64)
	Barrier(context.Context) error
	ChangeMembership(context.Context, shard.MemberChange) error
	RequestMembers(context.Context, shard.MemberRequest) error
	ChangeFreeze(context.Context, shard.FreezeChange) error
	PutTopic(context.Context, catalog.Topic) *service.Error // waits for up to meta.ChangeTimeout
}

// Options is the configuration of an Executor.
type Options struct {
	Layout     groups.Layout
	Founders   []uint64                  // the cluster's initial members
	Preferred  func(group string) uint64 // the configured leader of a broker group
	Reserved   []string                  // addresses that an added broker group must not get
	CheckName  func(group string) error  // rejects a name that the configuration rules out for an added broker group
	HasStandby bool
	// Features are asked before a broker group is retired or removed, in addition to those in the group's own service.
	Features []inspect.Feature
	// MovedKeys, if not nil, returns the obstacles to moving the keys of a broker group's topics, as retiring it does.
	MovedKeys func(group string) []inspect.Obstacle
	Describe  func(*inspect.Obstacle) // fills in the English texts
	// FinishTrail, if not nil, returns once the trail has all of a broker group's records so far. If the group is frozen, it notes in the
	// trail that nothing follows as long as the topology has that version.
	FinishTrail func(ctx context.Context, group string, version uint64, frozen bool) error
	// Audit appends to the audit log, and returns once that is committed.
	Audit func(context.Context, *audit.Batch) error
	Times plan.Times
	Bug   inject.Switch
	Log   *slog.Logger
}

// An Executor changes the cluster on behalf of one node.
type Executor struct {
	Options
	host    Host
	store   *meta.TopologyStore
	cluster topology.Cluster
	named   []uint64 // see plan.State.Named

	mu       sync.Mutex           // never held during a call of the host
	frozenAt map[string]time.Time // see plan.Group.FrozenAt
	unsaved  bool                 // whether the last attempt to save the topology failed

	// Owned by Reconcile.
	fetchedAt  time.Time               // when the topology was last fetched from other nodes
	reportedAt map[string]time.Time    // when a group's learner last had an event
	warnedAt   map[plan.Goal]time.Time // when a failed step toward a goal was last logged as a warning

	// Owned by Balance.
	transfers    map[string]*transferBackoff
	reachability reachability
}

// New returns the executor of a node that belongs to a cluster. store holds the topology that the node has saved.
func New(host Host, store *meta.TopologyStore, o Options) *Executor {
	e := &Executor{Options: o, host: host, store: store, frozenAt: map[string]time.Time{}, reportedAt: map[string]time.Time{},
		warnedAt: map[plan.Goal]time.Time{}, transfers: map[string]*transferBackoff{}}
	e.cluster = topology.Cluster{Nodes: o.Layout.IDs(), Groups: slices.Sorted(maps.Keys(o.Layout.Node(o.Layout.Self).Brokers))}
	for _, n := range o.Layout.Nodes {
		if hostport.HasName(n.Brokers[e.cluster.Groups[0]]) {
			e.named = append(e.named, n.ID)
		}
	}
	return e
}

// Observe returns the planner's input.
func (e *Executor) Observe() *plan.State {
	s := &plan.State{Self: e.Layout.Self, Now: e.host.Now(), Topology: e.store.Current(), Layout: e.cluster, Nodes: e.host.Nodes(),
		Named: e.named, Failed: map[string]string{}, HasStandby: e.HasStandby, Times: e.Times, Bug: e.Bug}
	for _, r := range e.host.Replicas() {
		svc := r.Service()
		g := plan.Group{BrokerGroup: r.State(), Raft: svc.Shard().Status(), Preferred: e.Preferred(r.Name())}
		g.Retired = svc.Members.Retired.Load()
		g.Frozen = !g.Elsewhere && svc.Shard().Frozen()
		g.FrozenAt = e.noteFrozen(g.Name, g.Raft.Leads && g.Frozen, s.Now)
		if !g.Elsewhere { // a removed replica keeps the request that removed it
			g.Request = svc.Shard().RequestedMembers()
		}
		s.Groups = append(s.Groups, g)
	}
	for name, cause := range e.store.Failed.Range {
		s.Failed[name.(string)] = cause.(string)
	}
	return s
}

// replica returns the host's replica of a broker group, or nil.
func (e *Executor) replica(group string) Replica {
	for _, r := range e.host.Replicas() {
		if r.Name() == group {
			return r
		}
	}
	return nil
}

func (e *Executor) meta() Replica { return e.host.Replicas()[0] }
