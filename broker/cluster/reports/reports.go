// Package reports exchanges each node's version, status and led broker groups. One goroutine polls each other node.
package reports

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

const (
	reportTimeout                                        = time.Second
	flowCall      peer.Call[peer.None, inspect.NodeFlow] = wire.NodeFlow
)

// An Exchange makes this node's report, and holds the latest one of each other node.
//
// It also counts the messages that the whole cluster receives and delivers, for the console's charts. Every replica applies every
// message, so to avoid double counting a node counts incoming messages only while it leads. Deliveries are always counted by the
// node that makes them.
type Exchange struct {
	Groups  *groups.Set
	Version string                     // as "contrail --version" prints it
	Format  int                        // the newest format version whose log commands this node accepts to use
	Status  func() *inspect.NodeStatus // returns nil while this node is starting
	Trail   Trail

	mu       sync.Mutex
	own      inspect.Flow
	previous map[string]flowSnapshot
	others   map[uint64]inspect.Flow    // totals by node, accumulated across restarts
	versions map[uint64]reportedVersion // latest version reported by each node
}

// Trail provides and receives the part of the reports that is about the trail.
type Trail interface {
	Own() *inspect.TrailReport
	Add(node uint64, report *inspect.TrailReport, now time.Time)
}

type reportedVersion struct {
	version  string
	format   int
	at       time.Time
	status   *inspect.NodeStatus
	outdated bool // the version is too old to report a status
}

// flowSnapshot is a snapshot of one replica's counters.
type flowSnapshot struct {
	inspect.Flow
	led bool
}

// Own returns this node's report.
func (f *Exchange) Own() inspect.NodeFlow {
	status := f.Status()
	return inspect.NodeFlow{Flow: f.ownFlow(), Version: f.Version, Format: f.Format, Led: f.Groups.Led(),
		Trail: f.Trail.Own(), Status: status, Starting: status == nil}
}

// VersionOf returns the version that another node reported within inspect.ReportMaxAge, or "" if there is no such report. If
// the report has no version, it returns inspect.EarlierVersion.
func (f *Exchange) VersionOf(node uint64, now time.Time) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	reported, ok := f.versions[node]
	if !ok || now.Sub(reported.at) > inspect.ReportMaxAge {
		return ""
	}
	return cmp.Or(reported.version, inspect.EarlierVersion)
}

// SupportsFormat reports whether it is safe to append log entries of the given format version. That requires that a
// majority of nodes is known to support the format, and that no node is known to lack support. self is this node's ID.
func (f *Exchange) SupportsFormat(format int, self uint64, nodes []uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	current := 0
	for _, id := range nodes {
		reported, known := f.versions[id]
		if known && reported.format < format {
			return false
		}
		if known || id == self {
			current++
		}
	}
	return 2*current > len(nodes)
}

// formatOf returns the format version that another node reported last, and when. The time is zero if it has not reported.
func (f *Exchange) formatOf(node uint64) (int, time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.versions[node].format, f.versions[node].at
}

// addReport records another node's report. since is that node's traffic since its previous report.
func (f *Exchange) addReport(node uint64, report *inspect.NodeFlow, since inspect.Flow, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.versions == nil {
		f.versions, f.others = map[uint64]reportedVersion{}, map[uint64]inspect.Flow{}
	}
	f.versions[node] = reportedVersion{version: report.Version, format: report.Format, at: now, status: report.Status,
		outdated: report.Status == nil && !report.Starting}
	f.others[node] = f.others[node].Plus(since)
}

// ownFlow returns this node's share of the traffic since it started.
func (f *Exchange) ownFlow() inspect.Flow {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.previous == nil {
		f.previous = map[string]flowSnapshot{}
	}
	for _, b := range f.Groups.All() {
		now, then := flowSnapshot{b.Svc.Inspect.Flow(), b.Svc.Leads()}, f.previous[b.Name]
		f.previous[b.Name] = now
		delta := now.Since(then.Flow)
		if !now.led || !then.led {
			delta = inspect.Flow{MessagesOut: delta.MessagesOut, BytesOut: delta.BytesOut}
		}
		f.own = f.own.Plus(delta)
	}
	return f.own
}

// ClusterFlow returns the sum of the traffic that all nodes have reported.
func (f *Exchange) ClusterFlow() inspect.Flow {
	sum := f.ownFlow()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, traffic := range f.others {
		sum = sum.Plus(traffic)
	}
	return sum
}

