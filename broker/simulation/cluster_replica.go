package simulation

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"

	"github.com/contrailmq/contrail/broker/cluster/change"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// A groupReplica is a server's replica of one broker group. It implements change.Replica.
type groupReplica struct {
	*member
	server  *server
	name    string
	initial []uint64
	svc     *service.Service // the real one, without its goroutines
}

func newGroupReplica(s *server, m *member, name string, initial []uint64) *groupReplica {
	m.replica = &groupReplica{member: m, server: s, name: name, initial: initial}
	return m.replica
}

func (r *groupReplica) open() (shard.Stepper, error) {
	o := r.options()
	o.Voters, o.Name = r.initial, r.name
	s, err := shard.OpenStepped(o)
	if err == nil {
		r.svc = service.Inspecting(s.Shard, core.Options{Broker: r.name, MemberID: o.ID, Send: o.Send, Log: slog.New(r.w.conf.Log)})
	}
	return s, err
}

func (r *groupReplica) Name() string              { return r.name }
func (r *groupReplica) Service() *service.Service { return r.svc }
func (r *groupReplica) Route(retired bool)        { r.svc.SetRetired(retired) }
func (r *groupReplica) Record(e journal.Event)    { r.w.logf("%s: %v", r, e.Detail) }

// Addr implements change.Replica.
func (r *groupReplica) Addr() string {
	g, _ := r.server.store.Current().Group(r.name)
	return g.Addrs[r.raft()]
}

// State implements change.Replica. Like groups.Set, it takes the leader's report if that shows no replica on this server.
func (r *groupReplica) State() inspect.BrokerGroup {
	report, ok := r.server.led[r.name]
	if !ok || report.HasReplicaOn(r.raft()) || r.svc.Leads() || r.svc.Leader() != 0 && r.svc.Term() > report.Term {
		return r.svc.Inspect.BrokerGroup()
	}
	report.Elsewhere = true
	if r.w.now-report.at > leaderReportTTL {
		report.Leader = 0
	}
	return report.BrokerGroup
}

// Topics implements change.Replica.
func (r *groupReplica) Topics(context.Context) ([]inspect.Topic, error) {
	for _, s := range slices.Concat([]*server{r.server}, r.server.c.servers) {
		other := s.opened(r.name)
		if other != nil && !s.paused && r.server.connected(s) && slices.Contains(other.shard.Status().Members.Voters, s.raft()) {
			return other.svc.Inspect.Topics(), nil
		}
	}
	return nil, errNoResponse
}

// Transfer implements change.Replica.
func (r *groupReplica) Transfer(to uint64) {
	r.w.logf("%s transfers its leadership to member %d", r, to)
	r.w.covered(Handed)
	r.shard.Transfer(to)
	r.turn()
}

// step starts something in the shard, and waits for its result. The server may die before or after.
func (r *groupReplica) step(ctx context.Context, timeout int64, begin func() <-chan error) error {
	r.server.mayDie(ctx)
	done := begin()
	r.turn()
	r.server.mayDie(ctx)
	ended, err := processOf(ctx).await(done, timeout)
	if !ended {
		err = context.DeadlineExceeded
	}
	r.server.mayDie(ctx)
	return err
}

const stepTimeout = int64(change.StepTimeout) / micro

// Barrier implements change.Replica.
func (r *groupReplica) Barrier(ctx context.Context) error {
	return r.step(ctx, stepTimeout, r.shard.Barrier)
}

// ChangeMembership implements change.Replica.
func (r *groupReplica) ChangeMembership(ctx context.Context, c shard.MemberChange) error {
	r.w.logf("%s is asked to add learner %d, promote %d and remove %d", r, c.Learner, c.Promote, c.Remove)
	r.w.coveredChange(c)
	if slices.Contains(c.From.Learners, c.Remove) {
		r.w.covered(LearnersDropped)
	}
	return r.step(ctx, stepTimeout, func() <-chan error { return r.shard.ChangeMembership(c) })
}

// RequestMembers implements change.Replica.
func (r *groupReplica) RequestMembers(ctx context.Context, request shard.MemberRequest) error {
	return r.step(ctx, stepTimeout, func() <-chan error { return r.shard.RequestMembers(request) })
}

// ChangeFreeze implements change.Replica.
func (r *groupReplica) ChangeFreeze(ctx context.Context, c shard.FreezeChange) error {
	err := r.step(ctx, stepTimeout, func() <-chan error { return r.shard.ChangeFreeze(c) })
	r.w.logf("%s: %+v: %v", r, c, err)
	if err == nil && !c.Freeze && !c.Revoke {
		r.w.covered(Thaws)
	}
	return err
}

// PutTopic implements change.Replica.
func (r *groupReplica) PutTopic(ctx context.Context, t catalog.Topic) *service.Error {
	body, _ := json.Marshal(t)
	err := r.step(ctx, meta.ChangeTimeout.Microseconds(), func() <-chan error { return r.shard.Command(entry.KindTopicPut, body) })
	return new(core.Store).Reject(err)
}
