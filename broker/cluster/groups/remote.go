package groups

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// A cluster may have more nodes than a broker group has replicas, and raft messages reach only the replicas. A node
// without a replica learns the leader from the reports that all nodes exchange every second, and copies the
// topic and consumer group settings from that leader. That is enough to route clients and forward their requests.
// reads.go reads everything else from the replicas. A node whose replica has halted, as on a failed disk, does the same.

const (
	leaderReportTTL = 5 * inspect.ReportInterval // how long a leader's report remains valid
	catalogTimeout  = 10 * time.Second
	confirmTimeout  = time.Second // a send may be waiting
)

// leaderReports holds the latest report from the leader of each broker group that another node leads.
type leaderReports struct {
	mu      sync.RWMutex
	byGroup map[string]leaderReport
}

type leaderReport struct {
	inspect.LedGroup
	at time.Time
}

// AddLeaderReport records the broker groups that another node says it leads.
func (s *Set) AddLeaderReport(led []inspect.LedGroup, now time.Time) {
	r := &s.leaders
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byGroup == nil {
		r.byGroup = map[string]leaderReport{}
	}
	for _, g := range led {
		if old := r.byGroup[g.Name]; g.Term >= old.Term || now.Sub(old.at) > leaderReportTTL {
			r.byGroup[g.Name] = leaderReport{g, now}
		}
	}
}

// Led returns the broker groups that this node leads.
func (s *Set) Led() (led []inspect.LedGroup) {
	for _, b := range s.All() {
		if b.Svc.Leads() {
			led = append(led, inspect.LedGroup{BrokerGroup: b.Svc.Inspect.BrokerGroup(), Catalog: b.Svc.Catalog()})
		}
	}
	return led
}

// Remote returns the leader's last report about b's group. The boolean is true if that report shows that this
// node holds no replica of the group, or if the report is current and this node's replica has halted. The result's Leader
// is 0 if the report is stale.
func (s *Set) Remote(b *Replica) (inspect.LedGroup, bool) {
	s.leaders.mu.RLock()
	r, ok := s.leaders.byGroup[b.Name]
	s.leaders.mu.RUnlock()
	// A removed replica still remembers its last leader, so the local state overrides the report only if its term is
	// newer.
	if b.Svc.Leads() || b.Svc.Leader() != 0 && b.Svc.Term() > r.Term {
		return inspect.LedGroup{}, false
	}
	stale := time.Since(r.at) > leaderReportTTL
	if stale {
		r.Leader, r.NoLeaderSince = 0, r.at.UnixMilli()
	}
	st := b.Svc.Shard().Status()
	replaced := st.Halted && !stale && r.Term >= st.Term
	return r.LedGroup, ok && (replaced || !r.HasReplicaOn(s.Self))
}

// State returns the leader and the replicas of b's group, whether or not this node holds one of them.
func (s *Set) State(b *Replica) inspect.BrokerGroup {
	if g, ok := s.Remote(b); ok {
		g.Elsewhere = !g.HasReplicaOn(s.Self)
		return g.BrokerGroup
	}
	return b.Svc.Inspect.BrokerGroup()
}

// Leader returns the node that leads b's group, or 0 if none is known.
func (s *Set) Leader(b *Replica) uint64 {
	if g, ok := s.Remote(b); ok {
		return g.Leader
	}
	return b.Svc.Leader()
}

// catalogCopy holds the topic and consumer group settings that were copied from a broker group's leader.
type catalogCopy struct {
	state         *catalog.State
	term, version uint64
}

// CopiedCatalog returns the settings of b's group if this node holds no replica of it, and otherwise nil.
func (b *Replica) CopiedCatalog() *catalog.State {
	if c := b.catalogCopy.Load(); c != nil {
		return c.state
	}
	return nil
}

// FollowCatalogs keeps the copied settings current until stop is called.
func (s *Set) FollowCatalogs() (stop func()) {
	if s.Net == nil {
		return func() {}
	}
	stopCopies := rpc.Repeat(inspect.ReportInterval, func(time.Time) {
		for _, b := range s.All() {
			g, ok := s.Remote(b)
			switch old := b.catalogCopy.Load(); {
			case !ok:
				b.catalogCopy.Store(nil)
			case g.Leader != 0 && (old == nil || old.term != g.Term || old.version != g.Catalog):
				state, err := fetchCatalog(s.Addr(b.Name, g.Leader))
				if err != nil {
					s.Log.Warn("cannot copy the settings of a broker group", "broker", b.Name, "err", err)
					continue
				}
				b.catalogCopy.Store(&catalogCopy{state, g.Term, g.Catalog})
			}
		}
	})
	stopProbes := rpc.Repeat(inspect.ReportInterval, func(time.Time) { s.probeRemoteGroups() })
	return func() {
		go stopCopies() // do not delay shutdown for an unresponsive leader
		go stopProbes()
	}
}

func fetchCatalog(addr string) (*catalog.State, error) {
	var all struct {
		Topics map[string]catalog.Topic `json:"topicConfigTable"`
		Groups map[string]catalog.Group `json:"subscriptionGroupTable"`
	}
	var err error
	request := admin.Request(func(code int32, fields ...rpc.Field) ([]byte, error) {
		return admin.DoWith(admin.BrokerAt(addr, catalogTimeout), code, nil, fields...)
	})
	for _, code := range []int32{wire.AllTopicConfig, wire.AllGroupConfig} {
		err = errors.Join(err, request.Pages(code, func(body []byte) error { return json.Unmarshal(body, &all) }))
	}
	var topics []catalog.Entry
	for _, t := range all.Topics {
		topics = append(topics, catalog.Entry{Topic: t})
	}
	state := catalog.NewState()
	state.Restore(topics, slices.Collect(maps.Values(all.Groups)), nil)
	return state, err
}
