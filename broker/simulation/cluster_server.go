package simulation

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/change"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	serverDir       = "node"
	reportMaxAge    = int64(inspect.ReportMaxAge) / micro
	leaderReportTTL = 5 * second
	maxRequestDelay = 6 * second
)

// A server is a node of a cluster. It implements change.Host, and takes the place of package member. Its member is its replica of the
// meta group, with which all of its replicas start, pause and crash.
type server struct {
	*member
	c      *cluster
	all    map[string]*groupReplica // by group; their disks outlast a crash
	broken bool                     // it reports that it cannot work

	// These last until the server stops.
	replicas []*groupReplica // those that are open
	store    *meta.TopologyStore
	executor *change.Executor
	reports  map[uint64]serverReport
	led      map[string]leaderReport
}

type serverReport struct {
	status inspect.NodeStatus
	at     int64
}

type leaderReport struct {
	inspect.BrokerGroup
	at int64
}

func (c *cluster) addServer(id int) {
	s := &server{member: newMember(c.w, id), c: c, all: map[string]*groupReplica{}}
	s.skew, s.gone = c.w.between(-clusterSkew, clusterSkew), true // until it is booted
	s.all[metaGroup] = newGroupReplica(s, s.member, metaGroup, founders)
	c.w.members, c.servers = append(c.w.members, s.member), append(c.servers, s)
}

func (s *server) boot() {
	s.gone = false
	s.start()
}

func serverAddr(id uint64, port int) string { return fmt.Sprintf("10.0.0.%d:%d", id, port) }

// started opens the other broker groups and starts the executor, once the meta group's replica is open.
func (s *server) started() {
	s.replicas, s.store = []*groupReplica{s.all[metaGroup]}, &meta.TopologyStore{}
	s.reports, s.led = map[uint64]serverReport{}, map[string]leaderReport{}
	if err := s.store.LoadFrom(s.disk, serverDir); err != nil {
		s.w.violate("%s cannot read its topology: %v", s, err)
	}
	layout := groups.Layout{Self: s.raft()}
	for _, other := range s.c.servers {
		id := other.raft()
		layout.Nodes = append(layout.Nodes, groups.Node{ID: id, Brokers: map[string]string{metaGroup: serverAddr(id, 100), "b": serverAddr(id, 110)}})
	}
	s.executor = change.New(s, s.store, change.Options{Layout: layout, Founders: founders, Times: clusterTimes, Bug: s.w.conf.Bug,
		Preferred: func(group string) uint64 { return uint64(1 + max(0, slices.Index(configuredGroups, group))) },
		CheckName: func(string) error { return nil }, Describe: func(o *inspect.Obstacle) { o.Text = fmt.Sprint(o.Code, o.Values) },
		Features: []inspect.Feature{&s.c.backups.status}, Audit: s.audit, Log: slog.New(s.w.conf.Log)})
	for _, name := range configuredGroups[1:] {
		if !s.store.Current().Retired[name].Removed {
			_ = s.Open(context.Background(), topology.Group{Name: name, InitialMembers: founders}) // it fails only if the server crashes
		}
	}
	s.spawn(func(ctx context.Context) {
		for s.executor.OpenSaved(ctx); ; s.Sleep(ctx, change.ReconcileInterval) {
			s.executor.Reconcile(ctx)
		}
	})
	s.every(change.BalanceInterval.Microseconds(), func() { s.do(func() { s.executor.Balance(false) }) })
	s.every(inspect.ReportInterval.Microseconds(), func() { s.do(s.pollReports) })
}

type processKey struct{}

// spawn runs body as a goroutine of the server would. The context names the process, so that the executor's calls can wait.
func (s *server) spawn(body func(context.Context)) {
	life := s.generation
	s.w.spawn(func() bool { return s.generation == life && s.up }, func() bool { return s.paused }, func(p *process) {
		body(context.WithValue(context.Background(), processKey{}, p))
	})
}

func processOf(ctx context.Context) *process { return ctx.Value(processKey{}).(*process) }

// crashed takes down the rest of the server when one of its replicas has crashed.
func (s *server) crashed(power bool) {
	for _, name := range slices.Sorted(maps.Keys(s.all)) {
		s.all[name].crash(power)
	}
}

// mayDie sometimes kills the server between two steps of its executor, and then does not return.
func (s *server) mayDie(ctx context.Context) {
	if s.up && !s.w.calm && s.w.chance(s.c.dies) {
		s.w.covered(DiedBetweenSteps)
		s.w.powerOff(s.member, s.w.between(10*milli, 3*second))
	}
	if !s.up {
		processOf(ctx).sleep(0)
	}
}

func (s *server) pause(*member) {
	micros := s.w.between(100*milli, 5*second)
	for _, r := range s.replicas {
		s.w.pauseFor(r.member, micros)
	}
}

func (s *server) crashInside(*member) {
	s.w.crashInside(s.replicas[s.w.rng.IntN(len(s.replicas))].member)
}

// breakDown makes the server report for a while that it cannot work.
func (s *server) breakDown(*member) {
	s.broken = true
	s.w.after(s.w.between(second, 5*second), func() { s.broken = false })
}

func (s *server) heal() {
	for _, r := range s.replicas {
		r.disks.heal()
		r.resume()
	}
}

// opened returns the server's open replica of a broker group, or nil.
func (s *server) opened(group string) *groupReplica {
	if r := s.all[group]; s.up && slices.Contains(s.replicas, r) {
		return r
	}
	return nil
}

func (s *server) connected(to *server) bool {
	return to.up && !s.w.net.cut[s.id][to.id] && !s.w.net.cut[to.id][s.id]
}

func (s *server) status() (status inspect.NodeStatus) {
	if s.broken {
		status.Stopped = errDisk.Error()
	}
	return status
}

