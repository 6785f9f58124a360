package remoting

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

// endIdle closes a link only if it has no request queued or being written.
func TestOnlyIdleLinksEnd(t *testing.T) {
	oneway := &relayedCall{call: rpc.Call{Oneway: true}, frame: make([]byte, 64)}
	l := newLink(&relay{memory: memory.NewLimits(1 << 30)}, "")
	if !l.enqueue(oneway) {
		t.Fatal("the request was not queued")
	}
	l.endIdle()
	if l.ended {
		t.Error("the link ended with a request in its queue")
	}
	l.queue = nil // simulate that the request is being written
	l.endIdle()
	if l.ended {
		t.Error("the link ended while a request was being written")
	}
	l.bytes = 0
	l.endIdle()
	if !l.ended {
		t.Error("the idle link did not end")
	}
}
