package groups

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Repeated rejections of one client produce one event per second, which includes their count and their keys.
func TestRejectionsAreAggregated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex // a timer's goroutine reports the aggregated events
		var events []*journal.Event
		r := NewRejections(func(e *journal.Event) {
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
		r.Add(x)
		x.Keys = "order-2"
		r.Add(x)
		x.Keys = "order-3"
		r.Add(x)
		other := x
		other.Topic = "carts"
		r.Add(other)
		if got := reported(); len(got) != 2 || got[0].Detail["keys"] != "order-1" || got[1].Topic != "carts" {
			t.Fatalf("immediately: got %+v, want one event per topic", got)
		}
		time.Sleep(rejectionInterval + time.Millisecond)
		if got := reported(); len(got) != 3 || got[2].Count != 2 || got[2].Detail["keys"] != "order-2 order-3" {
			t.Fatalf("after a second: got %+v, want a third event for two rejections", got)
		}
		time.Sleep(2 * rejectionInterval)
		if got := reported(); len(got) != 3 || len(r.rows) != 0 {
			t.Fatalf("later: got %d events and %d tracked sources, want 3 and 0", len(got), len(r.rows))
		}
	})
}
