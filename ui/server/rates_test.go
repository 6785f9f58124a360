package server

import (
	"context"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

type steppedTrail struct {
	*fakeTrail
	byMinute, inRows uint64
}

func (f *steppedTrail) Rates(_ context.Context, _, _, step int64, _, _ string) ([]trail.Rate, error) {
	if step < 60e6 {
		return []trail.Rate{{Count: f.inRows}}, nil
	}
	return []trail.Rate{{Count: f.byMinute}}, nil
}

func TestRatesSplitMinutesOnlyIfTheRowsAreFewAndComplete(t *testing.T) {
	for _, test := range []struct {
		byMinute, inRows uint64
		step             int64
	}{{10, 10, 10e6}, {10, 4, 60e6}, {5e6, 5e6, 60e6}} {
		f := &steppedTrail{&fakeTrail{}, test.byMinute, test.inRows}
		c := newConsole(t, func(o *sources.Options) { o.ReadTrail = reading(f) })
		got := decode[api.Rates](t, c.get(t, "/api/v1/rates?step=10000000"))
		if got.StepMicros != test.step || got.Rates[0].Count != test.byMinute {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}
