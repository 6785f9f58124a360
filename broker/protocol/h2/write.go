package h2

import (
	"fmt"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/contrailmq/contrail/broker/base/socket"
)

// Reply calls f, which may call Respond for several direct calls, and sends all of the responses in one write. It
// never blocks. f runs with the connection's lock held, and is not called if the connection has ended.
func (c *Conn) Reply(f func()) { c.write(f) }

// Respond completes a direct call with the message that encode appends. It must be called from
// within Reply, once per call.
func (c *Conn) Respond(st *Stream, encode func(dst []byte) []byte) {
	if st.closed {
		return
	}
	c.writeHeaders(st, nil)
	c.put(st, encode)
	c.close(st, okTrailer)
}

// RespondAll completes a direct call with messages that were framed with BeginMessage and
// EndMessage. It never blocks, and buffers whatever the client cannot accept yet. It returns false
// if the call has been canceled.
func (c *Conn) RespondAll(st *Stream, messages []byte) (answered bool) {
	c.write(func() {
		if st.closed {
			return
		}
		answered, st.cancel = true, nil
		c.writeHeaders(st, nil)
		c.putAll(st, messages)
		c.close(st, okTrailer)
	})
	return answered
}

// Congested reports whether so much output is pending that further responses should use Stream,
// which can block.
func (c *Conn) Congested() bool { return c.full.Load() }

// writeHeaders appends the response headers, unless they were already sent. c.mu must be held.
func (c *Conn) writeHeaders(st *Stream, fields []string) {
	if st.headersSent || st.closed {
		return
	}
	st.headersSent = true
	at := len(c.out)
	c.out = appendHead(c.out, 0, typeHeaders, flagEndHeaders, st.id)
	c.out = c.table.appendContentType(append(c.table.appendStart(c.out), status200))
	for i := 0; i+1 < len(fields); i += 2 {
		c.out = appendField(c.out, fields[i], fields[i+1])
	}
	c.out = endHeaders(c.out, at, st.id)
}

// put appends a message to the output. It queues the message on the stream instead if earlier data is queued there, or
// if the message exceeds one frame or a flow-control window. c.mu must be held.
func (c *Conn) put(st *Stream, encode func(dst []byte) []byte) {
	at := len(c.out)
	c.out = BeginMessage(appendHead(c.out, 0, typeData, 0, st.id))
	c.out = encode(c.out)
	data := c.out[at+headBytes:]
	EndMessage(data, 0)
	if len(st.queue) == 0 && len(data) <= min(c.sendWindow, st.sendWindow, frameBytes) {
		c.sendWindow -= len(data)
		st.sendWindow -= len(data)
		setSize(c.out, at)
		return
	}
	c.enqueue(st, data)
	c.out = c.out[:at]
	c.sendWaiting()
}

// putAll appends framed messages to the output in frames that are as large as possible, and queues
// what flow control does not allow. c.mu must be held.
func (c *Conn) putAll(st *Stream, messages []byte) {
	for len(st.queue) == 0 && len(messages) > 0 {
		n := c.sendFrame(st, messages)
		if n == 0 {
			break
		}
		messages = messages[n:]
	}
	if len(messages) > 0 {
		c.enqueue(st, messages)
	}
}

// sendFrame appends one DATA frame with a prefix of data, and returns the length of that prefix. It
// returns 0 if a flow-control window is exhausted.
func (c *Conn) sendFrame(st *Stream, data []byte) int {
	n := min(len(data), c.sendWindow, st.sendWindow, frameBytes)
	if n <= 0 { // a window can be negative
		return 0
	}
	c.out = append(appendHead(c.out, n, typeData, 0, st.id), data[:n]...)
	c.sendWindow -= n
	st.sendWindow -= n
	return n
}

