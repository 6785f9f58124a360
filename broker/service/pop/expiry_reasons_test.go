package pop

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
)

// The reason for a lease's expiry defaults to a timeout. It is unknown if a previous leader may have received a
// visibility change for the lease.
func TestExpiryReasons(t *testing.T) {
	var e expiryReasons
	k := delivery.Key{Group: "g", Topic: "orders"}
	is := func(what string, offset, pop int64, want string) {
		t.Helper()
		if got, _ := e.lookup(k, offset, pop); got != want {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}
	is("before anything was popped here", 1, time.Now().UnixMilli(), "")
	e.begin(7)
	now := time.Now().UnixMilli()
	is("popped before this replica became the leader", 1, now-1000, "")
	is("no visibility change", 1, now, message.DeadTimeout)

	e.startChange(k, 1, message.DeadFailed)
	is("a change is being recorded", 1, now, "")
	e.finishChange(k, 1, message.DeadFailed, now+5)
	is("the consumer failed", 1, now+5, message.DeadFailed)
	is("another lease of the message", 1, now+9, message.DeadTimeout)
	e.startChange(k, 1, message.DeadFailed) // a duplicate with the old handle
	e.finishChange(k, 1, message.DeadFailed, 0)
	is("a rejected change has no effect", 1, now+5, message.DeadFailed)
	e.begin(7)
	is("the same term", 1, now+5, message.DeadFailed)

	e.startChange(k, 2, message.DeadTimeout)
	e.finishChange(k, 2, message.DeadTimeout, now+5)
	e.startChange(k, 3, "")
	e.finishChange(k, 3, "", now+5)
	is("a consumer that wanted more time", 2, now+5, message.DeadTimeout)
	is("a change with an ambiguous purpose", 3, now+5, "")

	e.forget(k, []int64{1, 3})
	if len(e.notes) != 0 {
		t.Errorf("%d notes are left", len(e.notes))
	}
	for i := range int64(maxExpiryNotes + 1) {
		e.startChange(k, i, message.DeadFailed)
	}
	if len(e.notes) != 1 {
		t.Errorf("%d notes, the limit is %d", len(e.notes), maxExpiryNotes)
	}
	is("evicted at the size limit", 0, now-1, "")
	e.begin(8)
	is("another term", maxExpiryNotes, now-1, "")
}
