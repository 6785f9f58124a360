package review

import (
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// deleteUnread records twice that retention deleted a range, because the trail may repeat an event.
func (h *history) deleteUnread(at, from, to, messages int64) {
	e := trail.Event{AtMicros: at, Kind: trail.DeletedUnread, Topic: "orders", Group: "billing",
		Detail: catalog.Values(trail.DetailCode, trail.UnreadDeleted, trail.DetailBroker, "broker-a", "queue", 0,
			"firstOffset", from, "lastOffset", to-1, "messages", messages)}
	h.events = append(h.events, e, e)
}

// abandoned returns a history in which the group acknowledges the first of four messages, and then stops.
func abandoned(storedAt int64) *history {
	h := &history{}
	for i := range int64(4) {
		h.store(storedAt+i*second, "paid")
	}
	h.deliver(storedAt+1000, "billing", "c", 0, 1).Protocol = "grpc"
	h.settle(storedAt+2000, "billing", acknowledged, 0, 1)
	return h
}

func TestDeletedMessagesAreNotLate(t *testing.T) {
	h := abandoned(epoch)
	h.deleteUnread(epoch+minute, 1, 3, 2)
	r, all := run(t, h, fiveMinutes())
	wantNotes(t, r)
	wantMessages(t, all, "deleted billing ID1", "deleted billing ID2", "late billing ID3")
	if len(r.Impact) != 1 || r.Impact[0].Deleted != 2 || r.Impact[0].Late != 1 || all["deleted billing ID1"].AtMicros != epoch+minute {
		t.Errorf("%+v: %+v", r.Impact, all)
	}
}

func TestADeletionLeavesOutAcknowledgedMessages(t *testing.T) {
	h := abandoned(epoch)
	h.deliver(epoch+3*second, "billing", "c", 1, 3).Protocol = "grpc"
	h.settle(epoch+4*second, "billing", acknowledged, 2, 3)
	h.deleteUnread(epoch+minute, 1, 4, 2)
	r, all := run(t, h, fiveMinutes())
	wantNotes(t, r)
	wantMessages(t, all, "deleted billing ID1", "deleted billing ID3")
}

func TestOldMessagesCountWhenTheyAreDeleted(t *testing.T) {
	h := abandoned(epoch - 600*minute)
	h.deleteUnread(epoch+minute, 1, 4, 3)
	q := fiveMinutes()
	q.Examples = 2
	r, all := run(t, h, q)
	wantMessages(t, all, "deleted billing ID1", "deleted billing ID2")
	if len(r.Impact) != 1 || r.Impact[0].Deleted != 3 {
		t.Errorf("%+v", r.Impact)
	}
}

func TestADeletionAfterTheRangeEndsAWait(t *testing.T) {
	h := abandoned(epoch)
	deletedAt := epoch + 5*minute + 10*second
	h.deleteUnread(deletedAt, 1, 4, 3)
	_, all := run(t, h, fiveMinutes())
	if m := all["late billing ID1"]; len(all) != 3 || m.Pending || m.AtMicros+m.WaitedMicros != deletedAt {
		t.Errorf("%+v", all)
	}
}
