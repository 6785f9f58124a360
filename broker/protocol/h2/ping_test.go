package h2

import (
	"testing"
	"time"

	"golang.org/x/net/http2"
	testgrpc "google.golang.org/grpc/interop/grpc_testing"
)

// patient is a client of a server whose acks of frequent PINGs wait for so long.
func patient(t *testing.T, patience time.Duration) (*served, *raw) {
	s := serve(t)
	s.mu.Lock() // the server takes it before it reads a connection
	s.late.patience = patience
	s.mu.Unlock()
	r := s.raw(t)
	r.pinged() // the first one is answered at once
	c := s.conn()
	c.mu.Lock()
	c.pinged = time.Now().Add(time.Hour) // the next one counts as frequent, however slow the machine is
	c.mu.Unlock()
	return s, r
}

// holdsAck says that the ack of a PING waits.
func (c *Conn) holdsAck() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.corked && c.ackWaits && len(c.out) > 0
}

func isAck(f http2.Frame) bool {
	p, ok := f.(*http2.PingFrame)
	return ok && p.IsAck()
}

func TestTheAckOfAFrequentPingLeavesWithTheNextAnswer(t *testing.T) {
	s, r := patient(t, time.Hour)
	r.must(r.WritePing(false, [8]byte{2}))
	eventually(t, "the ack waits", s.conn().holdsAck)
	r.begin(1, "UnaryCall")
	r.must(r.WriteData(1, true, prefixed(t, &testgrpc.SimpleRequest{ResponseSize: 10})))
	r.next("the ack", isAck)
	if r.got[1] != nil {
		t.Error("the answer came before the ack")
	}
	r.ended(1).ok(t, 10)
}

func TestAnAckThatWaitsLeavesWithoutAnAnswerToo(t *testing.T) {
	s, r := patient(t, 20*time.Millisecond)
	for range 3 { // the timer is set again
		c := s.conn()
		c.mu.Lock()
		c.pinged = time.Now().Add(time.Hour) // however slow this machine is, the next one follows closely
		c.mu.Unlock()
		r.pinged()
	}
}

func TestOnlyOneAckWaits(t *testing.T) {
	s, r := patient(t, time.Hour)
	r.must(r.WritePing(false, [8]byte{2}))
	eventually(t, "the ack waits", s.conn().holdsAck)
	r.pinged()
}
