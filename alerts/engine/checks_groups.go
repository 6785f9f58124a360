package engine

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// groupChecks implements the rules about consumer groups.
var groupChecks = []Check{
	{Rule: "unread-deleted", find: deletedUnread, window: unreadWindow},
	{Rule: "unread-deleted-soon", Below: true, find: deletedSoon},
	{Rule: "group-offline", find: offline},
	{Rule: "group-stalled", find: stalled},
	{Rule: "group-late", find: late},
	{Rule: "group-falls-behind", find: fallsBehind,
		window: backlogWindow / slopeWindowDivisor},
	{Rule: "ordered-queue-blocked", find: blocked},
	{Rule: "subscriptions-differ", find: subscriptionsDiffer},
	{Rule: "client-id-shared", find: sharedIDs},
	{Rule: "order-not-kept", find: unordered},
	{Rule: "many-retries", find: manyRetries, window: retriesWindow},
	{Rule: "dead-letters", find: deadLetters},
	{Rule: "many-dead-letters", find: manyDeadLetters},
	{Rule: "dead-letters-expire", Below: true, find: deadLettersExpire},
}

func deletedSoon(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if g.DeletesAt == 0 {
			continue
		}
		// Require that the oldest unconsumed message has spent more than half of its retention time. Otherwise a short
		// retention would match every new message.
		if left := l.secondsUntil(g.DeletesAt); left < limit && left < l.secondsSince(g.OldestWaiting) {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: left, evidence: l.freezeGroup(g)})
		}
	}
	return found
}

const unreadWindow = 15 * time.Minute

// deletedUnread finds groups for which retention deleted more than limit unconsumed messages within unreadWindow. It
// sums the increases of each node's own counter, so that a node going down does not lower the total.
func deletedUnread(l *evaluation, limit float64) (found []Finding) {
	sums := map[string]float64{}
	for i := range l.Nodes {
		for _, g := range l.Nodes[i].Groups {
			if g.Deleted > 0 {
				sums[g.Name] += l.trends.increase("unread/"+l.Nodes[i].Name+"/"+g.Name, unreadWindow,
					float64(g.Deleted), l.At.Sub(l.trends.lastReport[l.Nodes[i].Name]) < unreadWindow)
			}
		}
	}
	for name, n := range sums {
		if n > limit {
			found = append(found, Finding{Labels: groupLabels(name), Value: n, evidence: l.freezeNamed(name)})
		}
	}
	return found
}

// freezeNamed is like freezeGroup, but looks the group up by name. It returns nil if there is no
// such group.
func (l *evaluation) freezeNamed(name string) func() Frozen {
	for i := range l.Groups {
		if l.Groups[i].Name == name {
			return l.freezeGroup(&l.Groups[i])
		}
	}
	return nil
}

// offline finds groups with a backlog above limit and no consumers. The finding is uncertain while consumers from
// before a broker restart may still reconnect.
func offline(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if g.Online || float64(g.LagMessages) <= limit {
			continue
		}
		found = append(found,
			Finding{Labels: groupLabels(g.Name), Value: float64(g.LagMessages), Unsure: g.Awaited > 0,
				evidence: l.freezeGroup(g)})
	}
	return found
}

// minIdleSeconds is how long a group must go without an ack to count as stalled. One message can
// legitimately take minutes.
const minIdleSeconds = 300

// stalled finds groups that have consumers and a backlog above limit, but have acknowledged nothing for minIdleSeconds
// although a message has been waiting that long.
func stalled(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if !g.Online || g.OldestWaiting == 0 || l.secondsSince(g.OldestWaiting) <= minIdleSeconds || float64(g.LagMessages) <= limit {
			continue
		}
		idle := g.IdleSince > 0 && l.secondsSince(g.IdleSince) > minIdleSeconds
		// After a broker restart the idle time starts again from zero. Until the group acknowledges
		// something, it may still be stalled.
		if unsure := !idle && g.Answered == 0; idle || unsure {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: float64(g.LagMessages), Unsure: unsure,
				evidence: l.freezeGroup(g)})
		}
	}
	return found
}

func late(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if g.OldestWaiting == 0 || !g.Online { // group-offline covers groups without consumers
			continue
		}
		if age := l.secondsSince(g.OldestWaiting); age > limit {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: age, evidence: l.freezeGroup(g)})
		}
	}
	return found
}

