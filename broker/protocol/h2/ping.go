package h2

import (
	"sync"
	"time"
)

// A client of grpc-go estimates its link with a PING for nearly each answer that it gets. The ack of such a PING leaves
// with the next answer, which saves a write. A PING that follows no other closely, like a keep-alive or any over a long
// distance, is answered at once.

// ackPatience is how closely a PING must follow the one before for its ack to wait, and the longest wait.
const ackPatience = 10 * time.Millisecond

const pingBytes = 8 // of the payload

func (c *Conn) ping(f *frame) error {
	if f.stream != 0 {
		return connErrorf(codeProtocol, "a PING on stream %d", f.stream)
	}
	if len(f.payload) != pingBytes {
		return connErrorf(codeFrameSize, "a PING of %d bytes", len(f.payload))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !f.has(flagAck) {
		now := time.Now()
		c.ackWaits = len(c.out) == 0 && now.Sub(c.pinged) < c.s.late.patience
		c.pinged = now
		c.out = append(appendHead(c.out, pingBytes, typePing, flagAck, 0), f.payload...)
		c.grew()
		return nil
	}
	if c.draining == goAwaySent && string(f.payload) == drainPing {
		c.draining, c.refuseNew = refusing, true
		c.out = appendGoAway(c.out, c.last, codeNone, "")
	}
	return nil
}

// holdAck says that nothing is to be sent but a PING's ack that may wait, and has it sent in time. c.mu is held.
func (c *Conn) holdAck() bool {
	if !c.ackWaits || len(c.out) != headBytes+pingBytes {
		return false
	}
	if !c.listed {
		c.listed = true
		c.s.late.add(c)
	}
	return true
}

// lateAcks are the connections in which the ack of a PING may still wait. One timer serves them all.
type lateAcks struct {
	patience time.Duration

	mu    sync.Mutex
	conns []*Conn
}

func (l *lateAcks) add(c *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, c)
	if len(l.conns) == 1 {
		time.AfterFunc(l.patience, l.send)
	}
}

func (l *lateAcks) send() {
	l.mu.Lock()
	conns := l.conns
	l.conns = nil
	l.mu.Unlock()
	for _, c := range conns {
		c.write(func() { c.listed, c.ackWaits = false, false })
	}
}
