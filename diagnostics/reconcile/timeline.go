package reconcile

import (
	"cmp"
	"slices"
)

// A Part counts the messages of one interval that have the same outcome.
type Part struct {
	FromMicros int64  `json:"fromMicros"`       // start of the interval in which they were stored, in Unix microseconds
	Row        Row    `json:"row"`              // their row
	Reason     string `json:"reason,omitempty"` // their reason, only in the row pending
	Messages   int64  `json:"messages"`         // number of messages
}

// A timeline counts messages by the interval in which they were stored. It is keyed by the fields other than Messages.
type timeline map[Part]int64

// add counts a run in the interval that starts at a multiple of step.
func (t timeline) add(r *run, step int64) {
	if step == 0 || r.first == 0 {
		return
	}
	p := Part{FromMicros: r.first - r.first%step, Row: r.Row}
	if r.Row == Pending {
		p.Reason = r.Reason
	}
	t[p] += r.messages
}

// parts returns the counts, ordered by time and then like a statement.
func (t timeline) parts() (all []Part) {
	for p, n := range t {
		p.Messages = n
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b Part) int {
		return cmp.Or(cmp.Compare(a.FromMicros, b.FromMicros), cmp.Compare(slices.Index(AllRows, a.Row), slices.Index(AllRows, b.Row)),
			cmp.Compare(a.Reason, b.Reason))
	})
	return all
}
