package h2

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/http2/hpack"
)

// Conn is one client's connection.
type Conn struct {
	s      *Server
	nc     net.Conn
	raw    syscall.RawConn       // nil: only the writer writes
	try    func(fd uintptr) bool // tryWrite, bound once so that a write allocates nothing
	direct Direct                // nil: there is none
	heard  atomic.Bool           // since the last idle check
	open   atomic.Int32          // streams

	// the reader's
	streams   map[uint32]*Stream
	spare     []*Stream
	last      uint32 // the highest stream
	hpack     *hpack.Decoder
	header    header // of the block that is being read
	block     []byte // of headers that go on in the next frame
	blockOf   frame  // its first frame; stream 0: there is none
	consumed  int    // bytes read since the last WINDOW_UPDATE
	request   Request
	pinged    time.Time // by the peer, last
	refuseNew bool      // new calls

	mu            sync.Mutex
	cond          sync.Cond // less waits, a call ended, or the connection did
	out           []byte
	kept          []byte
	writing       bool // by a goroutine of its own
	corked        bool // the reader is at work, and will write what was answered
	ended         bool
	ackWaits      bool        // out begins with a PING's ack that may wait for an answer
	listed        bool        // in lateAcks
	full          atomic.Bool // so much waits that the connection is not read
	sendWindow    int         // of the connection
	initialWindow int         // that each stream begins with
	table         table
	waiting       []*Stream // whose data wait for a flow-control window, in the order of their turns
	closed        []*Stream // that have ended, for the reader to remove
	others        []*Stream // likewise, the slice that is not in use
	running       int       // handlers
	idle          int       // checks in a row that found nothing read
	draining      draining
	done          time.Time // when a drained connection had no calls left
}

// draining is a connection's state of a graceful shutdown.
type draining uint8

const (
	serving    draining = iota
	goAwaySent          // calls that were on their way are still answered
	refusing            // new calls are refused
)

func newConn(s *Server, nc net.Conn) *Conn {
	c := &Conn{s: s, nc: nc, streams: map[uint32]*Stream{}, hpack: hpack.NewDecoder(tableBytes, nil),
		sendWindow: windowAtOnce, initialWindow: windowAtOnce}
	c.cond.L = &c.mu
	c.hpack.SetEmitFunc(c.header.add)
	c.hpack.SetMaxStringLength(headersMax)
	if sc, ok := nc.(syscall.Conn); ok {
		c.raw, _ = sc.SyscallConn()
		c.try = c.tryWrite
	}
	if s.o.Direct != nil {
		c.direct = s.o.Direct(c)
	}
	return c
}

// RemoteAddr is the peer's address.
func (c *Conn) RemoteAddr() net.Addr { return c.nc.RemoteAddr() }

// read takes frames until the connection ends.
func (c *Conn) read() {
	defer c.finish()
	c.greet()
	buf, n, begun := make([]byte, readFirst), 0, false
	_ = c.nc.SetReadDeadline(time.Now().Add(prefaceTimeout))
	for {
		m, err := c.nc.Read(buf[n:])
		if err != nil {
			return
		}
		if !c.heard.Load() {
			c.heard.Store(true)
		}
		n += m
		filled, rest := n == len(buf), buf[:n]
		if !begun {
			if k := min(n, len(preface)); string(buf[:k]) != preface[:k] {
				c.fail(connErrorf(codeProtocol, "the connection does not begin with HTTP/2's preface"))
				return
			}
			if n < len(preface) {
				continue
			}
			begun, rest = true, rest[len(preface):]
			_ = c.nc.SetReadDeadline(time.Time{})
		}
		rest, err = c.frames(rest)
		if err != nil {
			c.fail(err)
			return
		}
		if filled && len(buf) < readBytes {
			bigger := make([]byte, readBytes)
			n = copy(bigger, rest)
			buf = bigger
			continue
		}
		n = copy(buf, rest)
	}
}

// greet sends our SETTINGS.
func (c *Conn) greet() {
	c.write(func() {
		b := appendHead(c.out, 18, typeSettings, 0, 0)
		b = appendSetting(b, settingStreams, StreamsMax)
		b = appendSetting(b, settingWindow, windowBytes)
		b = appendSetting(b, settingHeaderMax, headersMax)
		c.out = appendWord(b, typeWindow, 0, windowBytes-windowAtOnce)
	})
}

