package live

import (
	"context"
	"errors"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/diagnostics/daily"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/replicas"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Statements returns the runner that makes the daily statements whenever this node leads the meta group.
func Statements(b *view.Broker, objects *meta.Registry, rows *replicas.Set) *daily.Runner {
	return &daily.Runner{Registry: objects, Log: b.Groups.Log, Leads: b.Groups.LeadsMeta, Removals: rows.Store().Removals,
		Reconcile: func(ctx context.Context, topic, group string, from, to int64) (*reconcile.Statement, error) {
			return statement(ctx, b.Fresh(), rows, topic, group, from, to)
		}}
}

func statement(ctx context.Context, b *view.Fresh, rows *replicas.Set, topic, group string, from, to int64) (*reconcile.Statement, error) {
	g, groupExists := b.InspectGroup(group)
	t, topicExists := b.InspectTopic(topic)
	if !topicExists || !groupExists {
		return nil, errors.New("the topic or the consumer group does not exist")
	}
	ctx = trail.Pin(ctx)
	r, err := reconcile.Open(ctx, rows.Read(trail.Everything), reconcile.Query{Topic: topic, Group: g, FromMicros: from, ToMicros: to,
		Ordered: t.FIFO(), Log: b.StoredBetween, Omitted: b.Groups.Omitted()})
	if err != nil {
		return nil, err
	}
	return r.Statement(ctx)
}
