package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// toleratedLag is the shipping lag that a search tolerates, in microseconds.
const toleratedLag = 3_000_000

// coverage returns the coverage of a time range, with the gaps that every kind of query has.
func (s evidence) coverage(sh *shipping, from, to int64) trail.Coverage {
	now := time.Now()
	c := trail.Coverage{FromMicros: from, ToMicros: min(to, sh.progress.at), Removals: s.Removals()}
	for i := range sh.holes {
		h := &sh.holes[i]
		g := trail.Gap{Code: trail.GapLost, Broker: h.Broker, FromMicros: h.FromMicros, ToMicros: h.ToMicros,
			Reason: holeText(h)}
		switch h.Source {
		case trail.SourceLog, trail.SourceJournal:
			g.Source = h.Source
		case sourceDropped:
			g.Code = trail.GapFull
		}
		c.Add(g)
	}
	if len(sh.holes) == maxHoles {
		c.Add(trail.Gap{Code: trail.GapTruncated, FromMicros: sh.holes[maxHoles-1].FromMicros})
	}
	if oldest := now.Add(-sh.keepFor - time.Minute).UnixMicro(); from < oldest {
		c.Add(trail.Gap{Code: trail.GapExpired, ToMicros: oldest,
			Reason: fmt.Sprintf("rows older than %s are no longer kept", sh.keepFor)})
	}
	for _, e := range sh.extents {
		if start, _, _ := sh.extent("", e.broker, trail.SourceLog); start > max(from, 0) {
			c.Add(startGap(e.broker, trail.SourceLog, start))
		}
	}
	for i := range c.Removals {
		g, open := sh.removalGap(&c.Removals[i], now.UnixMicro())
		if open && g.FromMicros <= to && g.ToMicros >= from {
			c.Add(g)
		}
	}
	c.Add(sh.gaps...)
	c.Add(sh.progress.silence(c.ToMicros)...)
	if s.o.Elsewhere != nil {
		c.Add(slices.DeleteFunc(s.o.Elsewhere(), func(g trail.Gap) bool {
			return g.FromMicros > to || g.ToMicros != 0 && g.ToMicros < max(from, now.Add(-sh.keepFor).UnixMicro())
		})...)
	}
	switch p := &sh.progress.Status; {
	case p.ShippedToMicros >= c.ToMicros:
	case p.Stopped != "":
		// ShippedToMicros does not include the broker group whose shipper has stopped.
		c.Add(trail.Gap{Code: trail.GapStopped, Reason: "the trail is not written: " + p.Stopped})
	case p.LagMicros <= toleratedLag && !sh.progress.Behind:
	case p.ShippedToMicros == 0:
		c.Add(trail.Gap{Code: trail.GapBehind, Reason: "shipping has not started yet"})
	default:
		c.Add(behindGap(p.ShippedToMicros))
	}
	return c
}

func startGap(broker, source string, start int64) trail.Gap {
	return trail.Gap{Code: trail.GapStart, Broker: broker, Source: source, ToMicros: start,
		Reason: "the trail starts at " + timestamp(start)}
}

func behindGap(shippedTo int64) trail.Gap {
	return trail.Gap{Code: trail.GapBehind, FromMicros: shippedTo,
		Reason: "the trail is shipped up to " + timestamp(shippedTo) + "; newer records are not stored yet"}
}

func holeText(h *trail.Shipped) string {
	if h.NotRecorded == 1 && h.To == 0 { // in a row without positions, a count of 1 only marks the row as a gap
		return fmt.Sprintf("gap on %s between %s and %s: %s", h.Node, timestamp(h.FromMicros), timestamp(h.ToMicros),
			h.Reason)
	}
	return fmt.Sprintf("%d not recorded on %s between %s and %s: %s", h.NotRecorded, h.Node, timestamp(h.FromMicros),
		timestamp(h.ToMicros), h.Reason)
}

func timestamp(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339) }

// Coverage implements trail.Reader.
func (reader *Reader) Coverage(ctx context.Context, from, to int64) trail.Coverage {
	return reader.evidence().searchCoverage(ctx, from, to, "")
}

