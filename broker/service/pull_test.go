package service

import (
	"context"
	"testing"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A pull returns at most the configured number of messages (32 by default), or fewer if the request asks for fewer.
func TestPullsAreLimited(t *testing.T) {
	for set, want := range map[int]int{0: 32, 100: 100} {
		s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.PullMessages = set })
		defer s.Close()
		c := core.NewClient(addr, "remoting")
		sendOrders(t, s, c, 120)
		for asked, want := range map[int32]int{160: want, 0: want, 5: 5} {
			r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", MaxMessages: asked})
			if r.Messages != want || r.NextBegin != int64(want) {
				t.Errorf("set to %d, asked for %d: %d messages, next %d", set, asked, r.Messages, r.NextBegin)
			}
		}
	}
}

// A delay level below 1 means no delay.
func TestNegativeDelayLevelsAreNoDelay(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, headerWith("orders", "a", message.PropDelay, "-1"), "now"))
	if v := awaitMessage(t, s, c, "orders", 0); string(v.Body()) != "now" || prop(v, message.PropDelay) != "-1" {
		t.Errorf("%q", v.Properties())
	}
}

// Only the space character separates keys, so a key may contain other whitespace.
func TestKeysMayContainOtherWhitespace(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, headerWith("orders", "a", message.PropKeys, "tab\tkey wide\u3000blank"), "x"))
	for key, there := range map[string]bool{"tab\tkey": true, "wide\u3000blank": true, "tab": false, "wide": false} {
		if _, _, _, err := s.Query(context.Background(),
			QueryRequest{Topic: "orders", Key: key}); (err == nil) != there {
			t.Errorf("%q: %v", key, err)
		}
	}
}