// enqueue keeps data until flow control allows it to be sent. c.mu must be held.
func (c *Conn) enqueue(st *Stream, data []byte) {
	st.queue = append(st.queue, data...)
	grown := max(cap(st.queue)-st.queued, 0)
	st.queued, c.queued = st.queued+grown, c.queued+grown
	if !st.blocked {
		st.blocked = true
		c.waiting = append(c.waiting, st)
	}
}

func (c *Conn) dropQueue(st *Stream) {
	c.queued -= st.queued
	st.queue, st.queued = nil, 0
}

// close ends a response with trailer t, after any queued data. c.mu must be held.
func (c *Conn) close(st *Stream, t *trailer) {
	if st.closed {
		return
	}
	st.trailer = t
	if len(st.queue) == 0 {
		c.closeNow(st)
	}
}

func (c *Conn) closeNow(st *Stream) {
	at := len(c.out)
	c.out = c.table.appendStart(appendHead(c.out, 0, typeHeaders, flagEndHeaders|flagEndStream, st.id))
	if !st.headersSent {
		c.out = c.table.appendContentType(append(c.out, status200))
	}
	c.out = st.trailer.append(c.out, &c.table)
	c.out = endHeaders(c.out, at, st.id)
	if !st.halfClosed { // tell the client to stop sending
		c.out = appendWord(c.out, typeReset, st.id, uint32(codeNone))
	}
	st.done = true
	c.closeLocked(st)
}

// closeLocked marks a stream as closed, for any reason, and cancels its handler's context.
func (c *Conn) closeLocked(st *Stream) {
	if st.closed {
		return
	}
	st.closed = true
	c.dropQueue(st)
	if st.cancel != nil {
		st.cancel()
	}
	c.open.Add(-1)
	c.closed = append(c.closed, st)
	c.cond.Broadcast()
}

// sendWaiting sends queued data as far as flow control allows, one frame per stream in turn.
func (c *Conn) sendWaiting() {
	for sent := true; sent && !c.backlogged(); {
		sent = false
		left := c.waiting[:0]
		for _, st := range c.waiting {
			if !st.closed {
				n := c.sendFrame(st, st.queue)
				st.queue = st.queue[n:]
				if n > 0 {
					sent = true
					c.stalled.Store(false)
				}
			}
			if len(st.queue) > 0 && !st.closed {
				left = append(left, st)
				continue
			}
			st.blocked = false
			c.dropQueue(st)
			c.cond.Broadcast()
			if st.trailer != nil && !st.closed {
				c.closeNow(st)
			}
		}
		clear(c.waiting[len(left):])
		c.waiting = left
	}
	c.checkBacklog()
}

// reject fails a call whose handler has not started.
func (c *Conn) reject(st *Stream, k codes.Code, format string, args ...any) {
	st.rejected = true
	c.write(func() { c.close(st, &trailer{code: k, text: fmt.Sprintf(format, args...)}) })
}

// rejectHTTP rejects a request that is not gRPC, with both an HTTP status and a gRPC status.
func (c *Conn) rejectHTTP(st *Stream, status, text string) {
	st.rejected = true
	c.write(func() {
		at := len(c.out)
		c.out = c.table.appendStart(appendHead(c.out, 0, typeHeaders, flagEndHeaders|flagEndStream, st.id))
		c.out = c.table.appendContentType(appendString(append(c.out, literalStatus), status))
		c.out = (&trailer{code: codes.Internal, text: text}).append(c.out, &c.table)
		setSize(c.out, at)
		if !st.halfClosed {
			c.out = appendWord(c.out, typeReset, st.id, uint32(codeNone))
		}
		c.closeLocked(st)
	})
}

// resetStream ends a stream with an RST_STREAM frame. Only the read goroutine may call it.
func (c *Conn) resetStream(st *Stream, errCode code) {
	st.rejected = true
	c.write(func() { c.resetLocked(st, errCode) })
}

func (c *Conn) resetLocked(st *Stream, errCode code) {
	if st.closed {
		return
	}
	c.out = appendWord(c.out, typeReset, st.id, uint32(errCode))
	c.closeLocked(st)
}

