package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	happenedBefore = 15 * time.Minute
	happenedAsked  = 500
	examplesWithin = time.Minute // time range searched, from the oldest unconsumed message
	examplesAsked  = 500
)

// AddEvidence implements engine.Source. It collects example messages and recent events when an alert
// fires, because retention may delete them later.
func (a *alarms) AddEvidence(ctx context.Context, x *engine.Alarm, f *engine.Frozen) {
	a.countQueues(f)
	f.HappeningsSince = time.UnixMilli(f.At).Add(-happenedBefore).UnixMilli()
	if x.Rule == "dead-letters" || x.Rule == "many-dead-letters" || x.Rule == "dead-letters-expire" {
		f.Examples = a.deadExamples(x.Labels["consumer_group"], x.Rule == "dead-letters-expire")
	}
	if a.n.trail == nil {
		f.HappeningsText = "no trail is kept (trail.engine: off)"
		if len(f.Examples) == 0 && f.Group != nil {
			f.ExamplesReason = f.HappeningsText
		}
		return
	}
	if len(f.Examples) == 0 && f.Group != nil && f.Group.OldestWaiting > 0 {
		a.unreadExamples(ctx, f)
	}
	a.before(ctx, x, f)
}

// countQueues records how many queues the group's consumers share.
func (a *alarms) countQueues(f *engine.Frozen) {
	if f.Sharing == nil || f.Group == nil {
		return
	}
	seen := map[string]bool{}
	for _, s := range f.Group.Subscriptions {
		if seen[s.Topic] || strings.HasPrefix(s.Topic, trail.RetryPrefix) {
			continue
		}
		seen[s.Topic] = true
		if t, ok := a.broker.InspectTopic(s.Topic); ok {
			f.Sharing.Queues += int(t.ReadQueues)
		}
	}
}

// deadExamples returns a group's newest dead letters, or its oldest if oldest is true.
func (a *alarms) deadExamples(group string, oldest bool) (all []engine.Example) {
	for _, b := range a.broker.brokers() {
		list, refused := b.svc.DeadLetters.List(group, 0, 1)
		if refused == nil && !oldest {
			list, refused = b.svc.DeadLetters.List(group, max(list.First, list.End-engine.MaxExamples),
				engine.MaxExamples)
		} else if refused == nil {
			list, refused = b.svc.DeadLetters.List(group, 0, engine.MaxExamples)
		}
		if refused != nil {
			continue
		}
		for _, d := range list.Letters {
			all = append(all, engine.Example{ID: d.UniqKey, Topic: d.Topic, Keys: d.Keys, Broker: d.Broker,
				Offset: d.Offset, Stored: d.Stored})
		}
	}
	slices.SortStableFunc(all, func(x, y engine.Example) int { return int(min(1, max(-1, y.Stored-x.Stored))) })
	if oldest {
		slices.Reverse(all)
	}
	return all[:min(len(all), engine.MaxExamples)]
}

// unreadExamples adds the group's oldest unacknowledged messages to f, if the trail has them.
func (a *alarms) unreadExamples(ctx context.Context, f *engine.Frozen) {
	from := time.UnixMilli(f.Group.OldestWaiting)
	topics := map[string]bool{}
	for _, q := range f.Group.Queues {
		topics[q.Topic] = true
	}
	for topic := range topics {
		m, err := a.n.trail.store.Search(ctx,
			trail.Query{Topic: topic, FromMicros: from.UnixMicro(), ToMicros: from.Add(examplesWithin).UnixMicro(),
				Limit: examplesAsked})
		switch {
		case err != nil:
			f.ExamplesReason = trail.ErrorText(err)
			return
		case m.Answer == trail.Failed || m.Answer == trail.NotRecorded:
			f.ExamplesReason = m.Reason
		}
		for i := range m.Messages {
			if one := &m.Messages[i]; waits(f.Group, one) {
				f.Examples = append(f.Examples, engine.Example{
					ID: one.ID, Topic: one.Topic, Keys: strings.Join(one.Keys, " "), Broker: one.Broker,
					QueueID: one.QueueID, Offset: one.QueueOffset, Stored: one.AppendedMicros / 1000,
				})
			}
		}
	}
	slices.SortStableFunc(f.Examples, func(x, y engine.Example) int { return int(min(1, max(-1, x.Stored-y.Stored))) })
	f.Examples = f.Examples[:min(len(f.Examples), engine.MaxExamples)]
	if len(f.Examples) == 0 && f.ExamplesReason == "" {
		f.ExamplesReason = "the trail has none of them yet"
	}
}

// waits reports whether a group has not acknowledged a message.
func waits(g *inspect.Group, m *trail.Message) bool {
	return slices.ContainsFunc(g.Queues, func(q inspect.GroupQueue) bool {
		return q.Broker == m.Broker && q.Topic == m.Topic && q.QueueID == m.QueueID &&
			m.QueueOffset >= max(q.Committed, q.Min)
	})
}

// before adds to f the recent events about the alert's group or topic, and those about the cluster itself.
func (a *alarms) before(ctx context.Context, x *engine.Alarm, f *engine.Frozen) {
	all, err := a.n.trail.store.Events(ctx, f.HappeningsSince*1000, f.At*1000, happenedAsked)
	if err != nil {
		f.HappeningsText = trail.ErrorText(err)
		return
	}
	group, topic := x.Labels["consumer_group"], x.Labels["topic"]
	for _, h := range all {
		about := group != "" && h.Group == group || topic != "" && h.Topic == topic || h.Group == "" && h.Topic == "" &&
			h.Client == "" && h.Kind != "alarm" && h.Kind != "alarm-over"
		if about && len(f.Happenings) < engine.MaxEvents {
			f.Happenings = append(f.Happenings, h)
		}
	}
}
