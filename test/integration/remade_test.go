package integration

import (
	"testing"
	"time"
)

// A topic is deleted while official clients produce and consume. The next send makes it again, and its messages are all
// consumed, by the same consumer.
func TestATopicIsDeletedUnderOfficialClients(t *testing.T) {
	if testing.Short() {
		t.Skip("needs Maven and a minute")
	}
	classpath := buildJava(t, "5.5.0")
	c := StartCluster(t, ClusterOptions{})
	(&Round{Cluster: c, T: t}).spread(30 * time.Second)
	java := quickJava(t, c, classpath, 200)
	producer := startOfficial(t, "java", append(java, "chaos-produce", "t-")...)
	producer.awaitEvents(t, 100)
	consumer := startOfficial(t, "java", append(java, "chaos-consume", "t-")...)
	consumer.awaitEvents(t, 2000)
	c.command(t, "topic", "delete", "t-chaos", "--yes", "--force")
	deleted := time.Now().UnixMilli()
	time.Sleep(20 * time.Second)
	producer.end(t)
	// Each lane sends one after the other: what it sent before the deletion may be answered, or written down, after it.
	after := map[int64]bool{}
	var sent []event
	for _, e := range producer.events(t) {
		if after[e.lane] && e.kind == "A" {
			sent = append(sent, e)
		}
		after[e.lane] = after[e.lane] || e.millis > deleted
	}
	var missing []event
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
		consumed := map[[2]int64]bool{}
		for _, e := range consumer.events(t) {
			consumed[[2]int64{e.lane, e.number}] = true
		}
		missing = nil
		for _, e := range sent {
			if !consumed[[2]int64{e.lane, e.number}] {
				missing = append(missing, e)
			}
		}
		if len(missing) == 0 {
			break
		}
	}
	consumer.end(t)
	t.Logf("%d messages were acknowledged after the deletion", len(sent))
	if len(sent) < 100 || len(missing) > 0 {
		t.Errorf("%d of %d acknowledged messages were not consumed: %+v, deleted at %d", len(missing), len(sent),
			missing[:min(len(missing), 9)], deleted)
	}
}
