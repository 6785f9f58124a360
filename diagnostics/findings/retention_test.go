package findings

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// event records an event with fields from pairs of a name and a value.
func (w *world) event(code, group, topic string, pairs ...any) {
	w.recorder.Event(&trail.Event{AtMicros: w.now, Group: group, Topic: topic, Detail: catalog.Values(append(pairs, trail.DetailCode, code)...)})
}

// setRetention changes the retention of a topic, or of the cluster if topic is empty.
func (w *world) setRetention(topic string, from, to time.Duration) {
	code := trail.TopicChanged
	if topic == "" {
		code = ledger.RetentionChanged
	}
	w.event(code, "", topic, "by", "ann", "keptForMillis", from.Milliseconds(), "keepForMillis", to.Milliseconds())
	w.run(ledger.Step)
}

func TestTheCauseOfADeletion(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*world)
		cause  string
	}{
		"no change":     {func(*world) {}, ""},
		"this topic":    {func(w *world) { w.setRetention("orders", day, time.Hour) }, "topic-retention-shortened"},
		"another topic": {func(w *world) { w.setRetention("clicks", day, time.Hour) }, ""},
		"lengthened":    {func(w *world) { w.setRetention("orders", time.Hour, day) }, ""},
		"the cluster":   {func(w *world) { w.setRetention("", day, time.Hour) }, "cluster-retention-shortened"},
		"the cluster, which the topic does not follow": {func(w *world) {
			w.ownRetention = true
			w.setRetention("", day, time.Hour)
		}, ""},
		"before a restart": {func(w *world) {
			w.setRetention("orders", day, time.Hour)
			w.restart(50 * minute)
		}, "topic-retention-shortened"},
		"long ago": {func(w *world) {
			w.setRetention("orders", day, time.Hour)
			w.restart(2 * time.Hour)
		}, ""},
		"the size limit": {func(w *world) {
			w.setRetention("orders", day, time.Hour)
			w.event("deleted-early", "", "orders")
		}, "size-limit"},
	} {
		t.Run(name, func(t *testing.T) {
			w := healthy(t)
			c.before(w)
			w.event(trail.UnreadDeleted, "billing", "orders", "messages", 20)
			w.run(ledger.Step)
			w.setRetention("orders", time.Hour, day) // the cause outlasts its repair
			if f := w.stays(minute, Expired, Critical); f.Cause.Code != c.cause || f.Values["part"] != "20" {
				t.Errorf("%+v", f)
			}
		})
	}
}