// fail tells the peer why the connection ends. What it still sends is read: closing before would reset the connection,
// and the peer might never see the reason (RFC 9113, 9.1).
func (c *Conn) fail(err error) {
	f := &connError{codeInternal, err.Error()}
	_ = errors.As(err, &f)
	c.s.complaints.Warn("error", tellEvery, "connection closed", "peer", c.RemoteAddr(), "err", f.text)
	c.write(func() { c.out = appendGoAway(c.out, c.last, f.code, f.text) })
	_ = c.nc.SetReadDeadline(time.Now().Add(goAwayPatience))
	_, _ = io.Copy(io.Discard, c.nc)
}

const goAwayPatience = time.Second // for a peer to read that its connection ends, and to close it

// finish ends all calls of a connection that is not read any more.
func (c *Conn) finish() {
	c.end()
	for _, st := range c.streams {
		c.drop(st)
		c.s.buffered.Add(-int64(len(st.in)))
	}
}

// Ended says that the connection is closed.
func (c *Conn) Ended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended
}

// end closes the connection.
func (c *Conn) end() {
	c.mu.Lock()
	c.endLocked()
	c.mu.Unlock()
}

func (c *Conn) endLocked() {
	if c.ended {
		return
	}
	c.ended = true
	c.cond.Broadcast()
	if c.raw != nil {
		_ = c.nc.Close()
		return
	}
	c.s.all.Go(func() { _ = c.nc.Close() }) // TLS says good-bye first, for which it may wait for 5 s
}

// drop cancels a call.
func (c *Conn) drop(st *Stream) {
	c.mu.Lock()
	c.overLocked(st)
	c.mu.Unlock()
}

// frames handles the whole frames of b, and gives what is left.
func (c *Conn) frames(b []byte) (rest []byte, err error) {
	c.cork()
	defer c.uncork()
	var f frame
	for {
		after, ok, err := split(b, &f)
		if !ok || err != nil {
			c.flush()
			return b, err
		}
		err = c.take(&f)
		if err != nil {
			c.flush()
			return nil, err
		}
		b = after
		if c.full.Load() && !c.room(func() bool { return !c.tooMuch() }) {
			return nil, nil
		}
	}
}

func (c *Conn) flush() {
	if c.direct != nil {
		c.direct.Flush()
	}
	if c.consumed >= windowBytes/2 {
		c.mu.Lock()
		c.out = appendWord(c.out, typeWindow, 0, uint32(c.consumed))
		c.mu.Unlock()
		c.consumed = 0
	}
}

// room flushes, and waits until ok; false: the connection has ended.
func (c *Conn) room(ok func() bool) bool {
	c.flush()
	c.uncork()
	defer c.cork()
	c.mu.Lock()
	defer c.mu.Unlock()
	for !ok() && !c.ended {
		c.cond.Wait()
	}
	c.full.Store(false)
	return !c.ended
}

// take handles a frame.
func (c *Conn) take(f *frame) error {
	if c.blockOf.stream != 0 && (f.kind != typeContinuation || f.stream != c.blockOf.stream) {
		return connErrorf(codeProtocol, "a frame of type %d amid the headers of stream %d", f.kind, c.blockOf.stream)
	}
	switch f.kind {
	case typeData:
		return c.data(f)
	case typeHeaders:
		return c.headers(f)
	case typeContinuation:
		return c.continued(f)
	case typeReset:
		return c.reset(f)
	case typeSettings:
		return c.settings(f)
	case typePing:
		return c.ping(f)
	case typeWindow:
		return c.window(f)
	case typePush:
		return connErrorf(codeProtocol, "a client cannot push")
	}
	return nil // GOAWAY: the peer leaves; PRIORITY, and types that later versions have
}