const backlogWindow = 30 * time.Minute

func fallsBehind(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if slope, known := l.trends.slope("backlog/"+g.Name, backlogWindow, float64(g.LagMessages)); known &&
			slope > limit {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: slope, evidence: l.freezeGroup(g)})
		}
	}
	return found
}

// blocked returns a finding for each group and topic with an ordered queue that has been blocked for more than limit
// seconds. Its value is the longest such time.
func blocked(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		longest := map[string]float64{}
		for j := range g.Queues {
			if q := &g.Queues[j]; q.Head != nil && q.Head.Since > 0 {
				longest[q.Topic] = max(longest[q.Topic], l.secondsSince(q.Head.Since))
			}
		}
		for topic, age := range longest {
			if age > limit {
				found = append(found, Finding{Labels: groupTopicLabels(g.Name, topic), Value: age, evidence: l.freezeGroup(g)})
			}
		}
	}
	return found
}

func subscriptionsDiffer(l *evaluation, _ float64) (found []Finding) {
	for i := range l.Groups {
		if g := &l.Groups[i]; g.Online && !g.Consistent {
			found = append(found, Finding{Labels: groupLabels(g.Name), evidence: l.freezeGroup(g)})
		}
	}
	return found
}

func sharedIDs(l *evaluation, _ float64) []Finding {
	return l.groupsWithAny(func(g *Group) int { return len(g.SharedIDs) })
}

func unordered(l *evaluation, _ float64) []Finding {
	return l.groupsWithAny(func(g *Group) int { return len(g.Unordered) })
}

// groupsWithAny returns a finding for each group with a nonzero count.
func (l *evaluation) groupsWithAny(count func(*Group) int) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if n := count(g); n > 0 {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: float64(n), evidence: l.freezeGroup(g)})
		}
	}
	return found
}

const (
	rateWindow    = 5 * time.Minute
	retriesWindow = 10 * time.Minute
	minDeliveries = 20 // deliveries in the window; the ratio is meaningless with fewer
)

func manyRetries(l *evaluation, limit float64) (found []Finding) {
	type out struct{ all, retries float64 }
	sums := map[string]out{}
	for i := range l.Nodes {
		for _, o := range l.Nodes[i].Out {
			name := "out/" + l.Nodes[i].Name + "/" + o.Group
			s := sums[o.Group]
			s.all += l.trends.increase(name, retriesWindow, float64(o.All), false)
			s.retries += l.trends.increase(name+"/retries", retriesWindow, float64(o.Retries), false)
			sums[o.Group] = s
		}
	}
	for name, s := range sums {
		if s.all >= minDeliveries && s.retries/s.all > limit {
			found = append(found, Finding{Labels: groupLabels(name), Value: s.retries / s.all, evidence: l.freezeNamed(name)})
		}
	}
	return found
}

// countDeadLetters sums a group's Recent and Latest dead-letter counts over all broker groups.
func countDeadLetters(g *Group) (recent, latest float64) {
	for _, d := range g.Dead {
		recent, latest = recent+float64(d.Recent), latest+float64(d.Latest)
	}
	return recent, latest
}

// unwindowed returns an uncertain finding if the group has dead letters on a node whose version is too old to report
// recent counts. That keeps an existing alert from resolving.
func unwindowed(g *Group) []Finding {
	if !slices.ContainsFunc(g.Dead, func(d inspect.Dead) bool { return d.Total > 0 && !d.Windowed }) {
		return nil
	}
	return []Finding{{Labels: groupLabels(g.Name), Unsure: true}}
}

func deadLetters(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if n, _ := countDeadLetters(g); n > limit {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: n, evidence: l.freezeGroup(g)})
		} else {
			found = append(found, unwindowed(g)...)
		}
	}
	return found
}

func manyDeadLetters(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		_, latest := countDeadLetters(g)
		if n := latest / inspect.DeadLatest.Minutes(); n > limit {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: n, evidence: l.freezeGroup(g)})
		} else {
			found = append(found, unwindowed(g)...)
		}
	}
	return found
}

