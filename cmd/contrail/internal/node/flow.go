package node

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

const (
	flowEvery  = time.Second
	flowGap    = 3 * flowEvery
	flowAnswer = time.Second
)

// flow counts the messages that the whole cluster receives and delivers, for the console's charts.
// Every replica applies every message, so to avoid double counting a node counts incoming messages
// only while it leads. Deliveries are always counted by the node that makes them. Each node polls
// the others for their counts.
type flow struct {
	mu     sync.Mutex
	own    inspect.Flow
	before map[string]flowAt
	others map[uint64]inspect.Flow // totals by node, accumulated across restarts
	told   map[uint64]toldVersion  // latest version reported by each node
}

type toldVersion struct {
	version string
	format  int
	at      time.Time
}

// flowAt is a snapshot of one replica's counters.
type flowAt struct {
	inspect.Flow
	led bool
}

// Flow implements remoting.Cluster.
func (n *node) Flow() inspect.NodeFlow {
	return inspect.NodeFlow{Flow: n.ownFlow(), Version: program(), Format: shard.Format, Led: n.ledGroups(),
		Trail: n.trailReports.own()}
}

// program returns the version as "contrail --version" prints it. It includes the revision, because
// nodes may run different builds of one version.
func program() string { return strings.TrimSuffix(Version+" "+Revision, " unknown") }

// versionOf returns the version that another node reported recently, or "" if it has not responded.
func (f *flow) versionOf(node uint64, now time.Time) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	told, ok := f.told[node]
	if !ok || now.Sub(told.at) > flowGap {
		return ""
	}
	return cmp.Or(told.version, inspect.EarlierVersion)
}

// understand reports whether log entries of a format version are safe to append: none of the nodes is known to be
// older, and a majority is known not to be. self is this node.
func (f *flow) understand(format int, self uint64, nodes []uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	current := 0
	for _, id := range nodes {
		told, heard := f.told[id]
		if heard && told.format < format {
			return false
		}
		if heard || id == self {
			current++
		}
	}
	return 2*current > len(nodes)
}

// hear records another node's report. since is its traffic since the previous report.
func (f *flow) hear(node uint64, told *inspect.NodeFlow, since inspect.Flow, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.told == nil {
		f.told, f.others = map[uint64]toldVersion{}, map[uint64]inspect.Flow{}
	}
	f.told[node] = toldVersion{told.Version, told.Format, now}
	f.others[node] = f.others[node].Plus(since)
}

// ownFlow returns this node's share of the traffic since it started.
func (n *node) ownFlow() inspect.Flow {
	f := &n.flow
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.before == nil {
		f.before = map[string]flowAt{}
	}
	for _, b := range n.brokers.all() {
		now, then := flowAt{b.svc.Inspect.Flow(), b.svc.Leads()}, f.before[b.name]
		f.before[b.name] = now
		more := now.Since(then.Flow)
		if !now.led || !then.led {
			more = inspect.Flow{MessagesOut: more.MessagesOut, BytesOut: more.BytesOut}
		}
		f.own = f.own.Plus(more)
	}
	return f.own
}

// clusterFlow returns the sum of the traffic that all nodes have reported.
func (n *node) clusterFlow() inspect.Flow {
	sum := n.ownFlow()
	n.flow.mu.Lock()
	defer n.flow.mu.Unlock()
	for _, told := range n.flow.others {
		sum = sum.Plus(told)
	}
	return sum
}

// askFlows polls each other node for its report until this node stops.
func (n *node) askFlows() {
	for _, p := range n.conf.Replication.Nodes {
		if p.ID == n.conf.Replication.ID {
			continue
		}
		c := admin.BrokerAt(p.Brokers[n.home().name], flowAnswer)
		var last *inspect.Flow
		var at time.Time // when last was received; traffic during a gap is not counted
		stop := rpc.Repeat(flowEvery, func(now time.Time) {
			f, err := c.Do(wire.NodeFlow, nil, nil)
			told := &inspect.NodeFlow{}
			if err != nil || f.Code != 0 || json.Unmarshal(f.Body, told) != nil {
				return
			}
			var since inspect.Flow
			if last != nil && now.Sub(at) <= flowGap {
				since = told.Since(*last)
			}
			n.flow.hear(p.ID, told, since, time.Now())
			n.leaders.add(told.Led, time.Now())
			n.trailReports.add(p.ID, told.Trail, time.Now())
			last, at = &told.Flow, now
		})
		n.onStop(func(context.Context) error {
			go func() { stop(); c.Close() }() // do not delay shutdown for an unresponsive node
			return nil
		})
	}
}
