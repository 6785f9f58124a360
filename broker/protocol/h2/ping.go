package h2

import (
	"sync"
	"time"
)

// grpc-go clients send a PING for almost every response they receive, to estimate the bandwidth of
// the link. The ack of such a PING is sent with the next response, which saves a write. A PING that
// does not closely follow another, such as a keep-alive or any PING on a high-latency link, is
// acknowledged immediately.

// ackDelay is the longest delay of a PING ack. An ack is only delayed if its PING arrived within
// ackDelay of the previous one.
const ackDelay = 10 * time.Millisecond

const pingBytes = 8 // payload length

func (c *Conn) ping(f *frame) error {
	if f.stream != 0 {
		return connErrorf(codeProtocol, "unexpected PING on stream %d", f.stream)
	}
	if len(f.payload) != pingBytes {
		return connErrorf(codeFrameSize, "invalid PING length of %d bytes", len(f.payload))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !f.has(flagAck) {
		now := time.Now()
		c.ackWaits = len(c.out) == 0 && now.Sub(c.pinged) < c.s.late.delay
		c.pinged = now
		c.out = append(appendHead(c.out, pingBytes, typePing, flagAck, 0), f.payload...)
		c.checkBacklog()
		return nil
	}
	if c.draining == goAwaySent && string(f.payload) == drainPing {
		c.draining, c.refuseNew = refusing, true
		c.out = appendGoAway(c.out, c.last, codeNone, "")
	}
	return nil
}

// holdAck reports whether the only pending output is a PING ack that may be delayed. If so, it
// schedules the ack to be sent later. c.mu must be held.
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

// lateAcks lists the connections that may have a delayed PING ack. They share one timer.
type lateAcks struct {
	delay time.Duration

	mu    sync.Mutex
	conns []*Conn
}

func (l *lateAcks) add(c *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, c)
	if len(l.conns) == 1 {
		time.AfterFunc(l.delay, l.send)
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
