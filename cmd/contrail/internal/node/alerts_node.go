package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/ui/server"
)

var alarmsEvery = 10 * time.Second // a test cannot wait

const (
	unledFor     = 15 * time.Second // after which a node speaks though nobody leads: an election takes less
	alarmsAnswer = 5 * time.Second
)

// alarms is what the engine asks of this node, and what the other nodes told it.
type alarms struct {
	n       *node
	broker  consoleBroker
	runner  atomic.Pointer[engine.Runner]
	unled   time.Time // when the home group lost its leader; the alert loop owns this field and the next
	sent    time.Time // when this node last sent its snapshot to another node
	retries engine.RetryFilter

	mu   sync.Mutex
	told map[string]engine.Node
}

// startAlarms begins to look for what is wrong.
func (n *node) startAlarms() error {
	c := &n.conf.Alerts
	if !c.Enabled {
		return nil
	}
	receivers, err := c.OpenReceivers(n.conf.Cluster, n.diagnoser())
	if err != nil {
		return err
	}
	a := &alarms{n: n, broker: n.inspected(), told: map[string]engine.Node{}}
	dir := filepath.Join(n.conf.Dir, "alerts")
	if err := (vfs.OS{}).MkdirAll(dir); err != nil {
		return fmt.Errorf("alerts: %w", err)
	}
	r := engine.Start(engine.Options{
		Settings: c.Settings(), KeepFiring: time.Duration(c.KeepFiring), Receivers: receivers, Source: a, FS: vfs.OS{},
		File: filepath.Join(dir, "book.json"), Every: alarmsEvery, Log: n.log,
	})
	a.runner.Store(r)
	n.alarms.Store(a)
	n.onStop(func(context.Context) error { return r.Close() })
	if len(receivers) == 0 {
		n.log.Warn("no alarm is sent: alerts.receivers is empty; alarms are on the console's page")
	}
	return nil
}

// consoleAlarms is for the console; nil: nothing is looked for.
func (n *node) consoleAlarms() server.Alarms {
	if a := n.alarms.Load(); a != nil {
		return a.runner.Load()
	}
	return nil
}

// Speaks implements engine.Source: the node that leads the home group does. While nobody leads it, the one with the
// lowest id of those that reach each other: that nobody leads is what has to be told.
func (a *alarms) Speaks() (speaker string, own bool) {
	n := a.n
	if n.members == nil || n.home().svc.Leads() {
		a.unled = time.Time{}
		return n.conf.Node, true
	}
	if lead := n.leader(n.home()); lead != 0 && lead != n.conf.Replication.ID {
		a.unled = time.Time{}
		return n.conf.Replication.NodeName(lead), false
	}
	if a.unled.IsZero() {
		a.unled = time.Now()
	}
	if time.Since(a.unled) < unledFor {
		return "", false
	}
	for _, id := range slices.Sorted(slices.Values(n.conf.Replication.IDs())) {
		if id == n.conf.Replication.ID {
			return n.conf.Node, true
		}
		if n.members.connected(id) {
			return n.conf.Replication.NodeName(id), false
		}
	}
	return "", false
}

// Look implements engine.Source.
func (a *alarms) Look(context.Context) (*engine.Snapshot, error) {
	n := a.n
	s := &engine.Snapshot{At: time.Now(), Blind: n.members != nil && !n.home().svc.Leads(),
		Coordinator: n.conf.Node, Brokers: a.broker.InspectNode().Groups}
	own := a.facts()
	s.Nodes = append(a.others(s.Brokers), own)
	led := map[string]bool{} // broker groups of which a leader told
	var groups []inspect.GroupLag
	for i := range s.Nodes {
		if one := &s.Nodes[i]; !one.Away && s.At.Sub(one.At) < 3*alarmsEvery {
			led[one.Name] = true
			groups = append(groups, one.Groups...)
		}
	}
	for _, g := range s.Brokers {
		s.Partial = s.Partial || !led[a.name(g.Leader)]
	}
	groups = slices.DeleteFunc(groups, func(g inspect.GroupLag) bool { return !g.Leads })
	s.Groups = admin.Merged(groups, func(g *inspect.GroupLag) string { return g.Name }, admin.AddGroupLag)
	for i := range s.Groups {
		for j := range s.Nodes {
			s.Groups[i].IdleSince = max(s.Groups[i].IdleSince, s.Nodes[j].Active[s.Groups[i].Name])
		}
	}
	s.Halves = a.broker.InspectTransactions("", engine.ExamplesMax)
	var err error
	s.Scheduled, err = a.broker.InspectScheduled(engine.ExamplesMax)
	if err != nil {
		return nil, fmt.Errorf("scheduled messages: %w", err)
	}
	return s, nil
}

