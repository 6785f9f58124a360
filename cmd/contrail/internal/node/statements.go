package node

import (
	"context"
	"errors"

	"github.com/contrailmq/contrail/diagnostics/daily"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// startStatements makes the daily statements whenever this node leads the meta group.
func (n *node) startStatements(ctx context.Context) {
	if n.trail == nil {
		return
	}
	r := &daily.Runner{Registry: &n.objects, Reconcile: n.statement, Log: n.log,
		Leads: func() bool { return n.groups.Meta().Svc.Leads() }}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() { defer close(done); r.Run(ctx) }()
	n.stops.Add(func(ctx context.Context) error {
		cancel()
		select {
		case <-done:
		case <-ctx.Done(): // a request to another node is still waiting for its response
		}
		return nil
	})
}

// statement implements daily.Runner.Reconcile.
func (n *node) statement(ctx context.Context, topic, group string, from, to int64) (*reconcile.Statement, error) {
	b := n.view.Fresh()
	g, groupExists := b.InspectGroup(group)
	t, topicExists := b.InspectTopic(topic)
	if !topicExists || !groupExists {
		return nil, errors.New("the topic or the consumer group does not exist")
	}
	ctx = trail.Pin(ctx)
	r, err := reconcile.Open(ctx, n.trail.Read(trail.Everything), reconcile.Query{Topic: topic, Group: g, FromMicros: from, ToMicros: to,
		Ordered: t.FIFO(), Log: b.StoredBetween, Omitted: n.groups.Omitted()})
	if err != nil {
		return nil, err
	}
	return r.Statement(ctx)
}
