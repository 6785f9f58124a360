package clickhouse

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/tracing/trail"
)

// refineJournalGaps decides which leaders' journals are really incomplete, by the records of the nodes' starts. A
// journal survives the death of its process, though not that of its machine, and is shipped in order.
func (s evidence) refineJournalGaps(ctx context.Context, past *trail.Past) error {
	earliest := past.Coverage.FromMicros
	for _, leaders := range past.Leaders {
		if len(leaders) > 0 {
			earliest = min(earliest, leaders[0].FromMicros)
		}
	}
	c := &past.Coverage
	events, err := s.startsAndElections(ctx, earliest, c)
	if err != nil {
		return err
	}
	for broker, leaders := range past.Leaders {
		for i := 0; i+1 < len(leaders); i++ {
			l := &leaders[i]
			if !l.Stopped && survived(events, broker, l) {
				c.Gaps = slices.DeleteFunc(c.Gaps, func(g trail.Gap) bool {
					return g.Code == trail.GapLeaderChange && g.Broker == broker && g.ToMicros == leaders[i+1].FromMicros
				})
			}
		}
		c.Add(unrecordedTerms(events, broker, leaders)...)
	}
	return nil
}

// startsAndElections returns the nodes' starts and leader changes since a time. It adds a gap to c if there are too many.
func (s evidence) startsAndElections(ctx context.Context, from int64, c *trail.Coverage) ([]trail.Event, error) {
	events, err := s.nodeEvents(ctx)
	if len(events) == trail.HistoryRows && events[0].AtMicros >= from {
		c.Add(trail.Gap{Code: trail.GapTruncated, Source: trail.SourceJournal, ToMicros: events[0].AtMicros})
	}
	return matching(events, func(e *trail.Event) bool { return e.Kind != "stop" && e.AtMicros >= from }), err
}

// addUnrecordedTerms adds the gaps of unrecordedTerms to c. There are none unless a term is missing between two leaders.
func (s evidence) addUnrecordedTerms(ctx context.Context, broker string, leaders []trail.Leadership, c *trail.Coverage) error {
	if n := len(leaders); n < 2 || leaders[n-1].Term-leaders[0].Term < uint64(n) {
		return nil
	}
	events, err := s.startsAndElections(ctx, leaders[0].FromMicros, c)
	c.Add(unrecordedTerms(events, broker, leaders)...)
	return err
}

// startSlack is how long after its first event about a leader a node may record its start, in microseconds.
const startSlack = 2_000_000

// survived reports whether the trail has the whole journal of a leader that did not step down. It does if the node's
// next start found the journal intact, and the trail has a record that the new process added to that journal.
func survived(events []trail.Event, broker string, l *trail.Leadership) bool {
	var resumed int64
	if l.Term > 0 { // a single node has no terms, and is queried only after it has shipped its journals
		i := slices.IndexFunc(events, func(e trail.Event) bool {
			return e.Node == l.Node && e.Detail[trail.DetailBroker] == broker && e.AtMicros > l.FromMicros
		})
		if i < 0 {
			return false
		}
		resumed = events[i].AtMicros
	}
	// A node can take part in an election before it records its start, so the first start may be the leader's own.
	intact := false
	for i := range events {
		e := &events[i]
		switch {
		case e.Kind != "start" || e.Node != l.Node && l.Node != "" || e.AtMicros <= l.ToMicros:
		case intact && e.AtMicros > resumed+startSlack:
			return true
		case e.Detail[trail.DetailJournal] != trail.JournalIntact:
			return false
		default:
			intact = true
		}
	}
	return intact
}

// unrecordedTerms returns a gap for each term whose leader is known only from its followers, unless that node's journal
// shows that it never served. A leader that loses power soon after its election loses the record of that too.
func unrecordedTerms(events []trail.Event, broker string, leaders []trail.Leadership) (gaps []trail.Gap) {
	termOf := func(e *trail.Event) uint64 {
		if e.Detail[trail.DetailBroker] != broker {
			return 0
		}
		term, _ := strconv.ParseUint(e.Detail[trail.DetailTerm], 10, 64)
		return term
	}
	seen := map[uint64]bool{0: true}
	for _, l := range leaders {
		seen[l.Term] = true
	}
	for i := range events {
		e := &events[i]
		term, node := termOf(e), e.Detail[trail.DetailLeader]
		if seen[term] || e.Detail[trail.DetailState] != trail.StateFollows || len(leaders) > 0 && term < leaders[0].Term &&
			e.AtMicros >= leaders[0].FromMicros {
			continue
		}
		seen[term] = true
		began := e.AtMicros
		for _, l := range leaders { // the follower's clock may be ahead
			if l.Term < term {
				began = min(e.AtMicros, cmp.Or(l.ToMicros, e.AtMicros))
			}
		}
		later := slices.IndexFunc(events, func(k trail.Event) bool { return k.Node == node && termOf(&k) > term })
		if later >= 0 && !slices.ContainsFunc(events, func(k trail.Event) bool {
			return k.Node == node && k.Kind == "start" && k.Detail[trail.DetailJournal] != trail.JournalIntact &&
				k.AtMicros > began-maxClockSkew && k.AtMicros <= events[later].AtMicros+startSlack
		}) {
			continue
		}
		g := trail.Gap{Code: trail.GapLeaderChange, Broker: broker, Source: trail.SourceJournal,
			FromMicros: began - maxClockSkew}
		if j := slices.IndexFunc(leaders, func(l trail.Leadership) bool { return l.Term > term }); j >= 0 {
			g.ToMicros = leaders[j].FromMicros
		} else {
			g.Code = trail.GapBehind // it still leads, and has not shipped its journal yet
		}
		gaps = append(gaps, g)
	}
	return gaps
}
