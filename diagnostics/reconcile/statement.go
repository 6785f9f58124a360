package reconcile

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A Row is what became of a message in one consumer group.
type Row string

// Rows.
const (
	Once     Row = "once"     // consumed once, and no other delivery can have succeeded
	Repeated Row = "repeated" // delivered and acknowledged more than once
	Filtered Row = "filtered" // the subscription did not match
	Dead     Row = "dead"     // dead-lettered and not resent, even if a handler finished it too late
	Skipped  Row = "skipped"  // the offset moved past it before it was delivered
	Expired  Row = "expired"  // deleted by retention before it was consumed
	Pending  Row = "pending"  // not acknowledged yet
	Unknown  Row = "unknown"  // the evidence does not show what happened, or how often

	Discarded Row = "discarded" // its broker group was removed by force before it was consumed; listed only if there are any
)

// Rows lists the rows that every statement has, in order. AllRows adds the one that follows them if it is not empty.
var (
	Rows    = []Row{Once, Repeated, Filtered, Dead, Skipped, Expired, Pending, Unknown}
	AllRows = append(slices.Clip(Rows), Discarded)
)

// Reasons, which subdivide the rows. Filtered, Dead and Expired have only the reason that is named like the row. Skipped
// and Unknown also have the reasons of package fate, and Pending has its states for a message that is not settled.
const (
	FirstAttempt = "first-attempt" // Once: at the first delivery
	Retried      = "retried"       // Once: after an attempt that failed
	Resent       = "resent"        // Once, Repeated and Pending: its dead letter was resent
	Replayed     = "replayed"      // Once, Repeated and Pending: a replay delivered it
	Redelivered  = "redelivered"   // Repeated: several retries of one failure were consumed
	Reset        = "reset"         // Repeated: the offset moved back
	Retrying     = "retrying"      // Pending and Discarded: it waits, or waited, for a retry
	DeadLetter   = "dead-letter"   // Discarded: its dead letter can no longer be resent

	// These reasons for Unknown come with a gap.
	Unrecorded = "unrecorded" // Unknown: the trail lacks the message
	Uncounted  = "uncounted"  // Unknown: it was consumed, but a gap may hide another delivery
	Incomplete = "incomplete" // Unknown: records that decide the outcome may be missing

	Ambiguous = "ambiguous-retry" // Unknown: a retry may belong to another message with the same ID
)

// AtLeastOnce reports whether a row and a reason mean that the message was consumed, and that complete evidence leaves
// open whether a handler finished it more than once.
func AtLeastOnce(row Row, reason string) bool {
	return row == Unknown && (reason == fate.Redelivered || reason == fate.LeaseEnded || reason == fate.LocalRetry)
}

// An Outcome is the result for one message.
type Outcome struct {
	Row      Row
	Reason   string
	Gap      *trail.Gap // the cause of an unknown outcome, if it is a gap, or of a discard
	Times    int        // how often the group consumed the message, as far as is known
	Replayed bool       // whether the message was replayed to the group
	Consumer string     // the client that acknowledged its deciding copy, if that is known
}

// A Statement accounts for the messages that a topic stored in a period.
type Statement struct {
	Topic      string `json:"topic"`      // topic name
	Group      string `json:"group"`      // consumer group name
	FromMicros int64  `json:"fromMicros"` // start of the period, in Unix microseconds
	// end of the period, exclusive, in Unix microseconds; a few seconds earlier than requested if the trail does not have
	// the newest messages yet
	ToMicros   int64 `json:"toMicros"`
	AsOfMicros int64 `json:"asOfMicros"` // the moment that the rows describe, in Unix microseconds
	Stored     int64 `json:"stored"`     // number of messages stored in the period, which is the sum of the rows
	// how many of them the log still has, by its own index; the others were counted from the trail's offsets
	InLog int64 `json:"inLog"`
	// how many further messages the requested period has after toMicros, which the trail does not have yet; they are in no row
	Newer int64 `json:"newer,omitempty"`
	// whether stored is certain; false if the log no longer has the whole period and the trail has a gap in it
	Exact bool `json:"exact"`
	// Whether the group consumed or filtered every message, and is known to have consumed none twice other than by a
	// replay or a resend.
	Balanced bool               `json:"balanced"`
	Text     string             `json:"text"`     // the result in one sentence
	Rows     []RowTotal         `json:"rows"`     // eight rows, including the empty ones, and then discarded if it has messages
	Gaps     []verdict.Evidence `json:"gaps"`     // gaps in the evidence since the start of the period, as text
	Coverage trail.Coverage     `json:"coverage"` // how complete the evidence is
	// when the topic was last deleted, in Unix microseconds, if that moved the start of the period; otherwise 0
	TopicDeletedMicros int64 `json:"topicDeletedMicros"`
	// The last removal of a broker group by force since the start of the period, with its time in fromMicros. The scheduled messages
	// and open transactions that it discarded never reached the topic, and are in no row.
	ForcedRemoval *trail.Gap `json:"forcedRemoval,omitempty"`
	trail.RepeatedSends
}

// A RowTotal is one row of a statement.
type RowTotal struct {
	Row      Row           `json:"row"`      // once, repeated, filtered, dead, skipped, expired, pending, unknown or discarded
	Text     string        `json:"text"`     // name of the row
	Messages int64         `json:"messages"` // number of messages
	Replayed int64         `json:"replayed"` // how many of them were replayed to the group
	Reasons  []ReasonTotal `json:"reasons"`  // the row's messages by reason, most frequent first
}

