package deadline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Consumed checks that a consumer group consumed the messages of q that its subscription accepts, as package fate defines that for a
// message or one of its retries. It leaves out those that an offset reset skipped in time, or that precede the group's first offset.
func Consumed(ctx context.Context, t trail.Ledger, q Query, group inspect.Group) (r Result, err error) {
	from, to := q.stored()
	timings, err := reconcile.OpenTimings(ctx, t, reconcile.Query{Topic: q.Topic, Group: group, FromMicros: from, ToMicros: to}, q.ToMicros)
	if err != nil {
		return r, err
	}
	subscriptions, err := t.Subscriptions(ctx, q.Topic, group.Name, from, q.ToMicros)
	isReceiving := len(subscriptions) > 0
	if err == nil && !isReceiving {
		subscriptions, err = t.Subscriptions(ctx, q.Topic, group.Name, from-lookback, from)
	}
	if err != nil {
		return r, err
	}
	tags, known := acceptedTags(subscriptions, q.Tag)
	switch {
	case !known:
		return Result{Unknown: Filter}, nil
	case !complete(timings.Coverage(), q.ToMicros):
		return Result{Unknown: Gap}, nil
	case timings.HasLiteTopics():
		return Result{Unknown: LiteTopic}, nil
	}
	if r, err = countLate(ctx, timings, &q, tags); err != nil {
		return r, err
	}
	if total, missed := r.Sum(); isReceiving && missed > 0 && missed == total {
		lately := trail.LedgerQuery{Topic: q.Topic, Group: group.Name, FromMicros: from - lookback, ToMicros: time.Now().UnixMicro()}
		if acknowledges, err := settles(ctx, t, lately); !acknowledges {
			return Result{Unknown: NoAcks}, err
		}
	}
	return r, identify(ctx, t, r.Examples)
}

// countLate counts the messages with one of some tags, or with any if there are none. The examples lack their IDs and keys.
func countLate(ctx context.Context, timings reconcile.Timings, q *Query, tags []string) (r Result, err error) {
	err = timings.Each(ctx, func(m *reconcile.Timing) {
		switch deadline := m.StoredMicros + q.WithinMicros; {
		case len(tags) > 0 && !slices.Contains(tags, m.Tag):
		case m.ConsumedMicros <= deadline:
			r.count(q, m.StoredMicros, nil)
		case m.SkippedMicros > deadline:
			r.count(q, m.StoredMicros, func() *trail.Message {
				return &trail.Message{Topic: q.Topic, Broker: m.Broker, QueueID: m.QueueID, QueueOffset: m.Offset, AppendedMicros: m.StoredMicros}
			})
		}
	})
	if errors.Is(err, reconcile.ErrTooManyCopies) {
		err = fmt.Errorf("%w: %w", trail.ErrTooLarge, err)
	}
	return r, err
}

// identify sets the IDs and keys of some messages.
func identify(ctx context.Context, t trail.Ledger, messages []trail.Message) error {
	for i := range messages {
		m := &messages[i]
		moment := trail.LedgerQuery{Topic: m.Topic, FromMicros: m.AppendedMicros, ToMicros: m.AppendedMicros + 1}
		span := trail.Span{Broker: m.Broker, QueueID: m.QueueID, Range: trail.Range{From: m.QueueOffset, To: m.QueueOffset + 1}}
		err := t.Identify(ctx, moment, span, []int64{m.QueueOffset}, func(found *trail.Message) {
			m.ID, m.Keys = found.ID, found.Keys
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// settles reports whether a group's consumers acknowledged a message in a period, or failed to consume one.
func settles(ctx context.Context, t trail.Ledger, q trail.LedgerQuery) (found bool, err error) {
	err = t.Cells(ctx, q, nil, 0, func(c *trail.Cell) error {
		kind := fate.KindOf(c.Outcome)
		isMove := kind == fate.Began || kind == fate.Reset || kind == fate.Rewound
		found = found || c.Outcome != "" && !isMove
		return nil
	})
	return found, err
}

// acceptedTags returns the tags that every subscription accepts, or only the wanted one if that is not empty. An empty
// result means all tags. known is false if a subscription is not a list of tags, or if no tag is left.
func acceptedTags(subscriptions []string, wanted string) (tags []string, known bool) {
	if wanted != "" {
		tags = []string{wanted}
	}
	for _, s := range subscriptions {
		all, byTag := fate.Accepts(s, "") // only * accepts a message without a tag
		if !byTag {
			return nil, false
		}
		if !all && wanted == "" {
			broker, client := message.SplitFilters(s)
			for tag := range strings.SplitSeq(broker+"||"+client, "||") {
				tags = append(tags, strings.TrimSpace(tag))
			}
		}
	}
	if len(tags) == 0 {
		return nil, true
	}
	tags = slices.DeleteFunc(tags, func(tag string) bool {
		return slices.ContainsFunc(subscriptions, func(s string) bool {
			accepts, _ := fate.Accepts(s, tag)
			return !accepts
		})
	})
	slices.Sort(tags)
	return slices.Compact(tags), len(tags) > 0
}

// lookback is how far before a query's range the group's last activity is searched for, in microseconds.
const lookback = int64(24 * time.Hour / time.Microsecond)