// name of a member's node; "" of none.
func (a *alarms) name(member uint64) string {
	switch {
	case member == 0:
		return ""
	case a.n.members == nil:
		return a.n.conf.Node
	}
	return a.n.conf.Replication.NodeName(member)
}

// others returns the last report of each other node. A node that is unreachable and holds no replica is left out: it is
// a spare or has been replaced.
func (a *alarms) others(groups []inspect.BrokerGroup) (all []engine.Node) {
	if a.n.members == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.n.conf.Replication.Nodes {
		if p.ID == a.n.conf.Replication.ID {
			continue
		}
		name := a.n.conf.Replication.NodeName(p.ID)
		one := a.told[name]
		one.Name, one.Away = name, !a.n.members.connected(p.ID)
		needed := slices.ContainsFunc(groups, func(g inspect.BrokerGroup) bool { return g.HasReplicaOn(p.ID) })
		if needed || !one.Away {
			all = append(all, one)
		}
	}
	return all
}

// facts is what this node tells of itself.
func (a *alarms) facts() engine.Node {
	n, in := a.n, a.broker.InspectNode()
	f := engine.Node{Name: n.conf.Node, At: time.Now(), DiskTotal: in.DiskTotal, DiskFree: in.DiskFree,
		Stopped: in.Stopped, StoreFailure: in.StoreFailure, ClockJump: in.ClockJump,
		Files: openFiles(), Backups: n.backups.get()}
	f.Sends.All, f.Sends.Failed, f.Sends.Slow = n.latency.Sends(rules.Refused)
	front := n.frontNumbers()
	f.Closed = front.Refused + front.OverBudget + front.Stalled
	for _, l := range front.Limits() {
		f.Limits = append(f.Limits, engine.Limit{Name: l.Name, Used: l.Used, Max: l.Max})
	}
	groups := a.broker.InspectGroupLags()
	f.Active = active(groups, f.At)
	reported, limit := engine.Report(groups, f.At)
	f.Groups, f.Limits = reported, append(f.Limits, limit)
	f.Out = a.retries.Recent(retried(a.broker.InspectOut()), f.At)
	if n.trail != nil {
		status := n.trail.health()
		f.Trail = &status
	}
	return f
}

// openFiles is how many files this process has open, and may have.
func openFiles() (l engine.Limit) {
	l.Name = "files"
	var most syscall.Rlimit
	d, err := os.ReadDir("/proc/self/fd")
	if err == nil && syscall.Getrlimit(syscall.RLIMIT_NOFILE, &most) == nil {
		l.Used, l.Max = int64(len(d)), int64(min(most.Cur, 1<<40))
	}
	return l
}

// retried are the groups that got retries.
func retried(all []inspect.Out) (out []engine.Out) {
	sums := map[string]*engine.Out{}
	for _, o := range all {
		if o.Group == "" || service.IsSystemGroup(o.Group) {
			continue
		}
		s := sums[o.Group]
		if s == nil {
			s = &engine.Out{Group: o.Group}
			sums[o.Group] = s
		}
		s.All += o.Messages
		if strings.HasPrefix(o.Topic, service.RetryPrefix) {
			s.Retries += o.Messages
		}
	}
	for _, s := range sums {
		if s.Retries > 0 {
			out = append(out, *s)
		}
	}
	return out
}

// activeMax limits the groups that a node reports as active.
const activeMax = 100_000

// activeFor is how long ago a group may have acknowledged something to be active.
const activeFor = 10 * time.Minute

