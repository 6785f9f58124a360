package findings

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/signals"
	"github.com/contrailmq/contrail/tracing/trail"
)

// maxMemory is the bound that docs/findings.md states.
const maxMemory = 128 << 20

func TestLimitsAreReported(t *testing.T) { fillLimits(t, 2*signals.MaxGroups, 2) }

// fillLimits checks the memory after some buckets of traffic in many groups. The groups that fit have enough consumers,
// queues, tags and unacknowledged deliveries to reach every limit.
func fillLimits(t *testing.T, groups int, buckets int64) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	names := make([]string, groups)
	for i := range names {
		names[i] = fmt.Sprint("a-group-or-topic-", i)
	}
	before := heap()
	r, a, brokers := signals.NewRecorder(), NewAnalyzer(), []string{"a"}
	for bucket := range buckets {
		now := (1000 + bucket) * stepMicros
		for i, name := range names {
			queues := 16
			if i >= signals.MaxGroups {
				queues = 1
				if bucket < buckets-1 {
					break
				}
			}
			for id := range queues {
				r.Message(&trail.StoredMessage{Message: trail.Message{Broker: "a", Topic: name, QueueID: int32(id),
					QueueOffset: bucket, Tag: names[id%8], ProducerGroup: "p", ProducerClient: names[id%2]}})
				r.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "a", Topic: name, Group: name,
					QueueID: int32(id), Client: names[id%6], From: bucket, To: bucket + 1, Messages: 1,
					SentMicros: now}})
			}
		}
		a.Step(now, brokers, []signals.Frame{r.Close(now, brokers)})
	}
	report := a.Report()
	used := heap() - before
	t.Logf("%d MiB", used>>20)
	if used > maxMemory || report.Coverage.Complete || a.limited != a.now {
		t.Errorf("%d MiB, coverage %+v", used>>20, report.Coverage)
	}
	runtime.KeepAlive([]any{r, a, names})
}

func TestATopicWithTooManyTagsHasIncompleteCoverage(t *testing.T) {
	r, a, brokers := signals.NewRecorder(), NewAnalyzer(), []string{"a"}
	for bucket := range int64(20) {
		for i := range maxValues + 1 {
			r.Tally(&trail.Message{Broker: "a", Topic: "crowded", Tag: fmt.Sprint(i)}, 1, 1)
		}
		r.Tally(&trail.Message{Broker: "a", Topic: "plain"}, 1, 1)
		now := (1000 + bucket) * stepMicros
		a.Step(now, brokers, []signals.Frame{r.Close(now, brokers)})
	}
	report := a.Report()
	if c := report.CoverageOf("crowded"); c.Complete || c.Text == "" || !report.CoverageOf("plain").Complete {
		t.Errorf("coverage %+v and %+v", c, report.CoverageOf("plain"))
	}
}
