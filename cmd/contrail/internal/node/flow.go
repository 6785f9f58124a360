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

// flow counts what the whole cluster takes and hands out, for the page's charts. Every member applies each message,
// also what it missed while it was away, so each node counts what came while it led; what it handed out is its own in
// any case. It asks the others for theirs.
type flow struct {
	mu     sync.Mutex
	own    inspect.Flow
	before map[string]flowAt
	others map[uint64]inspect.Flow // that they told, added up over their restarts
	told   map[uint64]toldVersion  // by the others, last
}

type toldVersion struct {
	version string
	format  int
	at      time.Time
}

// flowAt is how far one member was when it was looked at.
type flowAt struct {
	inspect.Flow
	led bool
}

// Flow implements remoting.Cluster.
func (n *node) Flow() inspect.NodeFlow {
	return inspect.NodeFlow{Flow: n.ownFlow(), Version: program(), Format: shard.Format, Led: n.ledGroups(),
		Trail: n.trailReports.own()}
}

// program is the version as `contrail --version` has it: nodes may run two builds of one version.
func program() string { return strings.TrimSuffix(Version+" "+Revision, " unknown") }

// versionOf is what another node told lately; "": it did not answer.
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

// hear takes what another node told; since: what it took and handed out since it was heard before.
func (f *flow) hear(node uint64, told *inspect.NodeFlow, since inspect.Flow, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.told == nil {
		f.told, f.others = map[uint64]toldVersion{}, map[uint64]inspect.Flow{}
	}
	f.told[node] = toldVersion{told.Version, told.Format, now}
	f.others[node] = f.others[node].Plus(since)
}

// ownFlow is what this node took and handed out as a leader since its start.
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

// clusterFlow is what all nodes took and handed out, as far as they told.
func (n *node) clusterFlow() inspect.Flow {
	sum := n.ownFlow()
	n.flow.mu.Lock()
	defer n.flow.mu.Unlock()
	for _, told := range n.flow.others {
		sum = sum.Plus(told)
	}
	return sum
}

// askFlows asks each other node, until the stop.
func (n *node) askFlows() {
	for _, p := range n.conf.Replication.Nodes {
		if p.ID == n.conf.Replication.ID {
			continue
		}
		c := admin.BrokerAt(p.Brokers[n.home().name], flowAnswer)
		var last *inspect.Flow
		var at time.Time // of last: what it did before, or while it was not heard, is no part of the charts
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
			go func() { stop(); c.Close() }() // a stop does not wait for a node that does not answer
			return nil
		})
	}
}
