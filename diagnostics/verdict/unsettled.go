package verdict

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// unsettled is the fallback rule. If no record ends the copy's lifecycle, the group's current offsets decide.
func (f *facts) unsettled() claim {
	q, deleted := f.queue, f.life.DeletedMicros(&f.m)
	var last *trail.Delivery
	if n := len(f.deliveries); n > 0 {
		last = f.deliveries[n-1]
	}
	switch {
	case deleted > 0:
		return claim{state: Deleted, since: deleted, because: fact("topic-deleted", deleted, "topic", f.m.Topic),
			proof: f.allSettlements().And(f.covered(trail.SourceJournal, deleted, trail.AnyLag))}
	case f.returned():
		return unknown(fact("returned", 0), f.allSettlements())
	case q != nil && q.Committed > f.m.QueueOffset && (last == nil || !f.popped(last)):
		return f.committedPast()
	case last != nil && f.broadcasts():
		c := unknown(fact("broadcast", 0), f.covered(trail.SourceLog, last.SentMicros, trail.AnyLag))
		c.client, c.since = last.Client, last.SentMicros
		return c
	case q != nil && f.m.QueueOffset < q.Min:
		return claim{state: Expired, because: fact("expired", 0, "min", q.Min, "offset", f.m.QueueOffset),
			proof: f.allEvidence()}
	case q != nil && q.Blocked == inspect.LiteExpired:
		return claim{state: Deleted, code: q.Blocked, because: fact(q.Blocked, 0), proof: f.allEvidence()}
	case last != nil:
		return f.delivered(last)
	case f.unrelated():
		return claim{state: NotSubscribed, proof: f.currentState(),
			because: fact("no-subscription", 0, "group", f.g.Name, "topic", f.m.Topic)}
	case q != nil && f.g.Online && q.Next > f.m.QueueOffset:
		f.describeOffset()
		return unknown(fact("read-past", 0, "client", q.Client, "actor", actor(q.Client)), f.allEvidence())
	}
	return f.waiting()
}

// committedPast handles a committed offset that is past the copy although no settlement is recorded. That could be an
// acknowledgment, a failure or a reset, so the state is unknown.
func (f *facts) committedPast() claim {
	f.describeOffset()
	f.describeMismatch()
	e := fact("passed-undelivered", 0)
	switch {
	case f.now < f.queue.LastCommit+trail.UsualLag.Milliseconds():
		e = GapEvidence(trail.Gap{Code: trail.GapBehind})
	case len(f.deliveries) > 0:
		e = fact("passed-unsettled", 0)
	}
	return unknown(e, f.allSettlements().And(f.allDeliveries()))
}

func (f *facts) delivered(d *trail.Delivery) claim {
	f.describeOffset()
	c := claim{state: Delivered, since: d.SentMicros, client: d.Client, proof: f.currentState().And(f.allSettlements())}
	if f.queue == nil || f.m.QueueOffset >= f.queue.Max { // the topic may have been deleted without a record in the trail
		c.proof = f.allEvidence()
	}
	if f.gone(d.Client) {
		c.code, c.because = "client-gone", fact("client-gone", 0, "client", d.Client, "queue", f.m.QueueID)
	} else if e, ok := f.behindHead(); ok {
		c.code, c.because = "delivered-blocked", e
	}
	return c
}

// waiting handles a copy that no consumer has received.
func (f *facts) waiting() claim {
	q := f.queue
	c := claim{state: Waiting, since: f.m.AppendedMicros, proof: f.allEvidence()}
	if q == nil {
		f.add(fact("no-offset", 0, "group", f.g.Name, "topic", f.m.Topic, "queue", f.m.QueueID))
		c.code = "no-offset"
	} else {
		position := q.Committed
		if f.broadcasts() {
			position = q.Next
		}
		f.verdict.Ahead = max(0, f.m.QueueOffset-max(position, q.Min))
		// Before q.Next, a pop consumer may have acknowledged it ahead of the committed offset.
		c.unacknowledged = !f.broadcasts() && q.Next <= f.m.QueueOffset && f.currentState().Holds()
		f.describeOffset()
		if q.LastPull > 0 {
			f.add(fact("last-pull", q.LastPull*1000, "client", q.Client, "offset", q.LastPullOff))
		}
	}
	f.describeMismatch()
	if e, ok := f.obstacle(); ok {
		c.code, c.because = "stuck", e
	}
	if f.g.Online {
		return c
	}
	c.state = Offline
	offline := fact("never-seen", 0, "group", f.g.Name)
	if f.g.LastSeen > 0 {
		c.since = max(f.g.LastSeen*1000, c.since)
		offline = fact("last-seen", f.g.LastSeen*1000, "group", f.g.Name, "lastSeen", f.g.LastSeen*1000)
	}
	if c.because.Code == "" {
		c.code, c.because = "", offline
	} else {
		f.add(offline) // secondary, because the obstacle would block delivery even with a consumer online
	}
	return c
}