// settings are the peer's.
func (c *Conn) settings(f *frame) error {
	if f.stream != 0 {
		return connErrorf(codeProtocol, "SETTINGS on stream %d", f.stream)
	}
	if len(f.payload)%6 != 0 || f.has(flagAck) && len(f.payload) > 0 {
		return connErrorf(codeFrameSize, "SETTINGS of %d bytes", len(f.payload))
	}
	if f.has(flagAck) {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for b := f.payload; len(b) > 0; b = b[6:] {
		err := c.setLocked(binary.BigEndian.Uint16(b), binary.BigEndian.Uint32(b[2:]))
		if err != nil {
			return err
		}
	}
	c.out = appendHead(c.out, 0, typeSettings, flagAck, 0)
	c.grew()
	c.sendWaiting()
	return nil
}

func (c *Conn) setLocked(id uint16, value uint32) error {
	switch id {
	case settingTable:
		c.table.limit(value)
	case settingFrame:
		if value < frameBytes || value >= 1<<24 {
			return connErrorf(codeProtocol, "frames of %d bytes: from %d to %d are possible", value, frameBytes,
				1<<24-1)
		}
	case settingWindow:
		if value > windowMax {
			return connErrorf(codeFlow, "a window of %d bytes, the limit is %d", value, windowMax)
		}
		for _, st := range c.streams { // data that was sent counts: a window may fall below zero
			st.sendWindow += int(value) - c.initialWindow
		}
		c.initialWindow = int(value)
	}
	return nil
}

// window is the peer's WINDOW_UPDATE.
func (c *Conn) window(f *frame) error {
	if len(f.payload) != 4 {
		return connErrorf(codeFrameSize, "a WINDOW_UPDATE of %d bytes", len(f.payload))
	}
	n, why := int(binary.BigEndian.Uint32(f.payload)&windowMax), codeFlow
	if n == 0 {
		why = codeProtocol
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.stream == 0 {
		c.sendWindow += n
		if n == 0 || c.sendWindow > windowMax {
			return connErrorf(why, "a WINDOW_UPDATE by %d makes %d, up to %d are possible", n, c.sendWindow, windowMax)
		}
		c.sendWaiting()
		return nil
	}
	st := c.streams[f.stream]
	if st == nil {
		if f.stream > c.last {
			return connErrorf(codeProtocol, "a WINDOW_UPDATE of stream %d, which nobody opened", f.stream)
		}
		return nil
	}
	st.sendWindow += n
	if n == 0 || st.sendWindow > windowMax {
		c.resetLocked(st, why)
		return nil
	}
	if st.waits {
		c.sendWaiting()
	}
	return nil
}

// reset ends a call that the client cancelled.
func (c *Conn) reset(f *frame) error {
	if len(f.payload) != 4 {
		return connErrorf(codeFrameSize, "an RST_STREAM of %d bytes", len(f.payload))
	}
	if f.stream == 0 || f.stream > c.last {
		return connErrorf(codeProtocol, "an RST_STREAM of stream %d, which nobody opened", f.stream)
	}
	if st := c.streams[f.stream]; st != nil {
		c.drop(st)
	}
	return nil
}

// checkIdle asks a silent peer whether it is there, and closes the connection of one that does not answer.
func (c *Conn) checkIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.heard.Swap(false) {
		c.idle = 0
		return
	}
	c.idle++
	if len(c.out) == 0 { // a port may have 20,000 connections, with a megabyte each
		c.out = nil
	}
	c.kept = nil
	switch {
	case c.idle >= deadChecks:
		c.endLocked()
	case c.idle == idleChecks:
		c.out = append(appendHead(c.out, 8, typePing, 0, 0), "contrail"...)
		c.sendLocked()
	}
}

const drainPing = "draining"

// drain tells the peer to connect to another node. Calls that are on their way are answered: when the answer to the
// PING is there, the peer has read that it should send no more.
func (c *Conn) drain() {
	c.write(func() {
		c.draining = goAwaySent
		c.out = appendGoAway(c.out, windowMax, codeNone, "this node stops")
		c.out = append(appendHead(c.out, 8, typePing, 0, 0), drainPing...)
	})
}

// endIfDone ends a connection that was drained and has no calls left, if the client does not do it. It is given time:
// when something that it sent is not read yet, closing takes away answers that are on their way.
func (c *Conn) endIfDone(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining != refusing || c.open.Load() > 0 || c.running > 0 || len(c.out) > 0 || c.writing {
		return
	}
	if c.done.IsZero() {
		c.done = now
	}
	if now.Sub(c.done) >= goAwayPatience {
		c.endLocked()
	}
}
