package rpc

import (
	"io"
	"time"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// This file charges a connection's memory to Options.Memory, and enforces the limits.

// Approximate fixed costs, in bytes.
const (
	connBytes = 32 << 10 // two goroutines, the first read buffer, the socket and the Handler's state
	tlsBytes  = 48 << 10
	callBytes = 1 << 10 // a request awaiting its response
)

const (
	minRetainedOut = 1 << 10 // output buffers up to this size are always kept
	codeBusy       = 2       // SYSTEM_BUSY
)

func (c *Conn) holdFixed(n int) {
	c.fixed += n
	c.s.opts.Memory.Connections.Add(n)
}

// reserve sets the connection's charge to Memory.Input to n bytes.
func (c *Conn) reserve(n int) {
	c.s.opts.Memory.Input.Add(n - c.reserved)
	c.reserved = n
}

// nextBufferSize returns the buffer size for the next read. size is the size of the current buffer, which holds the
// first rest bytes of a frame of need bytes. filled reports whether the last read filled the buffer. fits is false if
// there is no memory for the frame.
func (c *Conn) nextBufferSize(size, rest, need int, filled bool) (next int, fits bool) {
	input, usual := &c.s.opts.Memory.Input, initialReadBytes
	if input.Ample() {
		usual = readBytes
	}
	switch {
	case rest == size && !input.Admit():
		return initialReadBytes, false
	case rest == size: // grow only as bytes arrive
		return max(min(2*size, need), usual), true
	case rest == 0 && size > usual, filled && size < usual:
		return usual, true
	}
	return size, true
}

// rejectFrame rejects the request that starts with b, because there is no memory for the rest of it. It returns false
// if b does not contain a complete, valid header; the caller must then close the connection.
func (c *Conn) rejectFrame(f *wire.Frame, b []byte) bool {
	limit := c.s.opts.Memory.Input.Limit()
	if f.Decode(b[4:]) != nil {
		c.s.stats.OverBudget.Add(1)
		c.s.warn("connection closed: incomplete frames of all connections exceed the memory limit", "peer", c.Addr,
			"limit", limit)
		return false
	}
	if f.Type == wire.Binary {
		f.Code = wire.Widen(f.Code)
	}
	if call := c.Call(f); !f.Response() {
		call.Fail(codeBusy, "[TOO MANY REQUESTS ARRIVE] incomplete requests have reached the limit of %d bytes; try again", limit)
	}
	return true
}

// skip discards n bytes of input. It returns false if the connection has ended.
func (c *Conn) skip(n int) bool {
	skipped, err := io.CopyN(io.Discard, c.stream, int64(n))
	c.s.stats.BytesIn.Add(skipped)
	switch {
	case err == nil:
		return true
	case c.s.draining.Load():
		c.stopReading()
	default:
		c.readEnded(err, true)
	}
	return false
}

// Pipelining reports whether the connection has requests in flight.
func (c *Conn) Pipelining() bool { return c.inFlight.Load() > 0 }

// Throttle stops reading from a pipelining client for up to memory.MaxWait if account a is tight but not full. Only
// Handler.Frame may call it.
func (c *Conn) Throttle(a *memory.Account) {
	if a.ShouldWait() && c.Pipelining() {
		c.uncork()
		a.Wait()
		c.cork()
	}
}

// countOutput updates the connection's charge to Memory.Output. mu must be held.
func (c *Conn) countOutput() {
	n := cap(c.out) + cap(c.spare) + cap(c.sending)
	if c.ended {
		n = 0
	}
	if n != c.held {
		c.s.opts.Memory.Output.Add(n - c.held)
		c.held = n
	}
}

// reusable returns the output buffer b truncated to length 0, or nil if it should not be kept.
func (c *Conn) reusable(b []byte) []byte {
	if cap(b) > minRetainedOut && (cap(b) > maxRetainedOut || !c.s.opts.Memory.Output.Ample()) {
		return nil
	}
	return b[:0]
}

// endUnread closes the connection of a client that does not read its responses.
func (c *Conn) endUnread() {
	c.s.stats.OverBudget.Add(1)
	c.s.warn("connection closed: the client is not reading its responses", "peer", c.Addr,
		"limit", min(OutboundClose, c.s.opts.Memory.Output.Limit()))
	c.End()
}

// closeStalled closes the connections whose clients have accepted none of their pending output since the previous call.
// It does so only while Memory.Output is full, because other consumers then get no messages until those connections are
// gone.
func (s *Server) closeStalled(time.Time) {
	if !s.opts.Memory.Output.Full() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.mu.Lock()
		stalled := c.writing && !c.ended && c.stalled.Swap(true)
		c.mu.Unlock()
		if stalled {
			c.endUnread()
		}
	}
}