// write calls f with c.mu held to append frames, and then sends them. It does nothing if the connection has ended.
func (c *Conn) write(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	f()
	c.sendLocked()
}

// checkBacklog makes the read goroutine pause if too much output is pending. c.mu must be held.
func (c *Conn) checkBacklog() {
	if c.backlogged() {
		c.full.Store(true)
	}
}

func (c *Conn) backlogged() bool {
	return len(c.out) > outPauseBytes || len(c.out) > outShareBytes && c.s.o.Memory.Output.Tight()
}

// sendLocked writes the pending output without blocking, and starts the write goroutine for
// whatever the socket does not accept.
func (c *Conn) sendLocked() {
	c.checkBacklog()
	c.countOutput()
	if len(c.out) > outCloseBytes || (c.writing || c.queued > 0) && len(c.out)+c.queued > outShareBytes &&
		c.s.o.Memory.Output.Overdrawn() {
		c.endUnread()
	}
	if len(c.out) == 0 || c.corked || c.writing || c.ended {
		return
	}
	c.ackWaits = false
	if c.raw != nil && c.writeNow() {
		return
	}
	c.writing = true
	c.s.work(c.writeRest)
}

// writeNow writes without blocking, and reports whether all output was written.
func (c *Conn) writeNow() bool {
	large := len(c.out) > outShareBytes
	_ = c.raw.Write(c.try) // on failure, writeRest sees the same error or waits
	if len(c.out) > 0 {
		return false
	}
	c.out = c.reusable(c.out)
	if large {
		c.cond.Broadcast() // wake goroutines that are waiting for the backlog to clear
	}
	if len(c.waiting) > 0 { // these streams may have been held back by the backlog
		c.sendWaiting()
	}
	c.countOutput()
	return len(c.out) == 0
}

// tryWrite makes one non-blocking write. It is stored in Conn.try.
func (c *Conn) tryWrite(fd uintptr) bool {
	n := socket.TryWrite(fd, c.out)
	c.out = c.out[:copy(c.out, c.out[n:])]
	return true
}

// writeRest is the write goroutine. It runs until all output is written.
func (c *Conn) writeRest() {
	for {
		c.mu.Lock()
		if len(c.waiting) > 0 {
			c.sendWaiting()
		}
		b := c.out
		if len(b) == 0 || c.ended {
			c.writing, c.out = false, c.reusable(b)
			c.countOutput()
			c.cond.Broadcast()
			c.mu.Unlock()
			return
		}
		c.out, c.spareOut, c.sending = c.spareOut[:0], nil, cap(b)
		c.countOutput()
		c.cond.Broadcast()
		c.mu.Unlock()
		err := c.writeChunks(b)
		if err != nil {
			c.end()
		}
		c.mu.Lock()
		c.spareOut, c.sending = c.reusable(b), 0
		c.mu.Unlock()
	}
}

// writeChunks writes b in chunks, each with its own deadline.
func (c *Conn) writeChunks(b []byte) error {
	for len(b) > 0 {
		n := min(len(b), writeChunk)
		_ = c.nc.SetWriteDeadline(time.Now().Add(writeTimeout))
		_, err := c.nc.Write(b[:n])
		if err != nil {
			return err
		}
		b = b[n:]
		// A peer that accepts data is alive, even while reading from it is paused.
		c.active.Store(true)
		c.stalled.Store(false)
	}
	return nil
}

// cork holds back output until uncork, so that the responses to one read are sent in one write. It
// also removes streams that have ended.
func (c *Conn) cork() {
	c.mu.Lock()
	c.corked = true
	over := c.closed
	c.closed, c.spareClosed = c.spareClosed[:0], over
	c.mu.Unlock()
	c.forget(over)
}

func (c *Conn) uncork() {
	c.mu.Lock()
	c.corked = false
	if !c.holdAck() {
		c.sendLocked()
	}
	c.mu.Unlock()
}
