package messages

import (
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// The broker groups of a topic expire similar offsets at almost the same time.
func TestEachCopyKeepsItsDeletion(t *testing.T) {
	var l trail.Lifecycle
	for i, broker := range []string{"broker-a", "broker-b", "broker-c"} {
		detail := map[string]string{trail.DetailCode: trail.UnreadDeleted, trail.DetailBroker: broker,
			"queue": "0", "firstOffset": "5", "lastOffset": "9"}
		l.Events = append(l.Events, trail.Event{AtMicros: int64(100 + i), Kind: trail.DeletedUnread, Topic: "clicks", Group: "idle", Detail: detail})
		if i > 0 {
			l.Messages = append(l.Messages, trail.Message{Broker: broker, Topic: "clicks", QueueOffset: 7})
		}
	}
	l.Events = notableEvents(&l)
	if len(l.Events) != 2 || l.UnreadMicros(&l.Messages[0], "idle") != 101 || l.UnreadMicros(&l.Messages[1], "idle") != 102 {
		t.Errorf("got %+v, want the deletions in broker-b and broker-c", l.Events)
	}
}