// A ReasonTotal counts the messages that are in a row for the same reason.
type ReasonTotal struct {
	Row      Row        `json:"row"`           // the row that it belongs to
	Reason   string     `json:"reason"`        // code of the reason, such as retried, replayed or reset
	Messages int64      `json:"messages"`      // number of messages
	Gap      *trail.Gap `json:"gap,omitempty"` // the gap that makes the messages unknown, or the removal that discarded them
	Text     string     `json:"text"`          // the reason as a sentence
	Next     string     `json:"next"`          // what to do; empty if there is nothing to do
}

// Messages returns the number of messages in a row.
func (s *Statement) Messages(row Row) int64 {
	for i := range s.Rows {
		if s.Rows[i].Row == row {
			return s.Rows[i].Messages
		}
	}
	return 0
}

// count returns the number of messages whose row and reason match.
func (s *Statement) count(match func(Row, string) bool) (n int64) {
	for _, row := range s.Rows {
		for _, r := range row.Reasons {
			if match(row.Row, r.Reason) {
				n += r.Messages
			}
		}
	}
	return n
}

// accidental returns the number of messages that were consumed more than once, other than on purpose.
func (s *Statement) accidental() int64 {
	return s.count(func(row Row, reason string) bool { return row == Repeated && reason != Replayed && reason != Resent })
}

// Statement classifies every message of the period.
func (r *Reconciliation) Statement(ctx context.Context) (*Statement, error) {
	s, _, err := r.OverTime(ctx, 0)
	return s, err
}

// OverTime is like Statement, but also divides the rows into intervals of stepMicros, unless that is 0. A message that
// the trail lacks has no known time, and is in no interval.
func (r *Reconciliation) OverTime(ctx context.Context, stepMicros int64) (*Statement, []Part, error) {
	byTime, counts := timeline{}, map[Outcome]int64{}
	err := r.classify(ctx, r.spans, stepMicros, stepMicros == 0, func(s trail.Span) trail.Span { return s }, func(runs []run) {
		for i := range runs {
			byTime.add(&runs[i], stepMicros)
			runs[i].Consumer = ""
			counts[runs[i].Outcome] += runs[i].messages
		}
	})
	if err != nil {
		return nil, nil, err
	}
	s := r.Header()
	for o, n := range counts {
		s.Rows = addTo(s.Rows, &o, n)
	}
	for i := range s.Rows {
		s.Rows[i].sort()
	}
	s.Balanced = s.Exact && s.Newer == 0 && s.accidental() == 0 &&
		s.Messages(Once)+s.Messages(Repeated)+s.Messages(Filtered) == s.Stored
	s.Render()
	return s, byTime.parts(), nil
}

// Header returns a statement with the period, the count and the gaps, but with empty rows.
func (r *Reconciliation) Header() *Statement {
	s := &Statement{Topic: r.period.Topic, Group: r.period.Group, FromMicros: r.period.FromMicros,
		ToMicros: r.period.ToMicros, AsOfMicros: r.asOf, InLog: r.inLog, Exact: r.exact, Coverage: r.coverage,
		Stored: sizeOf(r.spans), Newer: r.newer, TopicDeletedMicros: r.topicDeleted, RepeatedSends: r.repeated}
	for _, row := range Rows {
		s.Rows = append(s.Rows, RowTotal{Row: row})
	}
	for _, removal := range r.coverage.Removals {
		affects := removal.Forced && removal.AtMicros >= s.FromMicros && removal.MayHaveWithheld(s.Topic)
		if affects && (s.ForcedRemoval == nil || removal.AtMicros > s.ForcedRemoval.FromMicros) {
			s.ForcedRemoval = new(removal.Cause())
		}
	}
	for _, source := range []string{"", trail.SourceState, trail.SourceElsewhere} {
		for _, g := range r.coverage.Missing(trail.Need{Source: source, FromMicros: s.FromMicros, Lag: trail.UsualLag}) {
			s.addGap(g)
		}
	}
	if r.newer > 0 {
		s.addGap(r.newerGap())
	}
	return s
}

// addGap lists a gap, unless one with the same description is listed. The log and the journal often have the same gap.
func (s *Statement) addGap(g trail.Gap) {
	e := verdict.GapEvidence(g)
	if !slices.ContainsFunc(s.Gaps, func(listed verdict.Evidence) bool { return listed.Text == e.Text }) {
		s.Gaps = append(s.Gaps, e)
	}
}

// addTo counts n messages in their row, which it appends if totals does not have it.
func addTo(totals []RowTotal, o *Outcome, n int64) []RowTotal {
	i := slices.IndexFunc(totals, func(t RowTotal) bool { return t.Row == o.Row })
	if i < 0 {
		i, totals = len(totals), append(totals, RowTotal{Row: o.Row})
	}
	totals[i].add(o, n)
	return totals
}

func (t *RowTotal) add(o *Outcome, n int64) {
	t.Messages += n
	if o.Replayed {
		t.Replayed += n
	}
	for i := range t.Reasons {
		r := &t.Reasons[i]
		if r.Reason == o.Reason && (r.Gap == o.Gap || r.Gap != nil && o.Gap != nil && *r.Gap == *o.Gap) {
			r.Messages += n
			return
		}
	}
	t.Reasons = append(t.Reasons, ReasonTotal{Row: o.Row, Reason: o.Reason, Gap: o.Gap, Messages: n})
}

func (t *RowTotal) sort() {
	slices.SortFunc(t.Reasons, func(a, b ReasonTotal) int {
		order := cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Reason, b.Reason))
		if order == 0 && a.Gap != nil && b.Gap != nil {
			return cmp.Compare(a.Gap.FromMicros, b.Gap.FromMicros)
		}
		return order
	})
}
