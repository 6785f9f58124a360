package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/tracing/trail"
)

// NotSent is the fate of a key that no message of the period has. It is not a row of a statement.
const NotSent Row = "not-sent"

// Fates lists the fates that every lookup of keys counts. Discarded follows them if a key has it.
var Fates = append(slices.Clip(Rows), NotSent)

// Reasons that only keys have.
const (
	SentTwice   = "sent-twice"   // Repeated: the producer stored the same message ID more than once
	Never       = "never"        // Not sent: the topic has no message with the key within a day of the period
	OtherPeriod = "other-period" // Not sent: it has one outside the period
	Scheduled   = "scheduled"    // Not sent: a scheduled message has not reached the topic, or was canceled
	Uncommitted = "uncommitted"  // Not sent: a transaction is open, was rolled back or was discarded
	Unreleased  = "unreleased"   // Not sent: a scheduled message or a transaction had not reached the topic when its broker group was removed
	NotFound    = "not-found"    // Unknown: the trail has no message with the key, but has a gap
	NotIndexed  = "not-indexed"  // Unknown: no indexed message has the value, but the period has messages whose business IDs are not indexed
	NoField     = "no-field"     // Unknown: some messages of the period have neither a key nor the matched field, and may have the value in another
	OnlyKey     = "only-key"     // Unknown: a message has the value as its key, so the trail does not record whether the named field has it too
	HiddenID    = "hidden-id"    // Unknown: no visible field has the value, but a masked one may
)

const (
	// KeyMargin is how far before and after the period a key is still found.
	KeyMargin = 24 * time.Hour
	// MaxKeys limits the keys of one lookup, and MaxKeyMessages the messages that have them.
	MaxKeys        = 200_000
	MaxKeyMessages = 1_000_000
)

// ErrTooManyMessages reports that a lookup exceeds MaxKeyMessages.
var ErrTooManyMessages = fmt.Errorf("more than %d messages have these keys", MaxKeyMessages)

// A Fate is what became of the messages with one key. Its outcome is that of the message that most needs attention,
// except that Times is the sum for all of them.
type Fate struct {
	Key string
	Outcome
	Messages     int    // number of messages that were stored with the key in the period
	ID           string // ID of the message that decides the outcome
	StoredMicros int64  // when that message was stored
}

// urgency lists the rows, starting with those that most need attention.
var urgency = []Row{Dead, Discarded, Expired, Skipped, Unknown, Pending, Repeated, Once, Filtered}

// hit is a message of the period that has one of the keys.
type hit struct {
	Position
	fate             *Fate
	id, tag          string
	stored, position int64
	outcome          Outcome
}

func compareHits(a, b hit) int {
	return cmp.Or(comparePositions(a.Position, b.Position), cmp.Compare(a.fate.Key, b.fate.Key))
}

// hitsAtOnce is the number of messages whose copies and records are read together.
const hitsAtOnce = 5000

// Fates returns the fate of each key, in the same order. The keys must be distinct.
func (r *Reconciliation) Fates(ctx context.Context, keys []string) ([]Fate, error) {
	return r.fatesOf(ctx, keys, func(q trail.LedgerQuery, visit func(string, *trail.Message) error) error {
		return r.source.WithKeys(ctx, q, keys, visit)
	})
}

// A finder visits the messages of a period that have one of a list's values, like trail.Ledger.WithKeys.
type finder func(q trail.LedgerQuery, visit func(key string, m *trail.Message) error) error

