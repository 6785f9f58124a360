package verdict

import (
	"cmp"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// eventSection holds the sentences of events.
const eventSection catalog.Section = "events"

// controlled returns the evidence for a queue that a pause or a rate limit holds back.
func (f *facts) controlled() Evidence {
	if l := f.g.RateLimit; f.queue.Blocked == inspect.RateLimited && l != nil {
		return fact(inspect.RateLimited, 0, "group", f.g.Name, "by", l.By, "limit", l.PerSecond)
	}
	p := f.g.Pauses.Covering(f.now, f.m.Broker, f.m.Topic, f.m.UserTopic(), f.m.QueueID)
	if p == nil {
		return fact("behind-paused", 0, "group", f.g.Name)
	}
	return fact(inspect.Paused, 0, append(pauseValues(p), "group", f.g.Name)...)
}

func pauseValues(p *inspect.Pause) []any {
	values := []any{"by", p.By, "note", p.Reason}
	if p.Until != 0 && p.ResumedBy == "" {
		values = append(values, "until", p.Until*1000)
	}
	return values
}

// describePauses adds to v's evidence the start and end of each pause during which the message waited for the group.
func (f *facts) describePauses(v *Verdict) {
	for _, p := range pausesOf(f.life, f.g, f.now) {
		v.Evidence = append(v.Evidence, fact("pause-started", p.Since*1000, pauseValues(&p)...))
		if !p.Active(f.now) {
			v.Evidence = append(v.Evidence, fact("pause-ended", p.Until*1000, "by", p.ResumedBy))
		}
	}
	slices.SortStableFunc(v.Evidence, compareByTime)
}

// pausesOf returns the group's pauses during which a copy of the message is known to have waited in a paused queue.
func pausesOf(life *trail.Lifecycle, g *inspect.Group, now int64) inspect.Pauses {
	return slices.DeleteFunc(slices.Concat(g.PastPauses, g.Pauses), func(p inspect.Pause) bool {
		for i := range life.Messages {
			m := &life.Messages[i]
			if p.Covers(m.Broker, m.Topic, m.UserTopic(), m.QueueID) && (p.Active(now) || m.AppendedMicros < p.Until*1000) &&
				p.Since*1000 < waitedUntil(life, g, m, now) {
				return false
			}
		}
		return true
	})
}

// waitedUntil returns until when a copy waited to be delivered to a group, in microseconds. It returns 0 if that is
// unknown, or if the group does not read the copy's queue.
func waitedUntil(life *trail.Lifecycle, g *inspect.Group, m *trail.Message, now int64) (until int64) {
	for i := range life.Deliveries {
		if d := &life.Deliveries[i]; d.Group == g.Name && m.In(d.Broker, d.Topic, d.QueueID, d.From, d.To) {
			until = max(until, d.SentMicros)
		}
	}
	if until == 0 && slices.ContainsFunc(g.Queues, func(q inspect.GroupQueue) bool {
		return !q.Unsubscribed && m.In(q.Broker, q.Topic, q.QueueID, max(q.Min, q.Committed, q.Next), q.Max)
	}) {
		return now * 1000
	}
	return until
}

// AddPauses replaces the pause events in a lifecycle, which cover only the time around its records but all of a group's
// queues, with those of the pauses during which the message waited. The events remain in chronological order.
func AddPauses(life *trail.Lifecycle, groups []inspect.Group, nowMillis int64) {
	life.Events = slices.DeleteFunc(life.Events, func(e trail.Event) bool { return isPauseEvent(&e) })
	for i := range groups {
		g := &groups[i]
		for _, p := range pausesOf(life, g, nowMillis) {
			add := func(code string, atMillis int64, by string) {
				detail := catalog.Values(pauseValues(&p)...)
				maps.Copy(detail, catalog.Values(trail.DetailCode, code, "by", by, "reason", p.Reason, "pausedTopic", p.Topic))
				if p.Broker != "" {
					maps.Copy(detail, catalog.Values("broker", p.Broker, "queue", p.QueueID))
				}
				life.Events = append(life.Events, trail.Event{AtMicros: atMillis * 1000, Kind: trail.KindControl, Topic: p.Topic,
					Group: g.Name, Count: 1, Detail: detail, Text: eventSection.Text(catalog.Locale{}, code, detail)})
			}
			add(trail.GroupPaused, p.Since, p.By)
			if p.ResumedBy != "" {
				add(trail.GroupResumed, p.Until, p.ResumedBy)
			} else if !p.Active(nowMillis) {
				add(trail.PauseExpired, p.Until, p.By)
			}
		}
	}
	slices.SortStableFunc(life.Events, func(a, b trail.Event) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
}

func isPauseEvent(e *trail.Event) bool {
	return slices.Contains([]string{trail.GroupPaused, trail.GroupResumed, trail.PauseExpired}, e.Code())
}
