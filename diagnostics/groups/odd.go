package groups

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
)

// What makes a member odd.
const (
	slowTimes  = 3             // so many times as long as the next one
	slowMicros = 50_000        // and so much longer
	newMicros  = 120 * second  // who began so short a time ago
	newSlower  = 250_000       // is slow when it takes so much longer
	hungMicros = 60 * second   // nothing acknowledged for so long, while it has messages
	failShare  = 0.2           // of its messages
	failFew    = failShare / 4 // of the others'
	failedMin  = 5
)

// WhoIsSlow names the member that differs from the others, or says that they are alike, or why it cannot be known.
func WhoIsSlow(l *Look) Members {
	out := Members{List: membersOf(l), Since: l.Work.SampleMicros}
	o := odd{l: l, list: out.List}
	for i := range o.list {
		if o.list[i].Online {
			o.here = append(o.here, &o.list[i])
		}
	}
	if l.NoTrail == "" {
		o.hung()
		o.slow()
		o.failing()
	}
	o.idle()
	all := o.said
	if len(all) == 0 || all[0].Code == "members-idle" {
		all = append([]Sentence{o.alike()}, all...)
	}
	out.Answer, out.Notes = all[0], all[1:]
	out.overrule(l.current())
	sorted(out.List)
	return out
}

// odd looks for what is odd, the worst first.
type odd struct {
	l    *Look
	list []Member
	here []*Member
	said []Sentence
}

func (o *odd) say(s Sentence) { o.said = append(o.said, s) }

// hung finds members that have messages and acknowledge none.
func (o *odd) hung() {
	var ids []string
	worst := int64(0)
	for _, m := range o.here {
		usual := max(m.Held.P99, 3*m.Held.Median)
		if m.InHand == 0 || m.Oldest < max(hungMicros, usual) || m.LastAck > o.l.ToMicros-hungMicros {
			continue
		}
		m.Mark = Hung
		ids = append(ids, m.ClientID)
		worst = max(worst, m.Oldest)
	}
	if len(ids) == 0 {
		return
	}
	code := "member-hung"
	if len(ids) > 1 {
		code = "members-hung"
	}
	o.say(say(code, "members", names(ids), "time", verdict.Span(worst), "count", number(int64(len(ids)))))
}

// timed are members with a comparable time for a message: what all say of themselves, else what acknowledging tells.
func (o *odd) timed() (all []*Member, of func(*Member) *Time, how string) {
	busy := 0
	for _, m := range o.here {
		if m.Taken > 0 && m.Mark != Hung {
			busy++
		}
	}
	for _, way := range []struct {
		how string
		of  func(*Member) *Time
	}{{"takes", func(m *Member) *Time { return &m.Processing }}, {"holds", func(m *Member) *Time { return &m.Held }}} {
		all = all[:0]
		for _, m := range o.here {
			if t := way.of(m); t.How != "" && t.Median > 0 && m.Mark != Hung {
				all = append(all, m)
			}
		}
		if len(all) > 0 && (len(all) >= busy || way.how == "holds") {
			slices.SortStableFunc(all, func(a, b *Member) int {
				return cmp.Compare(way.of(a).Median, way.of(b).Median)
			})
			return all, way.of, way.how
		}
	}
	return nil, nil, ""
}

// slow finds where the times of members fall apart: some surely take much longer than the others may.
func (o *odd) slow() {
	all, of, how := o.timed()
	at, widest := 0, float64(slowTimes)
	for i := 1; i < len(all); i++ {
		fast, slow := of(all[i-1]).Median, of(all[i]).Low
		if gap := float64(slow) / float64(fast); gap >= widest && slow-fast >= slowMicros {
			at, widest = i, gap
		}
	}
	if at == 0 {
		return
	}
	quick, late := all[:at], o.loaded(all[:at], all[at:])
	if how == "holds" {
		fast := of(quick[at-1]).Median
		late = slices.DeleteFunc(late, func(m *Member) bool { return !m.staysSlow(fast) || m.mayHaveStalled(fast) })
	}
	late = slices.DeleteFunc(late, func(m *Member) bool { return o.begins(m, of(m).Low-of(quick[at-1]).Median) })
	if len(late) == 0 {
		return
	}
	for _, m := range late {
		m.Mark = Slow
	}
	code := "member-slow-"
	if len(late) > 1 {
		code = "members-slow-"
	}
	ids := []string{}
	for _, m := range late {
		ids = append(ids, m.ClientID)
	}
	fastest := of(quick[len(quick)-1])
	others := verdict.Span(fastest.Median)
	if fastest.AtMost || len(quick) > 1 {
		others = "≤ " + others
	}
	if one := late[0]; len(late) == 1 && how == "holds" && one.Pace > 0 {
		how = "piles"
	}
	o.say(say(code+how, "pace", verdict.Span(late[0].Pace), "inHand", number(late[0].InHand), "members", names(ids),
		"time",
		verdict.Span(of(late[len(late)-1]).Median), "count", number(int64(len(late))), "others", others))
}

// begins says that a member may be slower only because it is new: code is compiled and connections are made while it
// works.
func (o *odd) begins(m *Member, slower int64) bool {
	return slower < newSlower && o.l.NowMicros-m.ConnectedAt*1000 < newMicros
}

// staysSlow says that a member is slow also since all members are there: one that came after a burst looks quick beside
// those that worked on it.
func (m *Member) staysSlow(fast int64) bool {
	return m.Held.How != HowExact || m.lately.How != "" && m.lately.Low >= slowTimes*fast &&
		m.lately.Low-fast >= slowMicros
}