func (r *Reconciliation) fatesOf(ctx context.Context, keys []string, find finder) ([]Fate, error) {
	fates := make([]Fate, len(keys))
	hits, err := r.findKeys(keys, fates, find)
	if err == nil {
		err = r.judgeHits(ctx, hits)
	}
	if err != nil {
		return nil, err
	}
	type send struct {
		fate *Fate
		id   string
	}
	consumed := map[send]bool{}
	slices.SortFunc(hits, compareHits)
	hits = slices.CompactFunc(hits, func(a, b hit) bool { return compareHits(a, b) == 0 })
	for i := range hits {
		h, o := &hits[i], hits[i].outcome
		if (o.Row == Once || AtLeastOnce(o.Row, o.Reason)) && consumed[send{h.fate, h.id}] {
			o.Row, o.Reason = Repeated, SentTwice
		}
		if o.Times > 0 {
			consumed[send{h.fate, h.id}] = true
		}
		h.fate.add(h, o)
	}
	return fates, nil
}

// judgeHits sets the outcomes of hits.
func (r *Reconciliation) judgeHits(ctx context.Context, hits []hit) error {
	slices.SortFunc(hits, func(a, b hit) int {
		return cmp.Or(cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.position, b.position))
	})
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(workers)
	for from, to := 0, 0; from < len(hits) && ctx.Err() == nil; from = to {
		for to < len(hits) && hits[to].Broker == hits[from].Broker &&
			(to-from < hitsAtOnce || hits[to].position == hits[to-1].position) { // keep the hits of one message in the same goroutine
			to++
		}
		part := hits[from:to]
		running.Go(func() error { return r.judgeTogether(ctx, part) })
		r.progress(int64(len(hits)+from), int64(2*len(hits))) // findKeys reported the first half
	}
	stopped := ctx.Err()
	return cmp.Or(running.Wait(), stopped)
}

// judgeTogether sets the outcomes of hits, which must be in the same log and ordered by position.
func (r *Reconciliation) judgeTogether(ctx context.Context, hits []hit) error {
	of := trail.Origins{Broker: hits[0].Broker, Positions: trail.Range{From: hits[0].position, To: hits[len(hits)-1].position + 1}}
	originals := make([]*stored, len(hits))
	for i := range hits {
		h := &hits[i]
		of.Only = append(of.Only, h.position)
		originals[i] = &stored{queue: r.queue(h.Broker, r.period.Topic, h.QueueID), Link: trail.Link{Broker: h.Broker,
			Topic: r.period.Topic, Tag: h.tag, QueueID: h.QueueID, QueueOffset: h.Offset, AppendedMicros: h.stored, Position: h.position}}
	}
	chains, err := r.chainsOf(ctx, r.period, of, originals)
	if err == nil {
		err = r.readMarks(ctx, slices.Clone(originals))
	}
	for i := 0; err == nil && i < len(hits); i++ {
		d := originals[i]
		if k, ok := slices.BinarySearchFunc(chains[d.QueueID], d.QueueOffset, func(c *chain, offset int64) int {
			return cmp.Compare(c.original.QueueOffset, offset)
		}); ok {
			hits[i].outcome = r.chainOutcome(d.queue, &d.mark, chains[d.QueueID][k])
		} else {
			hits[i].outcome = r.single(d.queue, d.QueueOffset, &d.mark)
		}
	}
	return err
}

func (f *Fate) add(h *hit, o Outcome) {
	times, replayed := f.Times+o.Times, f.Replayed || o.Replayed
	if f.Messages == 0 || slices.Index(urgency, o.Row) < slices.Index(urgency, f.Row) {
		f.Outcome, f.ID, f.StoredMicros = o, h.id, h.stored
	}
	f.Messages, f.Times, f.Replayed = f.Messages+1, times, replayed
}

