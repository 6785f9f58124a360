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
	"github.com/contrailmq/contrail/alerts/notify"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server"
)

var alertInterval = 10 * time.Second // a variable so that tests can shorten it

const (
	// coordinatorTakeoverDelay is how long the meta group must be leaderless before another node becomes the alert
	// coordinator. It is longer than an election.
	coordinatorTakeoverDelay = 15 * time.Second
	alertSyncTimeout         = 5 * time.Second
)

// alertSource supplies the alert engine with this node's data and the reports of the other nodes.
type alertSource struct {
	n               *node
	broker          *view.Broker
	runner          atomic.Pointer[engine.Runner]
	leaderlessSince time.Time // when the meta group lost its leader; the alert loop owns this field and the next
	lastSent        time.Time // when this node last sent its report to the alert coordinator
	retries         engine.RetryFilter
	configured      []engine.Receiver // from alerts.receivers
	policies        policyCache

	mu      sync.Mutex
	reports map[string]engine.Node
}

// startAlerts starts evaluating alert rules, if alerting is enabled.
func (n *node) startAlerts() error {
	c := &n.conf.Alerts
	if !c.Enabled {
		return nil
	}
	receivers, err := c.OpenReceivers(n.conf.Cluster, n.conf.ConsoleURL(), n.notifiedFindings)
	if err != nil {
		return err
	}
	for i, r := range receivers {
		receivers[i] = n.awaitingCause(r)
	}
	a := &alertSource{n: n, broker: n.view, reports: map[string]engine.Node{}, configured: receivers}
	dir := filepath.Join(n.conf.Dir, "alerts")
	if err := (vfs.OS{}).MkdirAll(dir); err != nil {
		return fmt.Errorf("alerts: %w", err)
	}
	var store engine.Trail
	if n.trail != nil {
		store = n.trail.Read(trail.Everything)
	}
	r := engine.Start(engine.Options{
		Settings: c.Settings(), KeepFiring: time.Duration(c.KeepFiring), Receivers: receivers, Source: a, FS: vfs.OS{},
		File: filepath.Join(dir, "book.json"), Every: alertInterval, Log: n.log,
		Policy: a.policy, Open: a.openReceiver, Trail: store,
	})
	a.runner.Store(r)
	n.alerts.Store(a)
	n.stops.AddCloser(r.Close)
	if len(receivers)+len(a.policy().Routes) == 0 {
		n.log.Warn("there is no receiver, so alerts appear only in the console")
	}
	return n.registry.Register(n.newRuleMetrics(r.View))
}

// awaitingCause makes a receiver wait briefly for the cause of a new alert.
func (n *node) awaitingCause(r engine.Receiver) engine.Receiver {
	return notify.AwaitCause(r, n.notifiedFindings, n.conf.OTLP.Listen != "")
}

// consoleAlerts returns the console's view of the alerts, or nil if alerting is off.
func (n *node) consoleAlerts() server.Alerts {
	if a := n.alerts.Load(); a != nil {
		return a.runner.Load()
	}
	return nil
}

// groupsWithAlert returns the consumer groups for which a rule's alert is firing.
func (n *node) groupsWithAlert(rule string) map[string]bool {
	groups := map[string]bool{}
	if a := n.consoleAlerts(); a != nil {
		for _, x := range a.View().Alarms {
			if x.Rule == rule && x.State == engine.Firing {
				groups[x.Labels["consumer_group"]] = true
			}
		}
	}
	return groups
}

// deadLetterCounts returns the values of the firing alerts of the rule dead-letters, by consumer group.
func (n *node) deadLetterCounts() map[string]findings.DeadLetterCount {
	counts := map[string]findings.DeadLetterCount{}
	if a := n.consoleAlerts(); a != nil {
		for _, x := range a.View().Alarms {
			if x.Rule == "dead-letters" && x.State == engine.Firing {
				counts[x.Labels["consumer_group"]] = findings.DeadLetterCount{Messages: int64(x.Value), SinceMicros: x.Since * 1000,
					AsOfMicros: x.Seen * 1000}
			}
		}
	}
	return counts
}

