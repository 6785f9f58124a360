package service

import (
	"testing"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Batches are reused. If a batch stores nothing, Later runs its function immediately instead of waiting for the log
// entry of the batch's previous use.
func TestLaterRunsImmediatelyForRejectedBatch(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	for range 50 {
		ok(t, send(t, s, c, header("orders", "a", 0), "stored"))
		p, called := s.Batch(c), false
		p.Add(header("orders", "a", 77), []byte("to no queue"), Token{})
		p.Submit(func(p *Batch) { p.Later(func() { called = true }) })
		if !called || p.Results[0].Code != core.CodeInvalidParameter {
			t.Fatalf("called: %t; %+v", called, p.Results[0])
		}
		p.Release()
	}
}
