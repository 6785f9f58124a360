// Package attempts matches the reports of applications to the deliveries that the broker recorded. It does no I/O.
//
// A report names its message, and at best its group and process. Its times come from another clock, and other reports may be
// missing or late. Where the evidence leaves a choice, the result says so instead of choosing.
package attempts

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// MaxErrors limits the errors of one attempt.
const MaxErrors = 5

// Merge combines the rows of one message into attempts, oldest first. It drops repeated rows.
func Merge(rows []trail.AttemptRow) (all []trail.Attempt) {
	for i := range rows {
		r := &rows[i]
		at := slices.IndexFunc(all, func(a trail.Attempt) bool {
			return a.Clues.Span == r.Clues.Span && a.Clues.Trace == r.Clues.Trace && a.ReportedBy == r.ReportedBy
		})
		if at < 0 {
			at, all = len(all), append(all, r.Attempt)
		}
		a := &all[at]
		a.Clues.RecordedMicros = min(a.Clues.RecordedMicros, r.Clues.RecordedMicros)
		if r.CallMicros > a.CallMicros {
			a.Call, a.CallMicros = r.Call, r.CallMicros
		}
		if r.Error.ID != "" {
			a.Errors = append(a.Errors, r.Error)
		}
	}
	for i := range all {
		all[i].Errors = Rank(all[i].Errors)
	}
	slices.SortStableFunc(all, func(a, b trail.Attempt) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	return all
}

// Rank sorts errors so that the most specific one is first, and keeps MaxErrors distinct ones. An exception that passes through
// several spans and is then logged counts once, with the detail of the call in which it arose.
func Rank(errs []trail.HandlerError) []trail.HandlerError {
	slices.SortStableFunc(errs, func(a, b trail.HandlerError) int {
		return cmp.Or(slices.Index(trail.ErrorSources, a.Source)-slices.Index(trail.ErrorSources, b.Source),
			cmp.Compare(a.AtMicros, b.AtMicros), cmp.Compare(a.ID, b.ID))
	})
	kept := []trail.HandlerError{}
	for _, e := range errs {
		i := slices.IndexFunc(kept, func(k trail.HandlerError) bool { return k.ID == e.ID })
		if i >= 0 && kept[i].Source != trail.ErrorOfCall && e.Source == trail.ErrorOfCall {
			kept[i].Detail = e.Detail
		} else if i < 0 && len(kept) < MaxErrors {
			kept = append(kept, e)
		}
	}
	return kept
}

// LastFailure returns a group's latest attempt up to a time that reported an error and was not acknowledged, or nil. It ignores
// the attempts from before a resend.
func LastFailure(all []trail.Attempt, group string, untilMicros int64) *trail.Attempt {
	for i := len(all) - 1; i >= 0; i-- {
		if a := &all[i]; a.Group() == group && len(a.Errors) > 0 && !a.Acknowledged && a.Micros() <= untilMicros+looseSkew {
			if resent := a.Clues.ResentMicros; resent > 0 && resent <= untilMicros {
				return nil
			}
			return a
		}
	}
	return nil
}