// Coordinator implements engine.Source. The alert coordinator is the leader of the meta group. If that
// group stays leaderless, the reachable node with the lowest ID takes over, so that the outage is
// still reported.
func (a *alertSource) Coordinator() (coordinator string, own bool) {
	n := a.n
	if n.groups.Net == nil || n.groups.Meta().Svc.Leads() {
		a.leaderlessSince = time.Time{}
		return n.conf.Node, true
	}
	if lead := n.groups.Leader(n.groups.Meta()); lead != 0 && lead != n.conf.Replication.ID {
		a.leaderlessSince = time.Time{}
		return n.conf.Replication.NodeName(lead), false
	}
	if a.leaderlessSince.IsZero() {
		a.leaderlessSince = time.Now()
	}
	if time.Since(a.leaderlessSince) < coordinatorTakeoverDelay {
		return "", false
	}
	for _, id := range slices.Sorted(slices.Values(n.conf.Replication.IDs())) {
		if id == n.conf.Replication.ID {
			return n.conf.Node, true
		}
		if n.groups.Net.Connected(id) {
			return n.conf.Replication.NodeName(id), false
		}
	}
	return "", false
}

// Snapshot implements engine.Source.
func (a *alertSource) Snapshot(_ context.Context, uses func(string) bool) (*engine.Snapshot, error) {
	n := a.n
	s := &engine.Snapshot{At: time.Now(), Leaderless: n.groups.Net != nil && !n.groups.Meta().Svc.Leads(),
		Coordinator: n.conf.Node, Brokers: a.broker.InspectNode().Groups}
	own := a.ownReport()
	s.Nodes = append(a.peerReports(s.Brokers), own)
	reporting := map[string]bool{} // nodes with a recent report
	var groups []inspect.GroupLag
	for i := range s.Nodes {
		if one := &s.Nodes[i]; !one.Away && s.At.Sub(one.At) < 3*alertInterval {
			reporting[one.Name] = true
			groups = append(groups, one.Groups...)
		}
	}
	for _, g := range s.Brokers {
		s.Partial = s.Partial || !reporting[a.nodeName(g.Leader)]
	}
	groups = slices.DeleteFunc(groups, func(g inspect.GroupLag) bool { return !g.Leads })
	s.Groups = manage.Merged(groups, func(g *inspect.GroupLag) string { return g.Name }, manage.AddGroupLag)
	for i := range s.Groups {
		for j := range s.Nodes {
			s.Groups[i].IdleSince = max(s.Groups[i].IdleSince, s.Nodes[j].Active[s.Groups[i].Name])
		}
	}
	a.addPolicyData(s, uses)
	s.Halves = a.broker.InspectTransactions("", engine.MaxExamples)
	var err error
	s.Scheduled, err = a.broker.InspectScheduled(engine.MaxExamples)
	if err != nil {
		return nil, fmt.Errorf("scheduled messages: %w", err)
	}
	s.Remote = len(n.groups.Omitted()) > 0
	return s, nil
}

// nodeName returns the node name for a replica ID, or "" for 0.
func (a *alertSource) nodeName(member uint64) string {
	switch {
	case member == 0:
		return ""
	case a.n.groups.Net == nil:
		return a.n.conf.Node
	}
	return a.n.conf.Replication.NodeName(member)
}

// peerReports returns the last report of each other node. A node that is unreachable and holds no replica is left out: it is
// a spare or has been replaced.
func (a *alertSource) peerReports(groups []inspect.BrokerGroup) (all []engine.Node) {
	if a.n.groups.Net == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.n.conf.Replication.Nodes {
		if p.ID == a.n.conf.Replication.ID {
			continue
		}
		name := a.n.conf.Replication.NodeName(p.ID)
		one := a.reports[name]
		one.Name, one.ID, one.Away = name, p.ID, !a.n.groups.Net.Connected(p.ID)
		needed := slices.ContainsFunc(groups, func(g inspect.BrokerGroup) bool { return g.HasReplicaOn(p.ID) })
		if needed || !one.Away {
			all = append(all, one)
		}
	}
	return all
}