// active are the users' groups that acknowledge something, or have just come, and wait for nothing here.
func active(all []inspect.GroupLag, now time.Time) map[string]int64 {
	since := map[string]int64{}
	for i := range all {
		g := &all[i]
		if !g.System && g.LagMessages == 0 && now.Sub(time.UnixMilli(g.IdleSince)) < activeFor &&
			len(since) < activeMax {
			since[g.Name] = g.IdleSince
		}
	}
	return since
}

// toldAlarms is what one node sends to the one that speaks, again and again; now and then with what it tells of itself.
type toldAlarms struct {
	Node *engine.Node `json:"node,omitempty"`
	Act  *engine.Act  `json:"act,omitempty"`
}

// Copy implements engine.Source.
func (a *alarms) Copy(_ context.Context, act *engine.Act) ([]byte, error) {
	speaker, _ := a.Speaks()
	i := slices.IndexFunc(a.n.conf.Replication.Nodes,
		func(p config.ReplicationNode) bool { return a.n.conf.Replication.NodeName(p.ID) == speaker })
	if i < 0 {
		return nil, errors.New("the cluster has no alert coordinator at the moment")
	}
	t := toldAlarms{Act: act}
	if time.Since(a.sent) >= alarmsEvery {
		f := a.facts()
		t.Node = &f
	}
	body, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	c := admin.BrokerAt(a.n.memberAddr(a.n.home().name, a.n.conf.Replication.Nodes[i].ID), alarmsAnswer)
	defer c.Close()
	f, err := c.Do(wire.NodeAlarms, nil, body)
	if err != nil {
		return nil, fmt.Errorf("%s, which looks for alarms, does not answer: %w", speaker, err)
	}
	if f.Code != 0 {
		return nil, engine.Refusal(string(f.Remark))
	}
	if t.Node != nil {
		a.sent = t.Node.At
	}
	return slices.Clone(f.Body), nil
}

// alarmsAsked answers another node's Copy.
func (n *node) alarmsAsked(body []byte) ([]byte, *service.Error) {
	a := n.alarms.Load()
	if a == nil {
		return nil, service.Refuse(service.CodeServiceNotAvailable,
			"%s looks for no alarms: it starts, or alerts.enabled is false", n.conf.Node)
	}
	var t toldAlarms
	if err := json.Unmarshal(body, &t); err != nil {
		return nil, service.Refuse(service.CodeInvalidParameter, "the body cannot be read: %v", err)
	}
	if t.Node != nil && !a.tells(t.Node) {
		return nil, service.Refuse(service.CodeInvalidParameter, "%.64q is no other node of this cluster", t.Node.Name)
	}
	r := a.runner.Load()
	if t.Act != nil {
		ctx, cancel := context.WithTimeout(context.Background(), alarmsAnswer)
		defer cancel()
		if err := r.Do(ctx, t.Act); err != nil {
			return nil, service.Refuse(service.CodeInvalidParameter, "%v", err)
		}
	}
	b, err := r.Copy()
	if err != nil {
		return nil, service.Refuse(service.CodeSystemError, "%v", err)
	}
	return b, nil
}

// tells takes what another node tells of itself.
func (a *alarms) tells(one *engine.Node) bool {
	r := &a.n.conf.Replication
	if !slices.ContainsFunc(r.Nodes,
		func(p config.ReplicationNode) bool { return p.ID != r.ID && r.NodeName(p.ID) == one.Name }) {
		return false
	}
	one.At = time.Now() // its clock is its own
	a.mu.Lock()
	defer a.mu.Unlock()
	a.told[one.Name] = *one
	return true
}

// Happened implements engine.Source: alarms are among what happened.
func (a *alarms) Happened(x *engine.Alarm) {
	r, _ := rules.Find(x.Rule)
	code := journal.AlertFired
	if x.State == engine.Resolved {
		code = journal.AlertResolved
	}
	h := journal.NewEvent(code, "alarm", x.ID, "rule", x.Rule, "severity", r.Severity).
		About(x.Labels["topic"], x.Labels["consumer_group"])
	for _, label := range []string{"broker_group", "member", "node_id", "instance", "limit"} {
		if v := x.Labels[label]; v != "" {
			h.Detail["where"] = strings.TrimSpace(h.Detail["where"] + " " + v)
		}
	}
	a.n.home().record(h)
}