// findKeys returns the period's messages that have one of the keys. It initializes each fate as if its key had no such
// message.
func (r *Reconciliation) findKeys(keys []string, fates []Fate, find finder) (hits []hit, err error) {
	absent := Outcome{Row: NotSent, Reason: Never}
	gap := r.absenceGap()
	if gap != nil {
		absent = Outcome{Row: Unknown, Reason: NotFound, Gap: gap}
	}
	byKey := make(map[string]*Fate, len(keys))
	for i, key := range keys {
		fates[i] = Fate{Key: key, Outcome: absent}
		byKey[key] = &fates[i]
	}
	q := r.keyPeriod()
	err = find(q, func(key string, m *trail.Message) error {
		f, removal := byKey[key], r.coverage.Removals.Of(m.Broker)
		switch {
		case f == nil:
		case m.Topic == q.Topic && r.contains(m):
			if len(hits) == MaxKeyMessages {
				return ErrTooManyMessages
			}
			hits = append(hits, hit{Position{m.Broker, m.QueueID, m.QueueOffset}, f, m.ID, m.Tag, m.AppendedMicros, m.Position, Outcome{}})
			r.progress(int64(min(len(hits), len(keys))), int64(2*len(keys)))
		case gap != nil: // the gap may hide another message with the key
		case m.Topic == q.Topic:
			f.Reason, f.ID, f.StoredMicros, f.Gap = OtherPeriod, m.ID, m.AppendedMicros, nil
		case f.Reason == Never && removal != nil && removal.MayHaveWithheld(q.Topic):
			f.Reason, f.ID, f.StoredMicros, f.Gap = Unreleased, m.ID, m.AppendedMicros, new(removal.Cause())
		case f.Reason == Never && m.Parked():
			f.Reason, f.ID, f.StoredMicros = Scheduled, m.ID, m.AppendedMicros
		case f.Reason == Never:
			f.Reason, f.ID, f.StoredMicros = Uncommitted, m.ID, m.AppendedMicros
		}
		return nil
	})
	if errors.Is(err, ErrTooManyMessages) {
		err = ErrTooManyMessages
	}
	return hits, err
}

// keyPeriod returns the period in which a key is searched.
func (r *Reconciliation) keyPeriod() trail.LedgerQuery {
	q := r.period
	q.FromMicros = max(q.FromMicros-KeyMargin.Microseconds(), r.topicDeleted)
	q.ToMicros += KeyMargin.Microseconds()
	return q
}

// absenceGap returns the gap that prevents the claim that a key was not sent in the period, or nil. A gap in the trail
// does not if the trail has as many messages as the log, unless a promotion has cut the log short.
func (r *Reconciliation) absenceGap() *trail.Gap {
	if gap := r.gapsOf("").elsewhere.between(r.period.FromMicros-clockSlack, r.period.ToMicros+clockSlack); gap != nil {
		return gap
	}
	for i, g := range r.coverage.Gaps {
		promoted := strings.Contains(g.Reason, trail.ReasonNotCopied) && g.ToMicros >= r.period.FromMicros-clockSlack
		unlisted := g.Code == trail.GapTruncated && g.Source == "" // the list of gaps was truncated, and may omit a promotion
		if (promoted || unlisted) && g.FromMicros <= r.period.ToMicros+clockSlack {
			return &r.coverage.Gaps[i]
		}
	}
	if r.newer > 0 {
		return new(r.newerGap())
	}
	missing := sizeOf(r.spans)
	for _, t := range r.recorded {
		missing -= min(t.Messages, t.To-t.From)
	}
	if missing <= 0 && r.exact {
		return nil
	}
	return r.unrecorded(&queue{gaps: r.gapsOf("")}, r.period.FromMicros).Gap
}

// contains reports whether a message of the topic belongs to the period.
func (r *Reconciliation) contains(m *trail.Message) bool {
	i, ok := slices.BinarySearchFunc(r.spans, trail.Span{Broker: m.Broker, QueueID: m.QueueID}, compareQueues)
	return ok && r.spans[i].From <= m.QueueOffset && m.QueueOffset < r.spans[i].To
}

// Totals counts the keys that have each fate.
func Totals(fates []Fate) []RowTotal {
	totals := make([]RowTotal, len(Fates))
	for i := range totals {
		totals[i].Row = Fates[i]
	}
	for i := range fates {
		totals = addTo(totals, &fates[i].Outcome, 1)
	}
	for i := range totals {
		totals[i].sort()
		totals[i].render()
	}
	return totals
}
