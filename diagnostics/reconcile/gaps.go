package reconcile

import (
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// gaps holds the gaps of one broker group by source, without the usual shipping delay.
type gaps struct {
	log, journal, state, elsewhere gapList
	shared                         gapList // the part of elsewhere in which other brokers are known to have been able to deliver the same messages
	// behind and unrecorded explain unknown outcomes that no reported gap does.
	behind, unrecorded trail.Gap

	removal *trail.Removal // nil unless the broker group was removed
	removed trail.Gap      // removal.Cause()
}

type gapList []trail.Gap

// between returns the first gap that overlaps a time range, or nil. If until is 0, it means now.
func (l gapList) between(from, until int64) *trail.Gap {
	for i := range l {
		if g := &l[i]; (g.ToMicros == 0 || g.ToMicros >= from) && (until == 0 || g.FromMicros <= until) {
			return g
		}
	}
	return nil
}

// gapsOf returns the gaps of a broker group, or of all broker groups if broker is empty. While slices are being
// classified, the caller must hold r.mu.
func (r *Reconciliation) gapsOf(broker string) *gaps {
	if g := r.gaps[broker]; g != nil {
		return g
	}
	missing := func(source string) gapList {
		return r.coverage.Missing(trail.Need{Broker: broker, Source: source, FromMicros: r.coverage.FromMicros,
			Lag: trail.UsualLag})
	}
	g := &gaps{log: missing(trail.SourceLog), journal: missing(trail.SourceJournal), state: missing(trail.SourceState),
		behind:     trail.Gap{Code: trail.GapBehind, Broker: broker, FromMicros: r.coverage.ToMicros - usualLag},
		unrecorded: trail.Gap{Code: trail.GapUnrecorded, Broker: broker, Source: trail.SourceLog}}
	for _, gap := range missing(trail.SourceElsewhere) {
		g.elsewhere = append(g.elsewhere, gap)
		if gap.Code == trail.GapMigrating || gap.Code == trail.GapSplit {
			g.shared = append(g.shared, gap)
		}
	}
	if g.removal = r.coverage.Removals.Of(broker); g.removal != nil {
		g.removed = g.removal.Cause()
	}
	r.gaps[broker] = g
	return g
}

// lacking returns a gap in the evidence that a fate needs since a time, or nil.
func (g *gaps) lacking(since int64, n fate.Needs) *trail.Gap {
	until := func(l gapList, end int64) *trail.Gap {
		if end == 0 {
			return nil
		}
		return l.between(since, max(end, end+clockSlack)) // fate.Present overflows
	}
	gap := first(until(g.log, n.Log), until(g.journal, n.Journal))
	if n.Offsets {
		return first(gap, g.state.between(since, 0))
	}
	return gap
}

func first(gaps ...*trail.Gap) *trail.Gap {
	for _, g := range gaps {
		if g != nil {
			return g
		}
	}
	return nil
}