// loaded takes out who does more than the others, and has more to do still.
func (o *odd) loaded(quick, late []*Member) (slow []*Member) {
	most := 0.0
	for _, m := range quick {
		most = max(most, m.Acknowledged)
	}
	for _, m := range late {
		if m.Pace == 0 || m.Acknowledged <= most {
			slow = append(slow, m)
			continue
		}
		m.Mark = Loaded
		o.say(say("member-loaded", "members", m.ClientID, "out", rate(m.Acknowledged), "others", rate(most), "inHand",
			number(m.InHand)))
	}
	return slow
}

func (o *odd) failing() {
	var bad []*Member
	rest, failed, taken := 0, int64(0), 0.0
	for _, m := range o.here {
		if m.Taken == 0 {
			continue
		}
		if m.Failed >= failedMin && o.share(m) >= failShare {
			bad = append(bad, m)
			continue
		}
		rest, failed, taken = rest+1, failed+m.Failed, taken+o.taken(m)
	}
	if len(bad) == 0 || rest == 0 || taken > 0 && float64(failed)/taken > failFew {
		return // all of them do: it is the messages, or what they depend on
	}
	ids := []string{}
	worst := 0.0
	for _, m := range bad {
		m.Mark = cmp.Or(m.Mark, Failing)
		ids, worst = append(ids, m.ClientID), max(worst, o.share(m))
	}
	o.say(say("members-fail", "members", names(ids), "share", percent(min(worst, 1)), "others",
		percent(float64(failed)/max(taken, 1))))
}

func (o *odd) taken(m *Member) float64 {
	for i := range o.l.Work.Members {
		if w := &o.l.Work.Members[i]; w.Client == m.ClientID {
			return float64(w.Taken)
		}
	}
	return 0
}

func (o *odd) share(m *Member) float64 { return float64(m.Failed) / max(o.taken(m), 1) }

// idle finds members without a queue.
func (o *odd) idle() {
	var ids []string
	for _, m := range o.here {
		if m.Queues == 0 && o.l.settledIn(m.ConnectedAt) {
			m.Mark = cmp.Or(m.Mark, Idle)
			ids = append(ids, m.ClientID)
		}
	}
	if len(ids) > 0 && len(ids) < len(o.here) {
		o.say(say("members-idle", "idle", number(int64(len(ids))), "members", number(int64(len(o.here))), "queues",
			number(int64(o.l.queuesOfTopic()))))
	}
}

// joinMillis is how long a new member may take until it has its queues.
const joinMillis = 40_000

func (l *Look) settledIn(connectedAt int64) bool { return l.NowMicros/1000-connectedAt > joinMillis }

// queuesOfTopic is the largest number of queues that a topic of the group has: no more members than that have work.
func (l *Look) queuesOfTopic() int {
	most, of := 0, map[string]int{}
	for i := range l.Group.Queues {
		if q := &l.Group.Queues[i]; !isRetry(q.Topic) && wanted(&l.Group, q.Topic) {
			of[q.Topic]++
			most = max(most, of[q.Topic])
		}
	}
	return most
}

// wanted says that members read a topic; a group may have places in topics that it does not read any more.
func wanted(g *inspect.Group, topic string) bool {
	return len(g.Subscriptions) == 0 || slices.ContainsFunc(g.Subscriptions,
		func(s inspect.Subscription) bool { return s.Topic == topic })
}

// alike is the answer when no member stands out.
func (o *odd) alike() Sentence {
	switch {
	case len(o.here) == 0 && o.l.Group.Awaited > 0:
		return say("members-awaited", "members", number(int64(o.l.Group.Awaited)))
	case len(o.here) == 0:
		return say("members-none")
	case o.l.NoTrail != "":
		return say("members-untold", "reason", o.l.NoTrail)
	}
	all, of, how := o.timed()
	if len(all) == 0 {
		return o.untimed()
	}
	var unknown []string
	for _, m := range o.here {
		if (m.Taken > 0 || m.InHand > 0) && !slices.Contains(all, m) {
			unknown = append(unknown, m.ClientID)
		}
	}
	if len(unknown) > 0 && len(all) > 1 {
		return say("members-partly", "members", names(unknown), "time", verdict.Span(of(all[len(all)-1]).Median))
	}
	first, last := of(all[0]), of(all[len(all)-1])
	low, high := verdict.Span(first.Median), verdict.Span(last.Median)
	if last.AtMost {
		low, high = high, "≤ "+high
	}
	pairs := []string{"members", number(int64(len(all))), "time", high, "low", low, "others",
		number(int64(len(o.here) - len(all)))}
	switch {
	case len(o.here) == 1 && slices.Contains(o.l.Group.SharedIDs, o.here[0].ClientID):
		return say("member-shared-"+how, append(pairs, "member", o.here[0].ClientID)...)
	case len(o.here) == 1:
		return say("member-alone-"+how, pairs...)
	case len(all) == 1:
		return say("members-one-timed", append(pairs, "member", all[0].ClientID)...)
	case low == high || last.AtMost:
		return say("members-same-"+how, pairs...)
	}
	return say("members-alike-"+how, pairs...)
}

func (o *odd) untimed() Sentence {
	taken := uint64(0)
	for i := range o.l.Work.Members {
		taken += o.l.Work.Members[i].Taken
	}
	switch {
	case taken == 0:
		return say("members-quiet", "time", verdict.Span(o.l.ToMicros-o.l.Work.WorkMicros))
	case o.l.Group.Model == broadcasting:
		return say("members-broadcast")
	}
	return say("members-few", "messages", number(int64(taken)))
}
