package shard

import (
	"log/slog"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// The format of the event's duration matters, because trail.StallOf parses it.
func TestStallEventHasItsDuration(t *testing.T) {
	var got journal.Event
	s := &Shard{}
	s.opts = Options{Log: slog.New(slog.DiscardHandler), Event: func(e journal.Event) { got = e }}
	s.reportStall(607 * time.Millisecond)
	if got.Kind != "held-up" || got.Detail["code"] != journal.BrokerStalled || got.Detail["duration"] != "607ms" {
		t.Errorf("got %+v", got)
	}
}
