package node

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// A client that repeats its mistake makes one row a second; none of its refusals, and no key, is left out.
func TestRefusalsAreFolded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex // a timer's goroutine reports the folded events
		var events []*journal.Event
		r := newRefusals(func(e *journal.Event) {
			mu.Lock()
			defer mu.Unlock()
			events = append(events, e)
		})
		reported := func() []*journal.Event {
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(events)
		}
		x := remoting.Rejection{Request: 10, Client: "shop-1", Topic: "orders", Keys: "order-1", Text: "too long"}
		r.refused(x)
		x.Keys = "order-2"
		r.refused(x)
		x.Keys = "order-3"
		r.refused(x)
		other := x
		other.Topic = "carts"
		r.refused(other)
		if told := reported(); len(told) != 2 || told[0].Detail["keys"] != "order-1" || told[1].Topic != "carts" {
			t.Fatalf("at once: %+v", told)
		}
		time.Sleep(refusalsFold + time.Millisecond)
		if told := reported(); len(told) != 3 || told[2].Count != 2 || told[2].Detail["keys"] != "order-2 order-3" {
			t.Fatalf("after a second: %+v", told)
		}
		time.Sleep(2 * refusalsFold)
		if told := reported(); len(told) != 3 || len(r.rows) != 0 {
			t.Fatalf("later: %d told, %d rows kept", len(told), len(r.rows))
		}
	})
}
