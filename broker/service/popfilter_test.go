package service

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// sendCollidingTags sends messages with the tags US and V4, which have the same Java hash code, and one with the tag
// EU.
func sendCollidingTags(t testing.TB, s *Service, c *core.Client) {
	t.Helper()
	if message.TagHash([]byte("US")) != message.TagHash([]byte("V4")) {
		t.Fatal("the tags have different hashes")
	}
	for _, tag := range []string{"US", "V4", "US", "V4", "V4", "EU"} {
		ok(t, send(t, s, c, headerWith("orders", tag), tag))
	}
}

func ofTag(tag string) func(*pop.Request) { return func(r *pop.Request) { r.Expression = tag } }

// Pops compare the tag itself, not just its hash. This holds for ordered and unordered pops, and for redeliveries.
// Messages that do not match are recorded as filtered.
func TestPopsGetOnlyTheirTags(t *testing.T) {
	for name, order := range map[string]func(*pop.Request){"any order": func(*pop.Request) {},
		"in order": inOrder("")} {
		t.Run(name, func(t *testing.T) {
			recorded := make(chan core.Delivery, 100)
			s := open(t, vfs.NewMem(),
				"log", func(o *core.Options) { o.Delivered = func(d core.Delivery) { recorded <- d } })
			defer s.Close()
			c := core.NewClient(addr, "grpc")
			sendCollidingTags(t, s, c)
			for range 2 { // the second pop is a redelivery: from the retry topic, or in place if ordered
				popExpect(t, s, popRequest(c, 32, ofTag("US"), order, invisible(50), longPoll(20_000)), "US", "US")
			}
			if d := <-recorded; d.Messages != 2 || d.Filtered != 4 || !slices.Equal(d.Skipped, []int64{1, 3, 4, 5}) {
				t.Errorf("recorded delivery: %+v", d)
			}
		})
	}
}

// If the subscription changes, in-flight messages that no longer match count as consumed and do not block the queue.
func TestOrderedPopSkipsUnsubscribedMessages(t *testing.T) {
	synctest.Test(t, testOrderedPopSkipsUnsubscribedMessages)
}

func testOrderedPopSkipsUnsubscribedMessages(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "grpc")
	sendCollidingTags(t, s, c)
	popExpect(t, s, popRequest(c, 2, inOrder(""), invisible(50)), "US", "V4")
	ackAll(t, s, c, popExpect(t, s, popRequest(c, 32, inOrder(""), ofTag("US"), longPoll(20_000)), "US"))
	got := popExpect(t, s, popRequest(c, 32, inOrder(""), ofTag("US"), longPoll(20_000)), "US")
	if at := got[0].v.QueueOffset(); at != 2 {
		t.Errorf("the next pop got offset %d, want 2", at)
	}
}

// A pull with Exact, used for clients that do not filter tags themselves, compares the tag. Other pulls compare only
// its hash.
func TestPullWithExactTags(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "grpc")
	sendCollidingTags(t, s, c)
	for exact, want := range map[bool][]string{true: {"US", "US"}, false: {"US", "V4", "US", "V4", "V4"}} {
		r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Subscription: "US", Exact: exact})
		var got []string
		for _, v := range parseAll(r.Body) {
			got = append(got, string(v.Body()))
		}
		if !slices.Equal(got, want) || r.Messages != len(want) || r.NextBegin != 6 {
			t.Errorf("exact %t: %v, next %d", exact, got, r.NextBegin)
		}
	}
}