// ownReport returns this node's report about itself.
func (a *alertSource) ownReport() engine.Node {
	n, in := a.n, a.broker.InspectNode()
	f := engine.Node{Name: n.conf.Node, ID: n.conf.Replication.ID, At: time.Now(), DiskTotal: in.DiskTotal, DiskFree: in.DiskFree,
		Stopped: in.Stopped, StoreFailure: in.StoreFailure, ClockJump: in.ClockJump,
		MissingMessages: in.MissingMessages, DeletedEarly: in.DeletedEarly,
		Files: openFiles(), Backups: n.backups.get(), Site: in.Site, Certificates: n.certificates()}
	f.Sends.All, f.Sends.Failed, f.Sends.Slow = n.latency.Sends(rules.IsServerError)
	front := n.portTotals()
	f.Closed = front.Refused + front.OverBudget + front.Stalled
	for _, l := range front.Limits() {
		f.Limits = append(f.Limits, engine.Limit{Name: l.Name, Used: l.Used, Max: l.Max})
	}
	groups := a.broker.ActiveGroupLags()
	f.Active = activeGroups(groups, f.At)
	var unused map[string]findings.UnusedGroup
	if report := n.diagnosis.report.Load(); report != nil {
		unused = report.Unused
	}
	engine.Abridge(groups, unused)
	reported, limit := engine.Report(groups, f.At)
	f.Groups, f.Limits = reported, append(f.Limits, limit)
	f.Out = a.retries.Recent(retriesByGroup(a.broker.InspectOut()), f.At)
	if n.trail != nil {
		status := n.trail.Health()
		f.Trail = &status
	}
	return f
}

// openFiles returns the number of open file descriptors and their limit.
func openFiles() (l engine.Limit) {
	l.Name = "files"
	var rlimit syscall.Rlimit
	d, err := os.ReadDir("/proc/self/fd")
	if err == nil && syscall.Getrlimit(syscall.RLIMIT_NOFILE, &rlimit) == nil {
		l.Used, l.Max = int64(len(d)), int64(min(rlimit.Cur, 1<<40))
	}
	return l
}

