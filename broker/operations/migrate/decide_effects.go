package migrate

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// This file judges whether a phase of a shift has had its effect. A note that is not a blocker means that the phase must wait.

// wrongIn returns a broker whose entry in a route is not as expected, or "". old and own hold the topic's settings by broker.
func (t *topic) wrongIn(route *namesrv.Route, old, own map[string]catalog.Topic) string {
	entries := map[string]namesrv.QueueData{}
	for _, q := range route.Queues {
		entries[q.Broker] = q
	}
	for _, name := range names(old) {
		if (entries[name].Perm^old[name].Perm)&catalog.PermWrite != 0 {
			return name
		}
	}
	for _, name := range names(own) {
		if q, want := entries[name], t.announced(name, own[name]); t.Listed && (q.Perm != want.Perm || q.WriteQueues != want.WriteQueues) {
			return name
		}
	}
	return ""
}

// A routeWatch measures how long all name servers have had the expected route.
type routeWatch struct{ began, since time.Time }

func (w *routeWatch) wrong(phase, server, broker string, now time.Time) error {
	w.since = now
	switch waited := now.Sub(w.began); {
	case waited > DefaultPoll+commitInterval: // every broker has registered again by now
		return blocker("route-pending", "server", server, "broker", broker)
	case waited < 4*tick:
		return info(phase)
	}
	return info("route-pending", "server", server, "broker", broker)
}

func (w *routeWatch) right(wait time.Duration, waiting string, now time.Time) error {
	if now.Sub(w.since) < wait {
		return info(waiting, "wait", wait)
	}
	return nil
}

// assigns reports whether a group has consumers but no subscription, as when they call assign().
func (r *reader) assigns() bool {
	return len(r.Clients) > 0 && !slices.ContainsFunc(names(r.Subscriptions), func(t string) bool { return !strings.HasPrefix(t, message.RetryPrefix) })
}

// reads reports whether a group's connected consumers may be reading a topic in which the group has offsets.
func (r *reader) reads(topic string) bool {
	_, subscribes := r.Subscriptions[topic]
	return len(r.Clients) > 0 && subscribes || r.assigns()
}

// activity follows the offsets of the groups whose consumers a broker does not show.
type activity map[string]struct {
	sum   int64
	moved time.Time
}

// observe takes the sum of a group's offsets, and reports whether it has changed within the given time.
func (a activity) observe(group string, sum int64, within time.Duration, now time.Time) bool {
	last, known := a[group]
	if known && sum != last.sum {
		last.moved = now
	}
	last.sum = sum
	a[group] = last
	return now.Sub(last.moved) < within
}

// recentPull is the time within which a running consumer asks each of its queues for messages.
const recentPull = 2 * time.Minute

// firstUnread returns a queue of a topic that a group has not asked for messages shortly before a time or since, or -1. A group
// that is not allowed to consume is not expected to.
func firstUnread(g *inspect.Group, t catalog.Topic, at time.Time) int32 {
	read := map[int32]bool{}
	for _, q := range g.Queues {
		if q.Topic == t.Name && q.LastPull >= at.Add(-recentPull).UnixMilli() {
			read[q.QueueID] = true
		}
	}
	for q := range t.ReadQueues {
		if g.ConsumeEnable && !read[q] {
			return q
		}
	}
	return -1
}

// sentDirectly reports whether a producer put a message into its queue. The broker itself adds scheduled messages and committed
// transactions, long after their producers chose the queue.
func sentDirectly(v message.View) bool {
	const transactionBits = 0b1100
	for _, name := range []string{message.PropRealTopic, message.PropTimerOutMillis, message.PropTimerDeliverMillis, message.PropTimerDelaySec, message.PropTimerDelayMillis} {
		if len(message.Property(v.Properties(), name)) > 0 {
			return false
		}
	}
	return v.SysFlag()&transactionBits == 0
}

// A drain follows the origin of an ordered topic, once all producers have had the time to see that it is closed.
type drain struct {
	ends     ends
	since    time.Time // when they last changed
	producer string    // the latest that has sent anyway
}

// observe takes the result of arrivals and the backlog after it, and returns nil when the destination can be opened. A producer
// that sends although the route is closed has a route of its own, and keeps it until its next poll.
func (d *drain) observe(src *source, at ends, producer string, l *backlog, now time.Time) error {
	if d.ends == nil || !maps.EqualFunc(d.ends, at, slices.Equal) {
		d.ends, d.since = at, now
	}
	d.producer = cmp.Or(producer, d.producer)
	switch silent := now.Sub(d.since); {
	case d.producer != "" && silent < src.routeWait()+commitInterval:
		return info("producer-sending", "producer", d.producer)
	case silent < src.quiet():
		return info("awaiting-silence")
	case l.total > 0:
		return info("draining", "groups", list(names(l.groups)))
	}
	return nil
}

// watchOrigin judges the origin after the routes have changed, given a producer that has sent to it since, or "". It returns nil
// when the shift is over, and leaves an outcome if a producer did not follow.
func (t *topic) watchOrigin(producer string, until, now time.Time) error {
	switch {
	case producer != "" && t.Ordered:
		t.Outcome = blocker("order-broken", "producer", producer, "at", now.UnixMicro())
	case producer != "":
		t.Outcome = warning("producer-stays", "producer", producer, "at", now.UnixMicro())
	case now.Before(until):
		return info("watching")
	}
	return nil
}