// searchCoverage returns the coverage of a search for messages of a topic, or of all topics.
func (s evidence) searchCoverage(ctx context.Context, from, to int64, topic string) trail.Coverage {
	sh, err := s.shipping(ctx, from, to, topic)
	if err != nil {
		return trail.Uncovered(trail.GapFailed, reason(err))
	}
	return s.coverage(&sh, from, to)
}

// whyNothing returns the answer of a search that found no rows.
func (s evidence) whyNothing(ctx context.Context, from, to int64, topic string) (trail.Answer, string) {
	c := s.searchCoverage(ctx, from, to, topic)
	return c.Complete().Absence()
}

// coverLifecycle sets Coverage and NotRecorded in a lifecycle that has at least one copy.
func (s evidence) coverLifecycle(ctx context.Context, l *trail.Lifecycle) error {
	from, now := l.Messages[0].AppendedMicros, time.Now().UnixMicro()
	// A loss in any topic counts, because it can hide a retry or a dead letter.
	sh, err := s.shipping(ctx, from, now, "")
	if err != nil {
		return err
	}
	for _, h := range sh.holes {
		if h.Topic == "" || slices.ContainsFunc(l.Messages, func(m trail.Message) bool { return m.Topic == h.Topic }) {
			l.NotRecorded = append(l.NotRecorded, h)
		}
	}
	c := s.coverage(&sh, from, now)
	if l.ShippedTo > 0 {
		c.Add(behindGap(l.ShippedTo))
	}
	for i := range l.Messages {
		m := &l.Messages[i]
		if slices.Contains(c.Brokers, m.Broker) {
			continue
		}
		c.Brokers = append(c.Brokers, m.Broker)
		leaders, err := s.leaderships(ctx, m.Broker, m.AppendedMicros, now)
		if err != nil {
			return err
		}
		c.Add(sh.journalGaps(m, leaders)...)
		if slices.ContainsFunc(c.Gaps, func(g trail.Gap) bool { return g.Code == trail.GapLeaderChange && g.Broker == m.Broker }) {
			past := trail.Past{Coverage: c, Leaders: map[string][]trail.Leadership{m.Broker: leaders}}
			err = s.refineJournalGaps(ctx, &past)
			c = past.Coverage
		} else {
			err = s.addUnrecordedTerms(ctx, m.Broker, leaders, &c)
		}
		if err != nil {
			return err
		}
	}
	l.Coverage = c
	s.markRemoved(l.Messages)
	return nil
}

// journalGaps returns the times since m was stored for which the journal of the broker group's leader may be missing.
// Unlike the log, the journal is not replicated: records that a leader has not shipped when it fails are lost.
func (sh *shipping) journalGaps(m *trail.Message, leaders []trail.Leadership) (gaps []trail.Gap) {
	lost := func(from, to int64) {
		gaps = append(gaps, trail.Gap{Code: trail.GapLeaderChange, Broker: m.Broker, Source: trail.SourceJournal,
			FromMicros: from, ToMicros: to})
	}
	if len(leaders) == 0 {
		leaders = []trail.Leadership{{Node: m.Node}}
	} else if first := leaders[0]; first.FromMicros > m.AppendedMicros && first.Term != m.Term {
		lost(0, first.FromMicros) // not even the previous leader's election is recorded
	}
	for i, l := range leaders {
		start, end, shipped := sh.extent(l.Node, m.Broker, trail.SourceJournal)
		if shipped && start > max(l.FromMicros, m.AppendedMicros) {
			gaps = append(gaps, startGap(m.Broker, trail.SourceJournal, min(start, cmp.Or(l.ToMicros, start))))
		}
		// The journal is shipped in order, so it is complete for a term whose end it records.
		if i+1 < len(leaders) && !l.Stopped {
			from, next := max(l.FromMicros, min(end, l.ToMicros-trail.UsualLag.Microseconds())), leaders[i+1].FromMicros
			for _, restored := range sh.restores {
				if from <= restored && restored < next {
					from = restored + 1
				}
			}
			lost(from, next)
		}
	}
	return gaps
}
