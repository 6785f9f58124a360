package h2

import (
	"testing"
	"time"

	"golang.org/x/net/http2"
	testgrpc "google.golang.org/grpc/interop/grpc_testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// dialWithAckDelay returns a server that delays the acks of frequent PINGs by the given time, and a
// client for it.
func dialWithAckDelay(t *testing.T, timeout time.Duration) (*served, *raw) {
	s := serve(t)
	s.mu.Lock() // orders this write before the server's reads
	s.late.delay = timeout
	s.mu.Unlock()
	r := s.raw(t)
	r.pinged() // the first PING is acknowledged immediately
	c := s.conn()
	c.mu.Lock()
	c.pinged = time.Now().Add(time.Hour) // the next one counts as frequent, however slow the machine is
	c.mu.Unlock()
	return s, r
}

// holdsAck reports whether a PING ack is being delayed.
func (c *Conn) holdsAck() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.corked && c.ackWaits && len(c.out) > 0
}

func isAck(f http2.Frame) bool {
	p, ok := f.(*http2.PingFrame)
	return ok && p.IsAck()
}

func TestPingAckSharesWrite(t *testing.T) {
	s, r := dialWithAckDelay(t, time.Hour)
	r.must(r.WritePing(false, [8]byte{2}))
	testenv.Eventually(t, "the ack waits", s.conn().holdsAck)
	r.begin(1, "UnaryCall")
	r.must(r.WriteData(1, true, prefixed(t, &testgrpc.SimpleRequest{ResponseSize: 10})))
	r.next("the ack", isAck)
	if r.got[1] != nil {
		t.Error("the response came before the ack")
	}
	r.ended(1).ok(t, 10)
}

func TestDelayedPingAckTimer(t *testing.T) {
	s, r := dialWithAckDelay(t, 20*time.Millisecond)
	for range 3 { // the timer must be restarted each time
		c := s.conn()
		c.mu.Lock()
		c.pinged = time.Now().Add(time.Hour) // the next PING counts as frequent, however slow the machine is
		c.mu.Unlock()
		r.pinged()
	}
}

func TestOnlyOneAckWaits(t *testing.T) {
	s, r := dialWithAckDelay(t, time.Hour)
	r.must(r.WritePing(false, [8]byte{2}))
	testenv.Eventually(t, "the ack waits", s.conn().holdsAck)
	r.pinged()
}
