package trail

import (
	"context"
	"slices"
	"strconv"
)

// KindLeaderChange is the kind of the events that record a change of a broker group's leader. Each
// replica records what it observes, using these detail keys.
const (
	KindLeaderChange = "leader-change"

	DetailBroker = "broker" // name of the broker group
	DetailTerm   = "term"   // raft term, in decimal
	DetailState  = "state"  // state of the recording node; see the State constants below
	DetailLeader = "leader" // leader known to the recording node; empty or absent if there is none
)

// States of a replica in a leader change event.
const (
	StateLeads    = "leads"   // it now serves as the leader
	StateStops    = "stops"   // it led in this term and has stepped down
	StateFollows  = "follows" // it follows a known leader
	StateNoLeader = "nobody"  // it knows of no leader
)

// LeaderChange returns the details of a leader change event.
func LeaderChange(broker, state, leader string, term uint64) map[string]string {
	return map[string]string{DetailBroker: broker, DetailTerm: strconv.FormatUint(term, 10), DetailState: state,
		DetailLeader: leader}
}

// Leadership is the period in which one node led a broker group during one raft term.
type Leadership struct {
	Broker     string `json:"broker"`     // name of the broker group
	Term       uint64 `json:"term"`       // raft term
	Node       string `json:"node"`       // node that led
	FromMicros int64  `json:"fromMicros"` // when it started to serve as leader, in Unix microseconds
	ToMicros   int64  `json:"toMicros"`   // when it stopped, in Unix microseconds; 0 if no end is recorded
	// Whether the leader recorded that it stepped down. Otherwise it crashed or was partitioned, and the end time is
	// its last known activity.
	Stopped   bool  `json:"stopped"`
	GapMicros int64 `json:"gapMicros"` // time without a leader until the next one started
}

// Leaders reports the leadership history of broker groups.
type Leaders interface {
	// Leaders returns the leaderships of a broker group that overlap a time range, oldest first.
	Leaders(ctx context.Context, broker string, fromMicros, toMicros int64) ([]Leadership, error)
}

// Leaderships builds a broker group's leadership history from its leader change events, which must
// be oldest first. If a leader did not record that it stepped down, Leaderships calls last to
// estimate when it stopped. The callback returns the time of the last message known to have been
// acknowledged in that term, or 0 if there is none.
func Leaderships(broker string, changes []Event, last func(l *Leadership, next int64) int64) []Leadership {
	list := []Leadership{}
	stops := map[uint64]int64{}
	for i := range changes {
		h := &changes[i]
		term, err := strconv.ParseUint(h.Detail[DetailTerm], 10, 64)
		if err != nil || h.Detail[DetailBroker] != broker {
			continue
		}
		switch h.Detail[DetailState] {
		case StateLeads:
			if !slices.ContainsFunc(list, func(l Leadership) bool { return l.Term == term }) {
				list = append(list, Leadership{Broker: broker, Term: term, Node: h.Node, FromMicros: h.AtMicros})
			}
		case StateStops:
			stops[term] = h.AtMicros
		}
	}
	// Sort by term rather than time, because the nodes' clocks may differ.
	slices.SortStableFunc(list, func(a, b Leadership) int { return int(min(max(int64(a.Term)-int64(b.Term), -1), 1)) })
	for i := range list {
		l := &list[i]
		l.ToMicros, l.Stopped = stops[l.Term], stops[l.Term] > 0
		if i+1 < len(list) {
			l.end(list[i+1].FromMicros, changes, last)
		}
	}
	return list
}

// end sets the end of a leadership whose successor started at time next.
func (l *Leadership) end(next int64, changes []Event, last func(*Leadership, int64) int64) {
	if !l.Stopped {
		l.ToMicros = max(last(l, next), l.FromMicros)
		if lost := l.lostAt(next, changes); lost > 0 && l.ToMicros == l.FromMicros {
			l.ToMicros = lost
		}
	}
	l.ToMicros = max(min(l.ToMicros, next), l.FromMicros)
	l.GapMicros = max(0, next-l.ToMicros)
}

// lostAt returns when another replica first noticed that the leader was gone, or 0.
func (l *Leadership) lostAt(next int64, changes []Event) int64 {
	for i := range changes {
		h := &changes[i]
		if h.Detail[DetailBroker] == l.Broker && h.Detail[DetailState] == StateNoLeader && h.AtMicros >= l.FromMicros &&
			h.AtMicros <= next {
			return h.AtMicros
		}
	}
	return 0
}