func deadLettersExpire(l *evaluation, limit float64) (found []Finding) {
	for i := range l.Groups {
		g := &l.Groups[i]
		at := int64(0)
		for _, d := range g.Dead {
			if d.DeletesAt != 0 && (at == 0 || d.DeletesAt < at) {
				at = d.DeletesAt
			}
		}
		if left := l.secondsUntil(at); at != 0 && left < limit {
			found = append(found, Finding{Labels: groupLabels(g.Name), Value: left, evidence: l.freezeGroup(g)})
		}
	}
	return found
}

// messageChecks implements the rules about transactions, scheduled messages and sends.
var messageChecks = []Check{
	{Rule: "half-message-old", find: oldHalfMessage},
	{Rule: "transaction-given-up", find: discardedTransactions, window: discardWindow},
	{Rule: "scheduled-late", find: scheduledLate},
	{Rule: "sends-fail",
		find: sendRatio("failed", func(s *Sends) uint64 { return s.Failed }), window: rateWindow},
	{Rule: "sends-slow",
		find: sendRatio("slow", func(s *Sends) uint64 { return s.Slow }), window: rateWindow},
}

func oldHalfMessage(l *evaluation, limit float64) []Finding {
	if len(l.Halves.Halves) == 0 {
		return nil
	}
	age := l.secondsSince(l.Halves.Halves[0].Stored)
	if age <= limit {
		return nil
	}
	return []Finding{{Labels: map[string]string{}, Value: age, evidence: func() Frozen {
		f := Frozen{Facts: []Fact{{Name: "open", Value: float64(l.Halves.Open), Unit: UnitCount}}}
		for _, h := range l.Halves.Halves[:min(len(l.Halves.Halves), MaxExamples)] {
			f.Examples = append(f.Examples,
				Example{ID: h.UniqKey, Topic: h.Topic, Keys: h.Keys, Broker: h.Broker, Offset: h.Offset,
					Stored: h.Stored})
		}
		return f
	}}}
}

const discardWindow = 15 * time.Minute

func discardedTransactions(l *evaluation, limit float64) []Finding {
	n := l.trends.increase("given-up", discardWindow, float64(l.Halves.GivenUp), false)
	if n <= limit {
		return nil
	}
	return []Finding{{Labels: map[string]string{}, Value: n, evidence: freezeFacts(
		Fact{Name: "givenUp", Value: float64(l.Halves.GivenUp), Unit: UnitCount},
		Fact{Name: "open", Value: float64(l.Halves.Open), Unit: UnitCount},
	)}}
}

func scheduledLate(l *evaluation, limit float64) []Finding {
	if len(l.Scheduled.Messages) == 0 {
		return nil
	}
	late := l.secondsSince(l.Scheduled.Messages[0].Due)
	if late <= limit {
		return nil
	}
	return []Finding{{Labels: map[string]string{}, Value: late, evidence: func() Frozen {
		f := Frozen{Facts: []Fact{{Name: "pending", Value: float64(l.Scheduled.Pending), Unit: UnitCount}}}
		for _, m := range l.Scheduled.Messages[:min(len(l.Scheduled.Messages), MaxExamples)] {
			f.Examples = append(f.Examples, exampleDue(&m))
		}
		return f
	}}}
}

func exampleDue(m *inspect.Scheduled) Example {
	return Example{ID: m.UniqKey, Topic: m.Topic, Keys: m.Keys, Broker: m.Broker, QueueID: m.QueueID, Stored: m.Stored,
		Due: m.Due}
}

const minSends = 100 // sends in the window; the ratio is meaningless with fewer

// sendRatio returns a check that matches if the sends that count selects, such as the failed ones, exceed the limit as
// a fraction of all sends in the cluster within rateWindow.
func sendRatio(name string, count func(*Sends) uint64) func(*evaluation, float64) []Finding {
	return func(l *evaluation, limit float64) []Finding {
		var all, bad float64
		for i := range l.Nodes {
			n := &l.Nodes[i]
			all += l.trends.increase("sends/"+name+"/all/"+n.Name, rateWindow, float64(n.Sends.All), false)
			bad += l.trends.increase("sends/"+name+"/"+n.Name, rateWindow, float64(count(&n.Sends)), false)
		}
		if all < minSends || bad/all <= limit {
			return nil
		}
		return []Finding{{Labels: map[string]string{}, Value: bad / all, evidence: freezeFacts(
			Fact{Name: "sends", Value: all, Unit: UnitCount}, Fact{Name: name, Value: bad, Unit: UnitCount},
		)}}
	}
}
