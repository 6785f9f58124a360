package flows

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestFollowUpsWithoutTheField(t *testing.T) {
	const lost, withField, withoutField = "", "applyNo=", "loanNo=x"
	for name, c := range map[string]struct {
		follow      func(i int) string
		otherEvents int // one for this many orders has the same fields as a follow-up without the field
		wantStopped bool
	}{
		"the field is no longer indexed": {func(i int) string { return []string{withField, withoutField}[order(i >= 400)] }, 0, false},
		"it now looks like other events": {func(i int) string { return []string{withField, withoutField}[order(i >= 400)] }, 2, false},
		"it did so for a while":          {func(i int) string { return []string{withField, withoutField}[order(i/100 == 2)] }, 3, false},
		"only two orders are affected":   {func(i int) string { return []string{withField, withoutField}[order(i >= 498)] }, 0, false},
		"one producer has never had it":  {func(i int) string { return []string{withField, withoutField}[order(i%4 == 1)] }, 0, false},
		"a loss beside other events":     {func(i int) string { return []string{withField, lost}[order(i >= 400 && i%2 == 0)] }, 2, true},
		"a loss beside a stray message":  {func(i int) string { return []string{withField, lost, withoutField}[order(i >= 400)+order(i == 499)] }, 0, true},
	} {
		w := newWorld()
		w.each(500, func(i int, at int64, id string) {
			w.send("a", at, "data.applyNo="+id, "g")
			if field := c.follow(i); field != lost {
				w.send("b", at+w.about(20*ms), field+id)
			}
			if c.otherEvents > 0 && i%c.otherEvents == 0 {
				w.send("b", at+50*ms, withoutField+w.uuid())
			}
		})
		s := w.survey(t)
		r := s.RowOf(s.Links[0])
		stops, _, err := s.Stopped(t.Context(), w.judge, &r, func(int64, int64) {})
		isConsumed := func(stop Stop) bool { return stop.Reason == Consumed }
		if err != nil || len(stops) == 0 || slices.ContainsFunc(stops, isConsumed) != c.wantStopped || r.Missing > 0 != c.wantStopped {
			t.Errorf("%s: %d are missing, and the list has %+v: %v", name, r.Missing, Count(stops), err)
		}
		if found, err := watch(t, new(Watcher), w, w.judge); err != nil || len(found) > 0 != c.wantStopped {
			t.Errorf("%s: got the findings %+v, %v", name, found, err)
		}

		// A user abbreviates the first field, and leaves out the second.
		from, p := trail.FlowStep{Topic: "a"}, Period{stops[0].StoredMicros, math.MaxInt64}
		f, _, _ := WithIndexedNames(t.Context(), w, from, followup.Expectation{In: []trail.FlowStep{{Topic: "b"}}, Fields: []string{"apply_no"}}, p)
		f, err = WithMatchedFields(t.Context(), w, from, f, p)
		u, _ := CountUnindexed(t.Context(), w, from, &f, p, len(stops))
		if err != nil || u.FieldlessUntil() < stops[len(stops)-1].StoredMicros != c.wantStopped {
			t.Errorf("%s: got %+v for %+v: %v", name, u, f, err)
		}
		f.Fields = []string{"userId"}
		if _, err := WithMatchedFields(t.Context(), w, from, f, p); !errors.Is(err, followup.ErrNeverFollowed) {
			t.Errorf("%s: a wrong field has matched: %v", name, err)
		}
	}
}