// Poll polls each other node for its report until stop is called.
func (f *Exchange) Poll() (stop func()) {
	var stops []func()
	for _, p := range f.Groups.Others() {
		c := admin.BrokerAt(p.Brokers[f.Groups.Meta().Name], reportTimeout)
		var last *inspect.Flow
		var at time.Time // when last was received; traffic during a gap is not counted
		stop := rpc.Repeat(inspect.ReportInterval, func(now time.Time) {
			report, err := flowCall.Do(&c, peer.None{})
			if err != nil {
				return
			}
			var since inspect.Flow
			if last != nil && now.Sub(at) <= inspect.ReportMaxAge {
				since = report.Since(*last)
			}
			f.addReport(p.ID, &report, since, time.Now())
			f.Groups.AddLeaderReport(report.Led, time.Now())
			f.Trail.Add(p.ID, report.Trail, time.Now())
			last, at = &report.Flow, now
		})
		stops = append(stops, func() { stop(); c.Close() })
	}
	return func() {
		for _, stop := range stops {
			go stop() // do not delay shutdown for an unresponsive node
		}
	}
}

// Nodes returns what this node knows about each node.
func (f *Exchange) Nodes(now time.Time) []inspect.NodeHealth { return f.NodesWith(now, f.Status()) }

// BackupObstacles is the inspect.FeatureFunc of the backups, of which any node may know the latest.
func (f *Exchange) BackupObstacles(r *inspect.Removal) []inspect.Obstacle {
	var newest inspect.Backups
	for _, n := range f.Nodes(r.Now) {
		if n.Status != nil {
			newest = newest.Newest(n.Status.Backups)
		}
	}
	return newest.ObstaclesTo(r)
}

// NodesWith is like Nodes, but takes this node's status from the caller.
func (f *Exchange) NodesWith(now time.Time, status *inspect.NodeStatus) (all []inspect.NodeHealth) {
	r := &f.Groups.Layout
	own := inspect.NodeHealth{ID: 1, Name: f.Groups.Name, Reachable: true, Version: f.Version,
		ReportedAt: now.UnixMilli(), Status: status}
	if f.Groups.Net == nil {
		return []inspect.NodeHealth{own}
	}
	for _, id := range r.IDs() {
		node := own
		if id != r.Self {
			node = f.HealthOf(id, now)
			link := f.Groups.Net.Link(id)
			node.Reachable = link.Connected
			if !node.Reachable {
				node.Version, node.Status = "", nil // its last report says nothing about its present state
			} else if reconnected := link.Connects > 1; reconnected && node.ReportedAt < link.Since.UnixMilli() {
				node.Status, node.Outdated = nil, false // the report may be from before a restart
			}
		}
		node.ID, node.Name = id, r.NodeName(id)
		all = append(all, node)
	}
	return all
}

// HealthOf returns what another node has reported. The status is left out once the report is older than inspect.ReportMaxAge.
func (f *Exchange) HealthOf(node uint64, now time.Time) inspect.NodeHealth {
	h := inspect.NodeHealth{Version: f.VersionOf(node, now)}
	f.mu.Lock()
	defer f.mu.Unlock()
	if reported, ok := f.versions[node]; ok {
		h.ReportedAt, h.Outdated = reported.at.UnixMilli(), reported.outdated
		if now.Sub(reported.at) <= inspect.ReportMaxAge {
			h.Status = reported.status
		}
	}
	return h
}

// HeldBack returns why a broker group must not start to use a format version, or "". Unlike a timer rewind, that can wait
// and cannot be undone, so it needs a recent report from every replica, and no node with an earlier format.
func (f *Exchange) HeldBack(needed int, m shard.Members) string {
	if f.Format < needed {
		return "this node has the setting log.maxFormat"
	}
	replicas := slices.Concat(m.Voters, m.Learners, m.Outgoing)
	for _, p := range f.Groups.Others() {
		format, at := f.formatOf(p.ID)
		if !at.IsZero() && format < needed {
			return fmt.Sprintf("node %d runs an earlier version or has the setting log.maxFormat", p.ID)
		}
		if slices.Contains(replicas, p.ID) && time.Since(at) > inspect.ReportMaxAge { // it may be in the middle of a downgrade
			return fmt.Sprintf("node %d is down", p.ID)
		}
	}
	return ""
}
