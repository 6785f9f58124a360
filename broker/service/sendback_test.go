package service

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Sending a message back twice creates one retry, and the group no longer gets the message from its original queue.
func TestSendBackIsIdempotent(t *testing.T) {
	synctest.Test(t, testSendBackIsIdempotent)
}

func testSendBackIsIdempotent(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
		t.Fatal(err)
	}
	sendOrders(t, s, c, 5)
	var got []message.View
	for i := range int64(5) {
		got = append(got, awaitMessage(t, s, c, "orders", i))
	}
	for _, i := range []int{1, 3, 1, 3} {
		ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: got[i].Position(), MaxReconsumeTimes: -1}))
	}
	awaitMessage(t, s, c, "%RETRY%g", 0)
	awaitMessage(t, s, c, "%RETRY%g", 1)
	if end, _ := s.Offsets.Max("%RETRY%g", 0); end != 2 {
		t.Errorf("%d copies", end)
	}
	for _, kind := range []string{core.ExpressionTag, core.ExpressionSQL} {
		expression := map[string]string{core.ExpressionTag: "*", core.ExpressionSQL: "n IS NOT NULL"}[kind]
		var seen []string
		for at := int64(0); at < 5; {
			r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: at, ExpressionType: kind,
				Subscription: expression})
			seen = append(seen, messages(t, r)...)
			at = r.NextBegin
		}
		if !slices.Equal(seen, []string{"m0", "m2", "m4"}) {
			t.Errorf("pulled again with %s: %v", kind, seen)
		}
	}
	if r := pullOnce(s, &PullRequest{Client: c, Group: "other", Topic: "orders"}); r.Messages != 5 {
		t.Errorf("another group got %d", r.Messages)
	}
}
