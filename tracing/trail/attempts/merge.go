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
	// A log record joins the best row of its call, which must therefore come first.
	rows = slices.Clone(rows)
	slices.SortStableFunc(rows, func(a, b trail.AttemptRow) int {
		return cmp.Or(precedence(&a)-precedence(&b), cmp.Compare(b.DurationMicros, a.DurationMicros))
	})
	for i := range rows {
		r := &rows[i]
		at := slices.IndexFunc(all, func(a trail.Attempt) bool { return hasSpanOf(r, &a) })
		if at < 0 {
			at = slices.IndexFunc(all, func(a trail.Attempt) bool { return isLoggedDuring(r, &a) })
		}
		if at < 0 {
			at, all = len(all), append(all, r.Attempt)
		}
		a := &all[at]
		a.Clues.RecordedMicros = min(a.Clues.RecordedMicros, r.Clues.RecordedMicros)
		a.Clues.Stated = max(a.Clues.Stated, r.Clues.Stated)
		a.Clues.Below = append(a.Clues.Below, r.Spans...)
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

func precedence(r *trail.AttemptRow) int {
	switch {
	case !r.WithoutSpan:
		return 0
	case r.Clues.Stated > 0:
		return 1
	}
	return 2
}

// unwinding is how long an exception may take from a log statement to the end of the handler, in microseconds.
const unwinding = 250_000

func inSameTrace(r *trail.AttemptRow, a *trail.Attempt) bool {
	return r.ReportedBy == a.ReportedBy && r.Clues.Trace == a.Clues.Trace
}

// hasSpanOf reports whether a row names the span of a.
func hasSpanOf(r *trail.AttemptRow, a *trail.Attempt) bool {
	return inSameTrace(r, a) && r.Clues.Span != 0 && r.Clues.Span == a.Clues.Span
}

// isLoggedDuring reports whether a row is a log record from the same call of a handler as a, although it does not name that
// call's span. It was then logged in a span below the handler's, or without tracing.
func isLoggedDuring(r *trail.AttemptRow, a *trail.Attempt) bool {
	if !r.WithoutSpan || !inSameTrace(r, a) || r.Clues.Process != a.Clues.Process {
		return false
	}
	// One process can handle a message for several groups at the same time.
	if r.Clues.Group != "" && a.Clues.Group != "" && r.Clues.Group != a.Clues.Group {
		return false
	}
	if a.WithoutSpan && a.Clues.Stated > 0 && r.Clues.Stated > 0 { // a call throws once, so r is either a copy or another call
		sameError := slices.ContainsFunc(a.Errors, func(e trail.HandlerError) bool { return e.ID == r.Error.ID })
		if !sameError || r.Clues.Span != a.Clues.Span {
			return false
		}
	}
	from, to := a.AtMicros-LogLead, a.AtMicros+a.DurationMicros+LogLead
	if a.WithoutSpan && a.Clues.Stated > 0 && r.Clues.Stated == 0 {
		from = a.AtMicros - unwinding
	}
	// A repeated call logs the same error again, so another error is more likely a second line of the same call.
	isNew := !slices.ContainsFunc(a.Errors, func(e trail.HandlerError) bool { return e.ID == r.Error.ID })
	if a.WithoutSpan && a.Clues.Stated == 0 && r.Clues.Stated == 0 && isNew {
		from, to = a.AtMicros-unwinding, a.AtMicros+unwinding
	}
	return from <= r.AtMicros && r.AtMicros <= to
}

// LogLead is how much earlier than a span's time that of a log record can seem, in microseconds. Some loggers record only the millisecond.
const LogLead = 2000

// Rank sorts errors so that the one that ended the attempt is first, and keeps MaxErrors distinct ones. That is the last exception,
// because the handler has survived the earlier ones. An exception that passes through several spans and is then logged counts once,
// with the detail of the call in which it arose. The SQL in clickhouse.endingError must select the same error.
func Rank(errs []trail.HandlerError) []trail.HandlerError {
	slices.SortStableFunc(errs, func(a, b trail.HandlerError) int {
		return cmp.Or(weight(&b)-weight(&a), cmp.Compare(lateness(&b), lateness(&a)), cmp.Compare(b.ID, a.ID))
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

// weight rates how well an error explains a failure.
func weight(e *trail.HandlerError) int {
	switch {
	case e.Source == trail.ErrorThrown && e.Place == "" && trail.IsConsumeResult(e.Type): // a bare status, as 0.5.0 stored it
		return 0
	case e.Source == trail.ErrorInText:
		return 1
	case e.Source == trail.ErrorThrown || e.Place != "":
		return 5
	case e.Source == trail.ErrorLogged:
		return 4
	case e.Source == trail.ErrorOfStatus:
		return 3
	}
	return 2
}

func lateness(e *trail.HandlerError) int64 {
	if e.Source == trail.ErrorOfCall {
		return e.AtMicros - LogLead
	}
	return e.AtMicros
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

// Fatal returns the attempts that can have made a message a dead letter, each with only the error that ended it. They are each
// group's last failure, and its last before each resend.
func Fatal(all []trail.Attempt) (fatal []trail.Attempt) {
	for _, a := range slices.Backward(all) {
		isSuperseded := slices.ContainsFunc(fatal, func(later trail.Attempt) bool {
			return later.Group() == a.Group() && later.Clues.ResentMicros == a.Clues.ResentMicros
		})
		if len(a.Errors) > 0 && !a.Acknowledged && !isSuperseded {
			a.Errors = a.Errors[:1]
			fatal = append(fatal, a)
		}
	}
	return fatal
}

// Retried reports whether an attempt is a failure of a group that left its message unacknowledged. Its first error is the cause.
func Retried(a *trail.Attempt, group string) bool {
	return a.Group() == group && len(a.Errors) > 0 && !a.Acknowledged
}

// Swallowed returns the errors of an attempt after which a group acknowledged the message. A failed call or a span's status counts only
// if there is no better error, because it usually describes the same failure.
func Swallowed(a *trail.Attempt, group string) (errs []trail.HandlerError) {
	if !a.Acknowledged || group == "" || a.Group() != group {
		return nil
	}
	for i, e := range a.Errors {
		if i == 0 || e.Source != trail.ErrorOfCall && e.Source != trail.ErrorOfStatus {
			errs = append(errs, e)
		}
	}
	return errs
}
