package attempts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

func TestTheErrorThatEndedAnAttemptIsFirst(t *testing.T) {
	exception := func(source string, seconds float64) trail.HandlerError {
		return trail.HandlerError{Source: source, Type: "a.B", Place: "B.java:1", AtMicros: at(seconds)}
	}
	plain := func(source, kind string, seconds float64) trail.HandlerError {
		return trail.HandlerError{Source: source, Type: kind, AtMicros: at(seconds)}
	}
	for name, errs := range map[string][2]trail.HandlerError{ // the first must win
		"a handled warning":          {exception(trail.ErrorLogged, 2), exception(trail.ErrorLogged, 1)},
		"a recorded, handled one":    {exception(trail.ErrorLogged, 2), exception(trail.ErrorThrown, 1)},
		"a call that throws later":   {exception(trail.ErrorOfCall, 2), exception(trail.ErrorLogged, 1)},
		"a log with a coarser clock": {exception(trail.ErrorLogged, 1), exception(trail.ErrorOfCall, 1.0009)},
		"the span's status":          {exception(trail.ErrorLogged, 1), plain(trail.ErrorOfStatus, "", 2)},
		"a tolerated 404":            {plain(trail.ErrorOfStatus, "", 2), plain(trail.ErrorOfCall, "HTTP 404", 1)},
		"a later text":               {exception(trail.ErrorLogged, 1), exception(trail.ErrorInText, 2)},
		"a stored bare status":       {plain(trail.ErrorInText, "", 1), plain(trail.ErrorThrown, "FAILED", 2)},
	} {
		errs[0].ID, errs[1].ID = "ending", "other"
		for _, order := range [][]trail.HandlerError{{errs[0], errs[1]}, {errs[1], errs[0]}} {
			if got := Rank(order); got[0].ID != "ending" {
				t.Errorf("%s: got %+v", name, got)
			}
		}
	}
}

func TestLogRecordsJoinTheirCall(t *testing.T) {
	span := func(id uint64, from, to float64) trail.AttemptRow {
		return trail.AttemptRow{Attempt: trail.Attempt{AtMicros: at(from), DurationMicros: at(to) - at(from), Clues: trail.Clues{Span: id}}}
	}
	logged := func(id uint64, when float64, stated int, text string) trail.AttemptRow {
		r := span(id, when, when)
		r.WithoutSpan, r.Clues.Stated, r.Error = true, stated, trail.HandlerError{ID: text, AtMicros: at(when)}
		return r
	}
	for want, rows := range map[string][]trail.AttemptRow{
		"1000ms:a":       {logged(1, 5, 1, "a"), span(1, 0, 1)},                           // the span arrives late
		"2000ms:a":       {logged(2, 0.5, 0, "a"), span(1, 0, 2)},                         // logged in a span below
		"3000ms:":        {span(1, 0, 0), span(1, 0, 3)},                                  // a batch's child, and its duration
		"0ms:b,a":        {logged(2, 1, 0, "a"), logged(1, 1.01, 1, "b")},                 // logged and rethrown
		"0ms:d,c":        {logged(0, 1, 0, "c"), logged(0, 1.01, 0, "d")},                 // two lines of one call without tracing
		"0ms:a 0ms:a":    {logged(0, 1, 1, "a"), logged(0, 1.01, 2, "a")},                 // two calls without tracing
		"1000ms: 0ms:a":  {logged(2, 2, 0, "a"), span(1, 0, 1)},                           // only the first call is sampled
		"0ms:a 1000ms:b": {logged(1, 0, 1, "a"), logged(2, 2.5, 2, "b"), span(2, 2, 3.0)}, // only the second
	} {
		for range 2 {
			var got []string
			for _, a := range Merge(rows) {
				var ids []string
				for _, e := range a.Errors {
					ids = append(ids, e.ID)
				}
				got = append(got, fmt.Sprintf("%dms:%s", a.DurationMicros/1000, strings.Join(ids, ",")))
			}
			if strings.Join(got, " ") != want {
				t.Errorf("got %q, want %q", got, want)
			}
			slices.Reverse(rows)
		}
	}
}

// One process often consumes a message in several groups at the same time, and all those calls are in the producer's trace.
func TestLogRecordsDoNotJoinAnotherGroupsCall(t *testing.T) {
	span := func(id uint64, group string, seconds float64) trail.AttemptRow {
		return trail.AttemptRow{Attempt: trail.Attempt{AtMicros: at(0), DurationMicros: at(seconds) - at(0),
			Clues: trail.Clues{Span: id, Group: group}}}
	}
	logged := func(id uint64, group string, stated int, text string) trail.AttemptRow {
		return trail.AttemptRow{Error: trail.HandlerError{ID: text},
			Attempt: trail.Attempt{AtMicros: at(1), WithoutSpan: true, Clues: trail.Clues{Span: id, Group: group, Stated: stated}}}
	}
	for name, c := range map[string]struct {
		rows []trail.AttemptRow
		want string // each attempt's span and errors
	}{
		"its own span is known": {[]trail.AttemptRow{span(1, "billing", 9), span(2, "audit", 2), logged(2, "", 1, "a")}, "1: 2:a"},
		"it names its group":    {[]trail.AttemptRow{span(1, "billing", 9), logged(2, "audit", 0, "a")}, "1: 2:a"},
		"two listeners throw":   {[]trail.AttemptRow{logged(1, "", 1, "a"), logged(2, "", 1, "b")}, "1:a 2:b"},
		"without tracing":       {[]trail.AttemptRow{logged(0, "", 1, "a"), logged(0, "", 1, "b")}, "0:a 0:b"},
		"a repeated row":        {[]trail.AttemptRow{logged(0, "", 1, "a"), logged(0, "", 1, "a")}, "0:a"},
	} {
		var got []string
		for _, a := range Merge(c.rows) {
			text := fmt.Sprint(a.Clues.Span, ":")
			for _, e := range a.Errors {
				text += e.ID
			}
			got = append(got, text)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
