package server

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// sampledTrail returns fixed samples and records its queries.
type sampledTrail struct {
	*fakeTrail
	stored  []trail.Sample // returned in order; the last one repeats
	copies  trail.Sample
	samples []trail.SampleQuery
}

func (f *sampledTrail) Sample(_ context.Context, q trail.SampleQuery) (trail.Sample, error) {
	if q.Copies != "" {
		return f.copies, nil
	}
	f.samples = append(f.samples, q)
	return f.stored[min(len(f.samples), len(f.stored))-1], nil
}

// consumedSample returns n messages that were delivered to the group billing, at log positions
// starting from at.
func consumedSample(n int, at int64, tag string) trail.Sample {
	s := trail.Sample{Answer: trail.Found, Looked: trail.SampleInfo{Stored: 9000, Moments: 1}}
	for i := range n {
		s.Messages = append(s.Messages, trail.Message{ID: fmt.Sprint("ID", at+int64(i)), Topic: "orders", Tag: tag,
			Position: at + int64(i), QueueOffset: int64(i), Broker: "broker-a", AppendedMicros: 15})
	}
	s.Deliveries = []trail.Delivery{{Broker: "broker-a", Topic: "orders", To: int64(n), Group: "billing",
		SentMicros: 20}}
	return s
}

// deadLetterSample returns n dead letters of the group billing.
func deadLetterSample(n int, at int64, tag string) trail.Sample {
	s := consumedSample(n, at, tag)
	s.Deliveries = nil
	for i := range s.Messages {
		s.Messages[i].Topic, s.Messages[i].OriginTopic = "%DLQ%billing", "orders"
	}
	return s
}

func comparing(t *testing.T, copies trail.Sample, stored ...trail.Sample) (*console, *sampledTrail) {
	t.Helper()
	f := &sampledTrail{fakeTrail: &fakeTrail{}, copies: copies, stored: stored}
	return newConsole(t, func(o *sources.Options) { o.ReadTrail = reading(f) }), f
}

func TestCompare(t *testing.T) {
	c, f := comparing(t, deadLetterSample(60, 1000, "refund"), consumedSample(60, 5000, "paid"))
	for i := range int64(60) {
		c.broker.store(1000+i, i, 0, nil, "UNIQ_KEY", fmt.Sprint("ID", 1000+i), "region", "eu")
		c.broker.store(5000+i, i, 0, nil, "UNIQ_KEY", fmt.Sprint("ID", 5000+i))
	}
	got := decode[api.Comparison](t, c.get(t, "/api/v1/compare?set=dead&group=billing&from=10&to=20"))
	want := `100% of the dead letters have "eu" in the property "region"; 0% of the others.`
	if got.Outcome != compare.Different || got.Text != want || got.ChosenCompared != 60 || got.OthersFound != 60 ||
		got.Properties != (api.CompareReadFrom{Read: 120, Of: 120}) {
		t.Errorf("%+v", got)
	}
	var tag api.CompareFound
	for _, x := range got.Findings {
		if x.Finding.Attribute == compare.Tag {
			tag = x
		}
	}
	if fmt.Sprint(tag.Search) != "map[from:10 state:dead tag:refund to:20]" || len(tag.Finding.Examples) != 5 {
		t.Errorf("%+v", tag)
	}
	if q := f.samples[0]; q.Group != "billing" || q.FromMicros != 10 || q.ToMicros != 20 {
		t.Errorf("query %+v", q)
	}
}

func TestCompareWithEarlierRange(t *testing.T) {
	c, f := comparing(t, trail.Sample{}, consumedSample(70, 1000, "refund"), consumedSample(80, 7000, "paid"))
	got := decode[api.Comparison](t, c.get(t, "/api/v1/compare?set=all&against=earlier&from=100&to=160"))
	if len(f.samples) != 2 || f.samples[1].FromMicros != 40 || f.samples[1].ToMicros != 100 {
		t.Errorf("queries %+v", f.samples)
	}
	if got.Outcome != compare.Different || got.Findings[0].Finding.Value != "refund" || got.Earlier == nil ||
		got.OthersFound != 80 || got.Properties.Why == "" {
		t.Errorf("%+v", got)
	}
}

func TestCompareWithoutData(t *testing.T) {
	c, _ := comparing(t, deadLetterSample(7, 1000, "refund"), consumedSample(7, 5000, "paid"))
	got := decode[api.Comparison](t, c.get(t, "/api/v1/compare?set=retried"))
	if got.Outcome != compare.TooFew || len(got.Findings) != 0 || !strings.Contains(got.Text, "longer time range") {
		t.Errorf("%+v", got)
	}
	c, _ = comparing(t, trail.Sample{Answer: trail.NotRecorded, Reason: "rows are gone"}, trail.Sample{})
	got = decode[api.Comparison](t, c.get(t, "/api/v1/compare?set=retried"))
	if got.Answer != trail.NotRecorded || got.Reason != "rows are gone" || got.Text != "" {
		t.Errorf("%+v", got)
	}
	without := newConsole(t, func(o *sources.Options) { o.ReadTrail = nil })
	got = decode[api.Comparison](t, without.get(t, "/api/v1/compare?set=dead"))
	if got.Answer != trail.NotRecorded || got.Reason != notrail.NoTrailText {
		t.Errorf("%+v", got)
	}
	if h := decode[compare.HeatMap](t, without.get(t, "/api/v1/heatmap")); h.Answer != trail.NotRecorded {
		t.Errorf("%+v", h)
	}
}

func TestCompareInvalidParameters(t *testing.T) {
	c, _ := comparing(t, trail.Sample{}, consumedSample(60, 5000, "paid"))
	for query, part := range map[string]string{
		"set=strange": "expected one of all, dead", "set=all": "leaves no other messages", "set=matching": "expected tag, key, producerGroup or client",
		"set=late&least=10&most=5": "greater than least", "set=late&least=-1": "non-negative",
		"set=dead&against=tomorrow": "rest, earlier", "set=box&metric=height": "wait, hold", "set=dead&from=9&to=3": "before",
		"set=matching&tag=" + url.QueryEscape(strings.Repeat("ü", 600)): "512 bytes",
	} {
		wantProblem(t, c.get(t, "/api/v1/compare?"+query), 400, part)
	}
	if h := decode[compare.HeatMap](t, c.get(t, "/api/v1/heatmap?metric=hold")); h.Metric != compare.MetricHold ||
		h.Unknown != 60 || h.Columns != compare.HeatColumns {
		t.Errorf("%+v", h)
	}
}
