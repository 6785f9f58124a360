package verdict

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// This file decides what a verdict may say about a delivery that has not happened yet.

// Codes of evidence that a group has stopped reading a topic.
const (
	groupDeleted = "group-deleted"
	unsubscribed = "unsubscribed"
)

// Outlooks for a message whose consumer has disconnected. They are the keys of phrases, and appear in the value
// "outlook" of the verdict.
const (
	outlookRedelivery = "outlook.redelivery"
	outlookBlocked    = "outlook.blocked"
	outlookDeadLetter = "outlook.dead-letter"
	outlookExhausted  = "outlook.exhausted"
	outlookNoOffset   = "outlook.no-offset"
	outlookOffline    = "outlook.offline"
	outlookFiltered   = "outlook.filtered"
)

// abandoned returns the evidence that the group no longer exists, or no longer subscribes to the copy's topic.
func (f *facts) abandoned() (Evidence, bool) {
	if f.g.Deleted {
		return fact(groupDeleted, 0, "group", f.g.Name), true
	}
	// Consumers read a pop retry topic only while they pop the topic that its retries come from.
	topic := strings.TrimPrefix(f.m.Topic, inspect.PopRetryPrefix(f.g.Name))
	dropped := f.queue != nil && f.queue.Unsubscribed || f.readsOnlyOtherTopics(topic)
	return fact(unsubscribed, 0, "group", f.g.Name, "topic", topic, "queue", f.m.QueueID), dropped
}

// readsOnlyOtherTopics reports whether all consumers of the group are known, and none subscribes to a user's topic.
func (f *facts) readsOnlyOtherTopics(topic string) bool {
	known := f.g.Online && f.g.Awaited == 0 && len(f.g.Subscriptions) > 0
	subscribed := slices.ContainsFunc(f.g.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == topic })
	// Subscriptions to lite topics are kept apart, and the retry topic needs none.
	return known && !subscribed && !strings.HasPrefix(topic, trail.RetryPrefix) && !f.inLiteTopic()
}

// lastingBlocks are the values of GroupQueue.Blocked that end only if a user changes something.
var lastingBlocks = []string{inspect.GroupDisabled, inspect.TopicUnreadable, inspect.InvalidFilter,
	inspect.LiteUnsubscribed, inspect.Paused}

// barrier returns the reason why no consumer can receive the copy until a user changes something.
func (f *facts) barrier() (Evidence, bool) {
	if e, ok := f.abandoned(); ok {
		return e, true
	}
	if q := f.queue; q != nil && (q.Stranded != "" || slices.Contains(lastingBlocks, q.Blocked)) {
		return f.obstacle()
	}
	return Evidence{}, false
}

// clientGone returns the claim for a copy whose consumer disconnected without acknowledging it.
func (f *facts) clientGone(x *fate.Fate) claim {
	d := &x.Received
	c := claim{state: Delivered, code: "client-gone", since: d.At, client: d.Client, outlook: f.outlook(x),
		because: fact("client-gone", 0, "client", d.Client, "queue", f.m.QueueID)}
	// An expired lease is dead-lettered even if no consumer can read the queue.
	if e, ok := f.barrier(); ok && c.outlook != outlookDeadLetter {
		f.add(c.because)
		c.because, c.outlook = e, outlookBlocked
	}
	f.describeMismatch()
	return c
}

// outlook returns the next state of an unacknowledged copy if there is no barrier.
func (f *facts) outlook(x *fate.Fate) string {
	q := f.queue
	if q == nil || q.Committed < 0 {
		return outlookNoOffset
	}
	popped := x.Popped || f.m.PopGroup != ""
	// The order of a queue is not reported for a topic to which the group does not subscribe.
	unordered := q.Head == nil && !q.ByKey && !q.Unsubscribed
	limit := int64(f.g.RetryMaxTimes)
	switch {
	case popped && unordered && int64(f.m.ReconsumeTimes) >= limit:
		return outlookDeadLetter
	case popped && int64(x.Deliveries) > limit && !f.g.RetriesWithoutLimit: // an ordered queue delivers the same copy again
		return outlookExhausted
	case !f.g.Online:
		return outlookOffline
	case f.excluded():
		return outlookFiltered
	}
	return outlookRedelivery
}