// pollReports takes the place of package reports.
func (s *server) pollReports() {
	for _, other := range s.c.servers {
		if other == s || !s.connected(other) || other.paused || s.w.chance(s.w.net.drop) {
			continue
		}
		s.reports[other.raft()] = serverReport{other.status(), s.w.now}
		for _, r := range other.replicas {
			if old := s.led[r.name]; r.leads() && (r.shard.Term() >= old.Term || s.w.now-old.at > leaderReportTTL) {
				s.led[r.name] = leaderReport{r.svc.Inspect.BrokerGroup(), s.w.now}
			}
		}
	}
}

// Nodes implements change.Host.
func (s *server) Nodes() (all []inspect.NodeHealth) {
	s.reports[s.raft()] = serverReport{s.status(), s.w.now}
	for _, other := range s.c.servers {
		n := inspect.NodeHealth{ID: other.raft(), Reachable: other == s || s.connected(other)}
		if r, ok := s.reports[n.ID]; ok && n.Reachable && s.w.now-r.at <= reportMaxAge {
			n.Version, n.Status = "simulated", &r.status
		}
		all = append(all, n)
	}
	return all
}

func (s *server) Now() time.Time                             { return s.now() }
func (s *server) Sleep(ctx context.Context, d time.Duration) { processOf(ctx).sleep(d.Microseconds()) }
func (s *server) Disk() vfs.FS                               { return s.fs() }
func (s *server) CopyShared(uint64)                          {}
func (s *server) CanListen(string) error                     { return nil }

// Replicas implements change.Host.
func (s *server) Replicas() (all []change.Replica) {
	for _, r := range s.replicas {
		all = append(all, r)
	}
	return all
}

// replicaOf returns the server's replica of a broker group, which has an empty disk at first.
func (s *server) replicaOf(g topology.Group) *groupReplica {
	if s.all[g.Name] == nil {
		m := newMember(s.w, s.id)
		m.skew, m.siteEpoch = s.skew, s.siteEpoch
		s.all[g.Name] = newGroupReplica(s, m, g.Name, g.InitialMembers)
	}
	return s.all[g.Name]
}

// Open implements change.Host.
func (s *server) Open(_ context.Context, g topology.Group) error {
	r := s.replicaOf(g)
	if !s.up {
		return errDisk
	}
	s.replicas = append(s.replicas, r)
	r.start()
	if !r.up {
		return errDisk
	}
	_, retired := s.store.Current().Retired[g.Name]
	r.Route(retired)
	return nil
}

// Close implements change.Host. The replica stays in its raft group, as a real one does.
func (s *server) Close(_ context.Context, group string) {
	s.w.logf("%s closes group %s", s, group)
	r := s.all[group]
	r.shard.Fence()
	s.replicas = slices.DeleteFunc(slices.Clone(s.replicas), func(other *groupReplica) bool { return other == r })
}

// Send implements change.Host.
func (s *server) Send(ctx context.Context, node uint64, timeout time.Duration, c inspect.ClusterChange) ([]byte, *service.Error) {
	to := s.c.server(node)
	switch {
	case to == s:
		return s.executor.Handle(ctx, c)
	case !to.up: // the connection is refused at once
		return nil, errNoResponse
	}
	send := func() ([]byte, *service.Error) {
		return to.call(processOf(ctx), timeout.Microseconds(), c, func() bool { return s.connected(to) })
	}
	if c.Kind == inspect.PlanOf { // it is no step
		return send()
	}
	s.mayDie(ctx)
	body, rejected := send()
	if c.Relayed && rejected == errUnanswered {
		processOf(ctx).unanswered = true
	}
	s.mayDie(ctx)
	return body, rejected
}

var (
	errNoResponse = service.Reject(service.CodeServiceNotAvailable, "no response")
	errUnanswered = service.Reject(service.CodeServiceNotAvailable, "%s no response", service.OutcomeUnknown)
)

// audit models the audit log.
func (s *server) audit(ctx context.Context, b *audit.Batch) error {
	s.mayDie(ctx)
	var r audit.Record
	if err := json.Unmarshal(b.Entries[0].Record, &r); err != nil {
		return err
	}
	s.c.ledger.audited[r.Resource] = true
	return nil
}

// call sends a change to the server. The request or the response can be lost, and the commit of a removal can arrive long after its
// sender has given up.
func (s *server) call(p *process, timeout int64, c inspect.ClusterChange, connected func() bool) ([]byte, *service.Error) {
	w, life, done := s.w, s.generation, make(chan error, 1)
	delay := w.between(50, w.net.delay)
	if c.Relayed && c.Kind == inspect.RemoveGroup && !w.calm && w.chance(30) {
		delay = w.between(second, maxRequestDelay)
		w.after(w.between(second, delay), func() { s.c.clients.leaveBacklog(c.Group) })
	}
	var body []byte
	var rejected *service.Error
	if connected() && !w.chance(w.net.drop/4) {
		s.spawn(func(ctx context.Context) {
			processOf(ctx).sleep(delay)
			body, rejected = s.executor.Handle(ctx, c)
			if processOf(ctx).unanswered && rejected != nil && !strings.HasPrefix(rejected.Text, service.OutcomeUnknown) {
				w.violate("%s calls the change %s failed, although it may be committed: %v", s, c.Kind, rejected)
			}
			if rejected != nil && rejected.Text == plan.ErrOutdated.Error() {
				w.covered(RemovalsOutdated)
			}
			if connected() && !w.chance(w.net.drop/4) {
				done <- nil
			}
		})
	}
	for left := timeout; left > 0 && s.generation == life; left -= 200 * milli {
		if ended, _ := p.await(done, 200*milli); ended {
			return body, rejected
		}
	}
	return nil, errUnanswered
}
