package verdict

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// FiltersOut reports whether a delivery is known to have filtered out m, whose offset is in the delivery's range.
// Either the broker skipped it, or the client dropped it because of its own subscription.
func FiltersOut(d *trail.Delivery, m *trail.Message) bool {
	passed, _ := filtersOut(d, m)
	return passed
}

// Received reports whether a delivery passed m to the application, and whether that is known. The offset of m must be
// in the delivery's range.
func Received(d *trail.Delivery, m *trail.Message) (received, known bool) {
	passed, known := filtersOut(d, m)
	return !passed, known
}

// Accepts reports whether a subscription, as a delivery records it, accepts a tag. known is false for an SQL92
// expression.
func Accepts(subscription, tag string) (accepts, known bool) {
	broker, client := inspect.Choosers(subscription)
	return Matches(broker, tag) && Matches(client, tag), isTags(broker) && isTags(client)
}

// filtersOut is like FiltersOut, but also reports whether the result is known. passed is true if the delivery skipped
// m. A delivery lists a limited number of skipped offsets. Beyond the last of them a tag expression can still be
// evaluated, but an SQL92 expression needs properties that the trail does not have.
func filtersOut(d *trail.Delivery, m *trail.Message) (passed, known bool) {
	broker, client := inspect.Choosers(d.Subscription)
	if m.Owner() == "" && isTags(client) && !Matches(client, m.Tag) || slices.Contains(d.Skipped, m.QueueOffset) {
		return true, true
	}
	listed := len(d.Skipped) > 0 && m.QueueOffset < d.Skipped[len(d.Skipped)-1]
	switch {
	case listed || int(d.Filtered) <= len(d.Skipped):
		return false, true
	case int64(d.Filtered) >= d.To-d.From:
		return true, true
	case isTags(broker):
		return !Matches(broker, m.Tag), true
	}
	return false, false
}

// ListSkipped extends the Skipped list of each delivery in l with the offsets of the copies that the delivery is known
// to have filtered out.
func ListSkipped(l *trail.Lifecycle) {
	for i := range l.Deliveries {
		d := &l.Deliveries[i]
		var skipped []int64
		for j := range l.Messages {
			m := &l.Messages[j]
			if m.In(d.Broker, d.Topic, d.QueueID, d.From, d.To) && FiltersOut(d, m) &&
				!slices.Contains(d.Skipped, m.QueueOffset) {
				skipped = append(skipped, m.QueueOffset)
			}
		}
		d.Skipped = append(slices.Clip(d.Skipped), skipped...)
	}
}

// isTags reports whether an expression is certainly a list of tags. Deliveries do not record the expression's type,
// but SQL92 needs spaces, quotes or operators for anything except TRUE.
func isTags(expression string) bool {
	for t := range strings.SplitSeq(expression, "||") {
		t = strings.TrimSpace(t)
		if strings.ContainsAny(t, " \t\n'\"=<>()") || strings.EqualFold(t, "true") {
			return false
		}
	}
	return true
}

// Matches reports whether a tag expression (`a || b`, `*`) accepts a tag.
func Matches(expression, tag string) bool {
	if e := strings.TrimSpace(expression); e == "" || e == "*" {
		return true
	}
	for t := range strings.SplitSeq(expression, "||") {
		if strings.TrimSpace(t) == tag && tag != "" {
			return true
		}
	}
	return false
}

// filteredOut returns the claim for a copy that a delivery filtered out. It names the filter that the delivery
// recorded, because the group's subscription may have changed since. If that filter does not explain why the copy was
// skipped, the claim is Unknown.
func (f *facts) filteredOut(d *trail.Delivery, proof trail.Proof) claim {
	broker, client := inspect.Choosers(d.Subscription)
	code := "filtered"
	switch {
	case broker != client && isTags(client) && !Matches(client, f.m.Tag):
		code = "left-out"
	case !isTags(broker):
		code = "filtered-by-expression"
	case Matches(broker, f.m.Tag):
		return unknown(fact("passed-over", d.SentMicros), proof)
	case broker != client:
		code = "filtered-by-another"
	}
	expression := client
	if code == "filtered-by-expression" {
		expression = broker
	}
	e := fact(code, d.SentMicros, "client", clientOrPlaceholder(d.Client), "actor", actor(d.Client), "expression", expression,
		"broker", broker, "tag", f.m.Tag, "tagged", f.tagged())
	if differ, ok := f.subscriptionsDiffer(d); ok {
		f.add(e)
		e = differ
	}
	return claim{state: FilteredOut, code: e.Code, because: e, since: d.SentMicros, proof: proof}
}

func (f *facts) tagged() string { return choose(f.m.Tag != "", "tag", "no-tag") }

// subscriptionsDiffer looks for two online consumers that were already connected at the time of d, only one of which
// accepts the copy's tag.
func (f *facts) subscriptionsDiffer(d *trail.Delivery) (Evidence, bool) {
	var accepts, rejects *inspect.Member
	for i := range f.g.Members {
		m := &f.g.Members[i]
		for _, s := range m.Subscriptions {
			switch {
			case s.Topic != f.m.Topic || s.Type == "SQL92" || m.ConnectedAt*1000 > d.SentMicros:
			case Matches(s.Expression, f.m.Tag):
				accepts = m
			default:
				rejects = m
			}
		}
	}
	if f.g.Consistent || f.broadcasts() || accepts == nil || rejects == nil {
		return Evidence{}, false
	}
	return fact("members-differ", 0, "group", f.g.Name, "takes", accepts.ClientID, "leaves", rejects.ClientID,
		"sinceMillis", max(accepts.ConnectedAt, rejects.ConnectedAt)), true
}

// describeMismatch adds evidence if no current subscription of the group accepts the copy's tag.
func (f *facts) describeMismatch() {
	accepts := func(s inspect.Subscription) bool {
		return s.Topic == f.m.Topic && (s.Type == "SQL92" || Matches(s.Expression, f.m.Tag))
	}
	if f.sub != nil && f.m.Owner() == "" && !slices.ContainsFunc(f.g.Subscriptions, accepts) {
		f.add(fact("expression", 0, "expression", f.sub.Expression, "tag", f.m.Tag, "tagged", f.tagged()))
	}
}

// clientOrPlaceholder returns client, or "a client" if it is unknown. API users rely on this value being non-empty.
func clientOrPlaceholder(client string) string { return cmp.Or(client, "a client") }
