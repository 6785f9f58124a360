package server

import (
	"context"
	"errors"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

type mappedTrail struct {
	*sampledTrail
	traffic trail.Traffic
	err     error
}

func (f *mappedTrail) Traffic(_ context.Context, from, _ int64) (trail.Traffic, error) {
	if f.traffic.FromMicros == 0 {
		f.traffic.FromMicros = from
	}
	return f.traffic, f.err
}

func TestTrafficMap(t *testing.T) {
	f := &mappedTrail{sampledTrail: &sampledTrail{fakeTrail: &fakeTrail{}, stored: []trail.Sample{consumedSample(60, 1000,
		"paid")}}}
	f.traffic = trail.Traffic{FromMicros: 12, Taken: []trail.ClientCount{{Topic: "orders", Group: "billing",
		Client: "c1", Count: 60}}}
	c := newConsole(t, func(o *sources.Options) { o.ReadTrail = reading(f) })
	got := decode[api.TrafficMap](t, c.get(t, "/api/v1/map?from=10&to=20000012"))
	if got.Answer != trail.Found || got.FromMicros != 12 || got.AskedMicros != 10 || len(got.Map.Lines) != 1 ||
		got.Map.Lines[0].PerSecond != 3 ||
		got.Map.Lines[0].Proof != traffic.Recorded || got.Looked.Stored != 9000 || f.samples[0].FromMicros != 12 {
		t.Errorf("%+v, queries %+v", got, f.samples)
	}
	f.traffic, f.stored = trail.Traffic{}, []trail.Sample{{Answer: trail.Nothing}}
	got = decode[api.TrafficMap](t, c.get(t, "/api/v1/map"))
	if got.Answer != trail.Nothing || got.Map.Lines == nil {
		t.Errorf("%+v", got)
	}
	f.err = errors.New("memory limit")
	got = decode[api.TrafficMap](t, c.get(t, "/api/v1/map"))
	if got.Answer != trail.Failed ||
		got.Reason != "memory limit" {
		t.Errorf("%+v", got)
	}
	without := newConsole(t, func(o *sources.Options) { o.ReadTrail = nil })
	got = decode[api.TrafficMap](t, without.get(t, "/api/v1/map"))
	if got.Answer != trail.NotRecorded {
		t.Errorf("%+v", got)
	}
}
