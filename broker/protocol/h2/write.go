package h2

import (
	"fmt"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/contrailmq/contrail/broker/base/socket"
)

// Reply has f answer direct calls with Answer, and sends what it did together. It never blocks.
func (c *Conn) Reply(f func()) { c.write(f) }

// Answer answers a direct call; encode appends the message. It is called within Reply, once for each call.
func (c *Conn) Answer(st *Stream, encode func(dst []byte) []byte) {
	if st.over {
		return
	}
	c.sayHeaders(st, nil)
	c.put(st, encode)
	c.close(st, okTrailer)
}

// AnswerAll answers a direct call with messages that BeginMessage and EndMessage have made. It never blocks: what the
// client does not take yet waits in memory. false: the client has given the call up.
func (c *Conn) AnswerAll(st *Stream, messages []byte) (answered bool) {
	c.write(func() {
		if st.over {
			return
		}
		answered, st.cancel = true, nil
		c.sayHeaders(st, nil)
		c.putAll(st, messages)
		c.close(st, okTrailer)
	})
	return answered
}

// Crowded says that so much waits for the client that answers had better be streamed.
func (c *Conn) Crowded() bool { return c.full.Load() }

// sayHeaders begins an answer. c.mu is held.
func (c *Conn) sayHeaders(st *Stream, fields []string) {
	if st.begun || st.over {
		return
	}
	st.begun = true
	at := len(c.out)
	c.out = appendHead(c.out, 0, typeHeaders, flagEndHeaders, st.id)
	c.out = c.table.appendKind(append(c.table.appendStart(c.out), status200))
	for i := 0; i+1 < len(fields); i += 2 {
		c.out = appendField(c.out, fields[i], fields[i+1])
	}
	c.out = endHeaders(c.out, at, st.id)
}

// put appends a message: at once when the windows are large enough. c.mu is held.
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
	st.queue = append(st.queue, data...)
	c.out = c.out[:at]
	c.await(st)
	c.sendWaiting()
}

// putAll appends messages as they are, in frames that are as large as possible. c.mu is held.
func (c *Conn) putAll(st *Stream, messages []byte) {
	for len(st.queue) == 0 && len(messages) > 0 {
		n := c.sendFrame(st, messages)
		if n == 0 {
			break
		}
		messages = messages[n:]
	}
	if len(messages) > 0 {
		st.queue = append(st.queue, messages...)
		c.await(st)
	}
}

// sendFrame appends one frame of a stream's data, and gives how much of them it has: 0 when a window is full.
func (c *Conn) sendFrame(st *Stream, data []byte) int {
	n := min(len(data), c.sendWindow, st.sendWindow, frameBytes)
	if n <= 0 { // a window may be below zero
		return 0
	}
	c.out = append(appendHead(c.out, n, typeData, 0, st.id), data[:n]...)
	c.sendWindow -= n
	st.sendWindow -= n
	return n
}

func (c *Conn) await(st *Stream) {
	if !st.waits {
		st.waits = true
		c.waiting = append(c.waiting, st)
	}
}

