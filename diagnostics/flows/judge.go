package flows

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Judge returns a consumer group's outcome for some messages of a topic, which were stored in a period.
type Judge func(ctx context.Context, topic, group string, p Period, messages []reconcile.Stored) ([]reconcile.Outcome, error)

// A Broker describes the current topics and consumer groups.
type Broker interface {
	InspectTopic(name string) (inspect.Topic, bool)
	InspectGroup(name string) (inspect.Group, bool)
}

// JudgeBy returns a Judge that uses a reconciliation. log and omitted are as in reconcile.Query; omitted may be nil.
func JudgeBy(ledger trail.Ledger, b Broker, log func(string, int64, int64) ([]inspect.QueueSpan, error), omitted func() []string) Judge {
	return func(ctx context.Context, topic, group string, p Period, messages []reconcile.Stored) ([]reconcile.Outcome, error) {
		t, topicExists := b.InspectTopic(topic)
		g, groupExists := b.InspectGroup(group)
		if !topicExists || !groupExists || log == nil || t.Attributes["message.type"] == "LITE" {
			return slices.Repeat([]reconcile.Outcome{{}}, len(messages)), nil
		}
		q := reconcile.Query{Topic: topic, Group: g, Ordered: t.FIFO(), Log: log, FromMicros: p.FromMicros, ToMicros: p.ToMicros}
		if omitted != nil {
			q.Omitted = omitted()
		}
		r, err := reconcile.Open(ctx, ledger, q)
		if err != nil {
			return nil, err
		}
		return r.Outcomes(ctx, messages)
	}
}