// retriesByGroup sums the deliveries of each non-system consumer group, and returns the groups that had retries.
func retriesByGroup(all []inspect.Out) (out []engine.Out) {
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

// maxActiveGroups limits the groups that a node reports as active.
const maxActiveGroups = 100_000

// activeGroups returns the IdleSince time of each non-system group that was active within inspect.ActiveFor and has no
// backlog on this node, for at most maxActiveGroups groups.
func activeGroups(all []inspect.GroupLag, now time.Time) map[string]int64 {
	since := map[string]int64{}
	for i := range all {
		g := &all[i]
		if !g.System && g.LagMessages == 0 && now.Sub(time.UnixMilli(g.IdleSince)) < inspect.ActiveFor &&
			len(since) < maxActiveGroups {
			since[g.Name] = g.IdleSince
		}
	}
	return since
}

// alertSyncRequest is the request that each node periodically sends to the alert coordinator. It includes the node's
// report once per alertInterval.
type alertSyncRequest struct {
	Node *engine.Node   `json:"node,omitempty"`
	Act  *engine.Action `json:"act,omitempty"`
	Past string         `json:"past,omitempty"` // see engine.Runner.Copy
	// Replay, if set, requests an engine.Replay of the rule instead of the alert state.
	Replay *policy.Rule `json:"replay,omitempty"`
}

// Copy implements engine.Source. It sends act, if not nil, to the alert coordinator and returns the coordinator's
// alert state.
func (a *alertSource) Copy(_ context.Context, act *engine.Action, past string) ([]byte, error) {
	coordinator, _ := a.Coordinator()
	t := alertSyncRequest{Act: act, Past: past}
	if time.Since(a.lastSent) >= alertInterval {
		f := a.ownReport()
		t.Node = &f
	}
	body, err := a.request(coordinator, &t)
	if err == nil && t.Node != nil {
		a.lastSent = t.Node.At
	}
	return body, err
}

// request sends t to the alert coordinator, and returns the body of its response.
func (a *alertSource) request(coordinator string, t *alertSyncRequest) ([]byte, error) {
	i := slices.IndexFunc(a.n.conf.Replication.Nodes,
		func(p config.ReplicationNode) bool { return a.n.conf.Replication.NodeName(p.ID) == coordinator })
	if i < 0 {
		return nil, errors.New("the cluster has no alert coordinator at the moment")
	}
	body, err := alertsCall.Once(a.n.groups.Addr(a.n.groups.Meta().Name, a.n.conf.Replication.Nodes[i].ID), alertSyncTimeout, t)
	if peer.Rejected(err) {
		return nil, engine.ParseError(peer.Forwarded(err).Text)
	}
	if err != nil {
		return nil, fmt.Errorf("the alert coordinator, %s, is not responding: %w", coordinator, err)
	}
	return body, nil
}

// handleAlertSync handles the request that another node sends in Copy.
func (n *node) handleAlertSync(body []byte) ([]byte, *service.Error) {
	a := n.alerts.Load()
	if a == nil {
		return nil, service.Reject(service.CodeServiceNotAvailable,
			"%s is not evaluating alerts: it is starting, or alerts.enabled is false", n.conf.Node)
	}
	var t alertSyncRequest
	if err := json.Unmarshal(body, &t); err != nil {
		return nil, service.Reject(service.CodeInvalidParameter, "invalid request body: %v", err)
	}
	if t.Replay != nil {
		return a.handleReplay(t.Replay)
	}
	if t.Node != nil && !a.storeReport(t.Node) {
		return nil, service.Reject(service.CodeInvalidParameter, "%.64q is not another node of this cluster", t.Node.Name)
	}
	r := a.runner.Load()
	if t.Act != nil {
		ctx, cancel := context.WithTimeout(context.Background(), alertSyncTimeout)
		defer cancel()
		if err := r.Do(ctx, t.Act); err != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "%v", err)
		}
	}
	b, err := r.Copy(t.Past)
	if err != nil {
		return nil, service.Reject(service.CodeSystemError, "%v", err)
	}
	return b, nil
}

// storeReport stores another node's report. It returns false if the sender is not another node of this cluster.
func (a *alertSource) storeReport(one *engine.Node) bool {
	r := &a.n.conf.Replication
	if !slices.ContainsFunc(r.Nodes,
		func(p config.ReplicationNode) bool { return p.ID != r.ID && r.NodeName(p.ID) == one.Name }) {
		return false
	}
	one.At = time.Now() // do not trust the sender's clock
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reports[one.Name] = *one
	return true
}

// RecordEvent implements engine.Source. It records an event when an alert fires or resolves.
func (a *alertSource) RecordEvent(x *engine.Alarm) {
	code := journal.AlertFired
	if x.State == engine.Resolved {
		code = journal.AlertResolved
	}
	h := journal.NewEvent(code, "alarm", x.ID, "rule", x.Rule, "severity", x.Severity()).
		About(x.Labels["topic"], x.Labels["consumer_group"])
	if x.User != nil {
		h.Detail["title"] = x.Title(catalog.Locale{})
		if other := x.User.Rule.OtherTopic; other != "" {
			h.Detail["otherTopic"] = other
		}
	}
	if x.Episode != nil {
		h.Detail["episode"] = x.Episode.Values["title"]
	}
	for _, label := range []string{"broker_group", "member", "node_id", "instance", "limit", "certificate"} {
		if v := x.Labels[label]; v != "" {
			h.Detail["where"] = strings.TrimSpace(h.Detail["where"] + " " + v)
		}
	}
	a.n.groups.Meta().Record(h)
}
