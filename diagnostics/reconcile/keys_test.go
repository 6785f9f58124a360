package reconcile

import (
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// The trail has as many messages as the log, so only a loss from the log itself can hide a key.
func TestAbsenceGap(t *testing.T) {
	const hour = 3600e6
	for name, c := range map[string]struct {
		gap   trail.Gap
		hides bool
	}{
		"lost rows":            {trail.Gap{Code: trail.GapLost, ToMicros: 5 * hour}, false},
		"promotion":            {trail.Gap{Code: trail.GapLost, Reason: trail.ReasonNotCopied, ToMicros: 3 * hour}, true},
		"earlier promotion":    {trail.Gap{Code: trail.GapLost, Reason: trail.ReasonNotCopied, ToMicros: hour}, false},
		"unlisted holes":       {trail.Gap{Code: trail.GapTruncated, FromMicros: hour}, true},
		"later unlisted holes": {trail.Gap{Code: trail.GapTruncated, FromMicros: 5 * hour}, false},
		"unlisted events":      {trail.Gap{Code: trail.GapTruncated, Source: trail.SourceJournal, FromMicros: hour}, false},
		"two sites":            {trail.Gap{Code: trail.GapSplit, Source: trail.SourceElsewhere, FromMicros: 3 * hour}, true},
	} {
		r := &Reconciliation{exact: true, gaps: map[string]*gaps{}}
		r.period.FromMicros, r.period.ToMicros, r.coverage = 2*hour, 4*hour, trail.Coverage{ToMicros: 6 * hour, Gaps: []trail.Gap{c.gap}}
		if got := r.absenceGap(); (got != nil) != c.hides {
			t.Errorf("%s: got the gap %+v", name, got)
		}
	}
}

func TestAGapOfBothSourcesIsListedOnce(t *testing.T) {
	r := &Reconciliation{coverage: trail.Coverage{ToMicros: 9e6, Gaps: []trail.Gap{
		{Code: trail.GapLost, Source: trail.SourceLog, ToMicros: 2e6},
		{Code: trail.GapLost, Source: trail.SourceJournal, ToMicros: 2e6},
		{Code: trail.GapLost, Source: trail.SourceJournal, ToMicros: 7e6},
	}}}
	if got := r.Header().Gaps; len(got) != 2 {
		t.Errorf("got %+v, want two gaps", got)
	}
}