// close ends an answer behind its data that still wait. c.mu is held.
func (c *Conn) close(st *Stream, t *trailer) {
	if st.over {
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
	if !st.begun {
		c.out = c.table.appendKind(append(c.out, status200))
	}
	c.out = st.trailer.append(c.out, &c.table)
	c.out = endHeaders(c.out, at, st.id)
	if !st.whole { // the client need not go on
		c.out = appendWord(c.out, typeReset, st.id, uint32(codeNone))
	}
	st.done = true
	c.overLocked(st)
}

// overLocked is the end of a stream, for whatever reason. Its handler, if it still runs, learns it from its context.
func (c *Conn) overLocked(st *Stream) {
	if st.over {
		return
	}
	st.over, st.queue = true, nil
	if st.cancel != nil {
		st.cancel()
	}
	c.open.Add(-1)
	c.closed = append(c.closed, st)
	c.cond.Broadcast()
}

// sendWaiting sends data that waited, as far as the windows allow: a frame of each stream in turn.
func (c *Conn) sendWaiting() {
	for sent := true; sent && !c.tooMuch(); {
		sent = false
		left := c.waiting[:0]
		for _, st := range c.waiting {
			if !st.over {
				n := c.sendFrame(st, st.queue)
				st.queue = st.queue[n:]
				sent = sent || n > 0
			}
			if len(st.queue) > 0 && !st.over {
				left = append(left, st)
				continue
			}
			st.waits, st.queue = false, nil
			c.cond.Broadcast()
			if st.trailer != nil && !st.over {
				c.closeNow(st)
			}
		}
		clear(c.waiting[len(left):])
		c.waiting = left
	}
	c.grew()
}

// refuse answers a call that does not begin.
func (c *Conn) refuse(st *Stream, k codes.Code, format string, args ...any) {
	st.refused = true
	c.write(func() { c.close(st, &trailer{code: k, text: fmt.Sprintf(format, args...)}) })
}

// refuseHTTP answers who does not speak gRPC, in HTTP's words, too.
func (c *Conn) refuseHTTP(st *Stream, status, text string) {
	st.refused = true
	c.write(func() {
		at := len(c.out)
		c.out = c.table.appendStart(appendHead(c.out, 0, typeHeaders, flagEndHeaders|flagEndStream, st.id))
		c.out = c.table.appendKind(appendString(append(c.out, literalStatus), status))
		c.out = (&trailer{code: codes.Internal, text: text}).append(c.out, &c.table)
		setSize(c.out, at)
		if !st.whole {
			c.out = appendWord(c.out, typeReset, st.id, uint32(codeNone))
		}
		c.overLocked(st)
	})
}

// resetStream ends a stream with what is wrong with it. The reader calls it.
func (c *Conn) resetStream(st *Stream, why code) {
	st.refused = true
	c.write(func() { c.resetLocked(st, why) })
}

func (c *Conn) resetLocked(st *Stream, why code) {
	if st.over {
		return
	}
	c.out = appendWord(c.out, typeReset, st.id, uint32(why))
	c.overLocked(st)
}

// write has f append frames, and sends them.
func (c *Conn) write(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	f()
	c.sendLocked()
}

// grew looks whether the peer reads what it asks for. c.mu is held.
func (c *Conn) grew() {
	if c.tooMuch() {
		c.full.Store(true)
	}
}

func (c *Conn) tooMuch() bool { return len(c.out) > outMax }

// sendLocked writes what waits without blocking; what the socket does not take is left to a goroutine that may block.
func (c *Conn) sendLocked() {
	c.grew()
	if len(c.out) > outEnd && !c.ended {
		c.s.complaints.Warn("unread", tellEvery, "connection closed: its answers are not read", "peer", c.RemoteAddr(),
			"limit", outEnd)
		c.endLocked()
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

// writeNow writes without blocking; false: something is left.
func (c *Conn) writeNow() bool {
	_ = c.raw.Write(c.try) // writeRest meets the error, or waits for room
	if len(c.out) > 0 {
		return false
	}
	if cap(c.out) > outKept {
		c.out = nil
		c.cond.Broadcast() // perhaps somebody waits because so much waited
	}
	if len(c.waiting) > 0 { // perhaps because so much waited
		c.sendWaiting()
	}
	return len(c.out) == 0
}

// tryWrite is Conn.try.
func (c *Conn) tryWrite(fd uintptr) bool {
	n := socket.TryWrite(fd, c.out)
	c.out = c.out[:copy(c.out, c.out[n:])]
	return true
}

// writeRest writes until nothing waits.
func (c *Conn) writeRest() {
	for {
		c.mu.Lock()
		if len(c.waiting) > 0 {
			c.sendWaiting()
		}
		b := c.out
		if len(b) == 0 || c.ended {
			c.writing = false
			c.cond.Broadcast()
			c.mu.Unlock()
			return
		}
		c.out, c.kept = c.kept[:0], nil
		c.cond.Broadcast()
		c.mu.Unlock()
		err := c.writePieces(b)
		if err != nil {
			c.end()
		}
		c.mu.Lock()
		if cap(b) <= outKept {
			c.kept = b[:0]
		}
		c.mu.Unlock()
	}
}

// writePieces gives the peer its time for each piece.
func (c *Conn) writePieces(b []byte) error {
	for len(b) > 0 {
		n := min(len(b), outPiece)
		_ = c.nc.SetWriteDeadline(time.Now().Add(writeTimeout))
		_, err := c.nc.Write(b[:n])
		if err != nil {
			return err
		}
		b = b[n:]
		c.heard.Store(true) // who takes so much is there, also while it is not read
	}
	return nil
}

// cork makes answers wait until uncork, so that all that one read brought is answered with one write.
func (c *Conn) cork() {
	c.mu.Lock()
	c.corked = true
	over := c.closed
	c.closed, c.others = c.others[:0], over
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
