package findings

import (
	"math"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/signals"
	"github.com/contrailmq/contrail/tracing/trail"
)

// readFiltered simulates a topic with ten messages per bucket, none of which the group's tag matches. Its long poll
// passes over them every 15 seconds. before is called at the start of each bucket, and returns the queue's next offset.
func readFiltered(t *testing.T, before func(r *signals.Recorder, bucket, end int64) int64) *Report {
	r, a, brokers := signals.NewRecorder(), NewAnalyzer(), []string{"a"}
	var next, end int64
	for bucket := int64(1); bucket <= 60; bucket++ {
		now := (1000 + bucket) * stepMicros
		end = before(r, bucket, end)
		next = min(next, end)
		if bucket%3 == 0 {
			r.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "a", Topic: "orders", Group: "g",
				Client: "c", From: next, To: end, Filtered: uint32(end - next), SentMicros: now}})
			next = end
		}
		for range 10 {
			r.Message(&trail.StoredMessage{Message: trail.Message{Broker: "a", Topic: "orders", QueueOffset: end}})
			end++
		}
		a.Step(now, brokers, []signals.Frame{r.Close(now, brokers)})
		if found := a.Active(); len(found) > 0 {
			t.Fatalf("bucket %d: %+v", bucket, found)
		}
	}
	return a.Report()
}

func TestAFilterThatMatchesNothingIsHealthy(t *testing.T) {
	s := readFiltered(t, func(_ *signals.Recorder, _, end int64) int64 { return end }).Groups["g"]
	if math.Abs(s.Arrivals-2) > 0.01 || math.Abs(s.Completions-2) > 0.01 {
		t.Errorf("%+v", s)
	}
}

func TestARecreatedTopicStartsAtOffsetZero(t *testing.T) {
	report := readFiltered(t, func(r *signals.Recorder, bucket, end int64) int64 {
		if bucket != 40 {
			return end
		}
		r.Event(&trail.Event{Kind: trail.AboutTopic, Topic: "orders",
			Detail: map[string]string{trail.DetailCode: trail.TopicDeleted}})
		return 0
	})
	if s := report.Groups["g"]; math.Abs(s.Arrivals-2) > 0.01 {
		t.Errorf("%+v", s)
	}
}
