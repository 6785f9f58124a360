package h2

import (
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/contrailmq/contrail/broker/base/memory"
)

// This file charges the memory of connections and calls to Options.Memory, and enforces the limits.

// Approximate fixed costs, in bytes.
const (
	connBytes    = 48 << 10 // the read goroutine, a buffer of minReadBytes, the socket and the header tables
	tlsBytes     = 48 << 10
	streamBytes  = 1 << 10
	handlerBytes = 16 << 10 // a goroutine and its context
)

const (
	minReadBytes   = 2 * (frameBytes + headBytes) // read buffer size of a busy connection when memory is not ample
	minRetainedOut = 1 << 10                      // output buffers up to this size are always kept
	smallMessage   = 4 << 10                      // messages up to this size are always buffered
	ownStreams     = 2                            // long-lived streams that are admitted together with their connection
	maxInflating   = 2                            // concurrent decompressions
)

// handlerMemory returns the memory of a handler whose request has the given size. The handler holds the request in its
// encoded and decoded forms, and may forward it.
func handlerMemory(size int) int { return handlerBytes + 3*size }

// extraReadBytes returns the part of a read buffer that connBytes does not cover.
func extraReadBytes(size int) int { return max(size-minReadBytes, 0) }

func (c *Conn) fixedBytes() int {
	if c.raw == nil {
		return connBytes + tlsBytes
	}
	return connBytes
}

// accountOf returns the account for a method's handlers. Long-lived calls use separate accounts, so that they cannot
// crowd out short ones.
func (s *Server) accountOf(m *method) *memory.Account {
	switch {
	case m.stream == nil:
		return &s.o.Memory.Calls
	case m.stream.ClientStreams:
		return &s.o.Memory.Connections
	}
	return &s.o.Memory.Polls
}

// exhausted returns the trailer for a call that is rejected because account a is full.
func exhausted(a *memory.Account) *trailer {
	return &trailer{code: codes.ResourceExhausted,
		text: fmt.Sprintf("the node has reached its limit of %d bytes for %s; try again", a.Limit(), a.Name)}
}

// admit reports whether account a has room for a call whose handler has not started. If not, it rejects the call.
func (c *Conn) admit(st *Stream, a *memory.Account) bool {
	if a.Admit() {
		return true
	}
	t := exhausted(a)
	c.reject(st, t.code, "%s", t.text)
	return false
}

// count sets the stream's charge to Memory.Calls to n bytes. Only the read goroutine may call it.
func (c *Conn) count(st *Stream, n int) {
	if n != st.counted {
		c.s.o.Memory.Calls.Add(n - st.counted)
		st.counted = n
	}
}

// Hold charges n more bytes to a direct call. Only Direct.Call may call it.
func (c *Conn) Hold(st *Stream, n int) { c.count(st, st.counted+n) }

// Throttle stops reading for up to memory.MaxWait if account a is tight but not full, and the client has more than
// ownStreams open streams. It calls Direct.Flush before pausing. Only Direct.Call may call it.
func (c *Conn) Throttle(a *memory.Account) {
	if a.ShouldWait() && c.open.Load() > ownStreams {
		c.flush()
		c.uncork()
		a.Wait()
		c.cork()
	}
}

// setInput replaces a stream's incomplete message.
func (c *Conn) setInput(st *Stream, b []byte) {
	if n := cap(b) - cap(st.in); n != 0 {
		c.s.o.Memory.Input.Add(n)
	}
	st.in = b
}

// buffer appends p to a stream's incomplete message. It returns false if there is no memory for it.
func (c *Conn) buffer(st *Stream, p []byte) bool {
	if need := len(st.in) + len(p); need > cap(st.in) {
		if need > smallMessage && !c.s.o.Memory.Input.Admit() {
			return false
		}
		n, _ := sizeOf(st.in)
		c.setInput(st, append(make([]byte, 0, max(need, min(2*cap(st.in), prefixBytes+n))), st.in...))
	}
	st.in = append(st.in, p...)
	return true
}

// inflate decompresses a message. It charges the result to Memory.Calls, and adds the same amount to *counted.
func (s *Server) inflate(b []byte, compressor string, counted *int) ([]byte, error) {
	s.inflating <- struct{}{}
	defer func() { <-s.inflating }()
	calls := &s.o.Memory.Calls
	if !calls.Admit() {
		t := exhausted(calls)
		return nil, status.Error(t.code, t.text)
	}
	b, err := decompress(b, compressor)
	calls.Add(2 * len(b))
	*counted += 2 * len(b)
	return b, err
}

// countOutput updates the connection's charge to Memory.Output. c.mu must be held.
func (c *Conn) countOutput() {
	n := cap(c.out) + cap(c.spareOut) + c.sending + c.queued
	if c.ended {
		n = 0
	}
	if n != c.held {
		c.s.o.Memory.Output.Add(n - c.held)
		c.held = n
	}
}

// reusable returns the output buffer b truncated to length 0, or nil if it should not be kept.
func (c *Conn) reusable(b []byte) []byte {
	if cap(b) > minRetainedOut && (cap(b) > maxRetainedOut || !c.s.o.Memory.Output.Ample()) {
		return nil
	}
	return b[:0]
}

// endUnread closes the connection of a client that does not read its responses. c.mu must be held.
func (c *Conn) endUnread() {
	if !c.ended {
		c.s.warnings.Warn("unread", warnInterval, "connection closed: the client is not reading its responses",
			"peer", c.RemoteAddr(), "limit", min(outCloseBytes, c.s.o.Memory.Output.Limit()))
		c.endLocked()
	}
}

// closeIfStalled closes the connection if the client has accepted none of its pending output since the previous call.
func (c *Conn) closeIfStalled() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stalled.Swap(c.writing || c.queued > 0) && (c.writing || c.queued > 0) {
		c.endUnread()
	}
}

// wakeToForget pings the client to wake the read goroutine, which removes ended streams only after a read.
func (c *Conn) wakeToForget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.closed) > ownStreams && !c.ended {
		c.sendPing()
	}
}
