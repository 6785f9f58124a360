package service

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func forGroup(group, topic string) func(*pop.Request) {
	return func(r *pop.Request) { r.Group, r.Topic = group, topic }
}

// Underscores in names must not make two groups share a retry topic. Each group gets only its own retries.
func TestRetryTopicsDoNotCollide(t *testing.T) {
	synctest.Test(t, testRetryTopicsDoNotCollide)
}

func testRetryTopicsDoNotCollide(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, headerWith("Order_Topic", "a"), "of Order_Topic"))
	ok(t, send(t, s, c, headerWith("Topic", "b"), "of Topic"))
	for range 4 { // the first round reads the topic itself
		popExpect(t, s, popRequest(c, 32, forGroup("G", "Order_Topic"), invisible(50), longPoll(20_000)), "of Order_Topic")
		popExpect(t, s, popRequest(c, 32, forGroup("G_Order", "Topic"), invisible(50), longPoll(20_000)), "of Topic")
	}
}

// legacyRetry describes a retry for storeLegacyRetries. first is the original message.
type legacyRetry struct {
	group string // group that popped the message; empty for a pull consumer's send-back
	first message.View
}

// storeLegacyRetries stores pop retries as the first release did: in %RETRY%group_topic, marked with the group that
// popped them.
func storeLegacyRetries(t *testing.T, s *Service, c *core.Client, topic string, copies ...legacyRetry) {
	t.Helper()
	own := topic[len(RetryPrefix):] // a retry topic only accepts sends if its group exists
	if _, err := s.Admin.EnsureGroup(context.Background(), own); err != nil {
		t.Fatal(err)
	}
	if err := s.Admin.createFor(&SendHeader{Topic: []byte(topic)}); err != nil {
		t.Fatal(err)
	}
	for _, copied := range copies {
		h := header(topic, "a", 0)
		h.Inner = true
		if copied.group != "" {
			h.Properties = message.AppendProperty(h.Properties, pop.PropOriginGroup, copied.group)
		}
		body := "own"
		if v := copied.first; v != nil {
			h.Properties = message.AppendProperty(h.Properties, message.PropOriginMsgID, letterID(v))
			body = "again " + string(v.Topic())
		}
		ok(t, send(t, s, c, h, body))
	}
}

// Retries stored under the legacy retry topic name are delivered only to the group that they belong to. If they expire
// again, they are redelivered from the new retry topic.
func TestLegacyRetriesAreDelivered(t *testing.T) {
	synctest.Test(t, testLegacyRetriesAreDelivered)
}

func testLegacyRetriesAreDelivered(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, headerWith("Order_Topic", "a"), "new"))
	ok(t, send(t, s, c, headerWith("Topic", "a"), "new"))
	first, other := awaitMessage(t, s, c, "Order_Topic", 0), awaitMessage(t, s, c, "Topic", 0)
	theirs, wrong := []legacyRetry{{"G", first}, {"G_Order", other}, {}}, []legacyRetry{{"G", other}, {"G_Order", first}}
	storeLegacyRetries(t, s, c, "%RETRY%G_Order_Topic", append(theirs, wrong...)...)
	for group, topic := range map[string]string{"G": "Order_Topic", "G_Order": "Topic"} {
		want := map[string][]string{"G": {"again Order_Topic", "new"}, "G_Order": {"again Topic", "new"}}[group]
		for try := range 2 {
			got := popSome(t, s, popRequest(c, 32, forGroup(group, topic), invisible(50), longPoll(20_000)))
			for len(got) < len(want) {
				got = append(got, popSome(t, s, popRequest(c, 32, forGroup(group, topic), invisible(50), longPoll(20_000)))...)
			}
			bodies := bodiesOf(got)
			slices.Sort(bodies)
			if !slices.Equal(bodies, want) {
				t.Fatalf("try %d: %s got %v", try, group, bodies)
			}
		}
	}
	r := pullOnce(s, &PullRequest{Client: c, Group: "G_Order_Topic", Topic: "%RETRY%G_Order_Topic"})
	if got := parseAll(r.Body); len(got) != 1 || string(got[0].Body()) != "own" || r.NextBegin != 5 {
		t.Errorf("the pull group that owns the retry topic got %d messages, next offset %d; want 1 and 5",
			len(got), r.NextBegin)
	}
}

// A retry can be acknowledged with a handle issued before an upgrade, and with the original topic's name instead of
// the retry topic's.
func TestLegacyRetryHandlesAreValid(t *testing.T) {
	synctest.Test(t, testLegacyRetryHandlesAreValid)
}

func testLegacyRetryHandlesAreValid(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, headerWith("orders", "a"), "new"))
	storeLegacyRetries(t, s, c, "%RETRY%g_orders", legacyRetry{"g", awaitMessage(t, s, c, "orders", 0)})
	got := popSome(t, s, popRequest(c, 32))
	ackAll(t, s, c, slices.DeleteFunc(slices.Clone(got), func(g received) bool { return g.body() != "new" }))
	old := got[slices.IndexFunc(got, func(g received) bool { return g.body() != "new" })]
	a := old.ack(c)
	a.Topic = "%RETRY%g_orders"
	if err := ackOne(s, a); err != nil || committedAt(s, a.Topic, 0) != 1 {
		t.Errorf("ack with a legacy handle: %v, offset %d", err, committedAt(s, a.Topic, 0))
	}
	ok(t, send(t, s, c, headerWith("orders", "a"), "again"))
	popSome(t, s, popRequest(c, 32, invisible(50)))
	a = popSome(t, s, popRequest(c, 32, longPoll(20_000)))[0].ack(c)
	a.Topic = "orders"
	if err := ackOne(s, a); err != nil || committedAt(s, "%RETRY%g+orders", 0) != 1 {
		t.Errorf("ack with the original topic: %v, offset %d", err, committedAt(s, "%RETRY%g+orders", 0))
	}
}

// Deleting a group or topic deletes its pop retry topics, so that a new one with the same name does not inherit the
// retries.
func TestRetriesAreDeletedWithGroupOrTopic(t *testing.T) {
	synctest.Test(t, testRetriesAreDeletedWithGroupOrTopic)
}

func testRetriesAreDeletedWithGroupOrTopic(t *testing.T) {
	ctx := context.Background()
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	exists := func(topic string) bool { _, ok := s.Admin.Topic(topic); return ok }
	for _, topic := range []string{"a", "b"} {
		ok(t, send(t, s, c, headerWith(topic, "a"), "x"))
		popSome(t, s, popRequest(c, 1, forGroup("g", topic), invisible(50)))
		popSome(t, s, popRequest(c, 1, forGroup("g", topic), longPoll(20_000)))
	}
	if err := s.Admin.DeleteTopic(ctx, "a"); err != nil || exists("%RETRY%g+a") || !exists("%RETRY%g+b") {
		t.Errorf("after deleting topic a: %v", err)
	}
	if err := s.Admin.DeleteGroup(ctx, "g"); err != nil || exists("%RETRY%g+b") {
		t.Errorf("after deleting group g: %v", err)
	}
}
