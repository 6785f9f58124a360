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

// A Conn is one client connection.
type Conn struct {
	s       *Server
	nc      net.Conn
	raw     syscall.RawConn       // for non-blocking writes; if nil, only the write goroutine writes
	try     func(fd uintptr) bool // tryWrite, bound once so that a write allocates nothing
	direct  Direct                // nil if Options.Direct is not set
	active  atomic.Bool           // whether there was activity since the last idle check
	stalled atomic.Bool           // the client has accepted no output since closeIfStalled set this flag
	open    atomic.Int32          // number of open streams
	marked  atomic.Bool           // see Mark

	// The following fields belong to the read goroutine.
	streams   map[uint32]*Stream
	spare     []*Stream
	last      uint32 // highest stream ID seen
	hpack     *hpack.Decoder
	header    header // header block being decoded
	block     []byte // partial header block, awaiting CONTINUATION frames
	blockOf   frame  // HEADERS frame of block; stream is 0 if there is none
	consumed  int    // bytes read since the last WINDOW_UPDATE
	request   Request
	pinged    time.Time // time of the peer's last PING
	refuseNew bool      // whether new calls are rejected

	mu            sync.Mutex
	cond          sync.Cond // signaled when output drains, or a call or the connection ends
	out           []byte
	spareOut      []byte
	sending       int  // capacity of the buffer that the write goroutine is writing
	queued        int  // sum of Stream.queued
	held          int  // bytes counted in Memory.Output
	writing       bool // whether the write goroutine is running
	corked        bool // the read goroutine is handling frames and will flush afterward
	ended         bool
	ackWaits      bool        // out starts with a PING ack that may be delayed
	listed        bool        // whether the connection is in lateAcks
	full          atomic.Bool // too much output is pending, so reading must pause
	sendWindow    int         // connection-level flow-control window
	initialWindow int         // initial send window of new streams
	table         table
	waiting       []*Stream // streams blocked on flow control, in round-robin order
	closed        []*Stream // ended streams, for the read goroutine to remove
	spareClosed   []*Stream // spare slice that is swapped with closed
	running       int       // number of running handlers
	idle          int       // consecutive idle checks without activity
	draining      draining
	done          time.Time // when the last call of a draining connection ended
}

// draining is a connection's progress through a graceful shutdown.
type draining uint8

const (
	serving    draining = iota
	goAwaySent          // new calls may still be in transit, and are served
	refusing            // new calls are rejected
)

func newConn(s *Server, nc net.Conn) *Conn {
	c := &Conn{s: s, nc: nc, streams: map[uint32]*Stream{}, hpack: hpack.NewDecoder(tableBytes, nil),
		sendWindow: defaultWindow, initialWindow: defaultWindow}
	c.cond.L = &c.mu
	c.hpack.SetEmitFunc(c.header.add)
	c.hpack.SetMaxStringLength(maxHeaderBytes)
	if sc, ok := nc.(syscall.Conn); ok {
		c.raw, _ = sc.SyscallConn()
		c.try = c.tryWrite
	}
	if s.o.Direct != nil {
		c.direct = s.o.Direct(c)
	}
	return c
}

// RemoteAddr returns the peer's address.
func (c *Conn) RemoteAddr() net.Addr { return c.nc.RemoteAddr() }

// Mark makes Server.Marked count the connection.
func (c *Conn) Mark() {
	if !c.marked.Load() {
		c.marked.Store(true)
	}
}

// read reads and handles frames until the connection ends.
func (c *Conn) read() {
	defer c.finish()
	c.sendSettings()
	buf, n, begun := make([]byte, initialReadBytes), 0, false
	input := &c.s.o.Memory.Input
	defer func() { input.Add(-extraReadBytes(len(buf))) }()
	_ = c.nc.SetReadDeadline(time.Now().Add(prefaceTimeout))
	for {
		m, err := c.nc.Read(buf[n:])
		if err != nil {
			return
		}
		if !c.active.Load() {
			c.active.Store(true)
		}
		n += m
		filled, rest := n == len(buf), buf[:n]
		if !begun {
			if k := min(n, len(preface)); string(buf[:k]) != preface[:k] {
				c.fail(connErrorf(codeProtocol, "missing HTTP/2 connection preface"))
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
		size := minReadBytes
		if input.Ample() {
			size = readBytes
		}
		if filled && len(buf) < size || len(buf) > size && len(rest) == 0 {
			input.Add(extraReadBytes(size) - extraReadBytes(len(buf)))
			buf = make([]byte, size)
		}
		n = copy(buf, rest)
	}
}

// sendSettings sends the server's SETTINGS and enlarges the connection window.
func (c *Conn) sendSettings() {
	c.write(func() {
		b := appendHead(c.out, 18, typeSettings, 0, 0)
		b = appendSetting(b, settingStreams, MaxStreams)
		b = appendSetting(b, settingWindow, windowBytes)
		b = appendSetting(b, settingHeaderMax, maxHeaderBytes)
		c.out = appendWord(b, typeWindow, 0, windowBytes-defaultWindow)
	})
}

// fail sends a GOAWAY frame with the error, and then discards input for a short time. Closing with unread
// input would reset the connection, and the peer might never see the GOAWAY (RFC 9113, section 9.1).
func (c *Conn) fail(err error) {
	f := &connError{codeInternal, err.Error()}
	_ = errors.As(err, &f)
	c.s.warnings.Warn("error", warnInterval, "connection closed", "peer", c.RemoteAddr(), "err", f.text)
	c.write(func() { c.out = appendGoAway(c.out, c.last, f.code, f.text) })
	_ = c.nc.SetReadDeadline(time.Now().Add(goAwayTimeout))
	_, _ = io.Copy(io.Discard, c.nc)
}

// goAwayTimeout is how long a peer has to read a GOAWAY and close the connection.
const goAwayTimeout = time.Second

// finish closes the connection and cancels all of its calls once reading has stopped.
func (c *Conn) finish() {
	c.end()
	for _, st := range c.streams {
		c.drop(st)
		c.setInput(st, nil)
		c.count(st, 0)
	}
	for _, st := range c.spare {
		c.count(st, 0)
	}
}

// Ended reports whether the connection is closed.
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
	c.ended, c.out, c.spareOut = true, nil, nil
	c.countOutput()
	c.cond.Broadcast()
	if c.raw != nil {
		_ = c.nc.Close()
		return
	}
	// Closing a TLS connection sends an alert, which can block for 5 s.
	c.s.all.Go(func() { _ = c.nc.Close() })
}

// drop cancels a call.
func (c *Conn) drop(st *Stream) {
	c.mu.Lock()
	c.closeLocked(st)
	c.mu.Unlock()
}

// frames handles the complete frames in b and returns the remaining bytes.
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
		err = c.handle(&f)
		if err != nil {
			c.flush()
			return nil, err
		}
		b = after
		if c.full.Load() && !c.pauseUntil(func() bool { return !c.backlogged() }) {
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

// pauseUntil flushes pending work and blocks the read goroutine until ok returns true. It returns
// false if the connection ends first.
func (c *Conn) pauseUntil(ok func() bool) bool {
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

// handle dispatches one frame.
func (c *Conn) handle(f *frame) error {
	if c.blockOf.stream != 0 && (f.kind != typeContinuation || f.stream != c.blockOf.stream) {
		return connErrorf(codeProtocol, "unexpected frame of type %d in the header block of stream %d", f.kind, c.blockOf.stream)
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
		return connErrorf(codeProtocol, "clients must not send PUSH_PROMISE")
	}
	return nil // GOAWAY, PRIORITY and unknown frame types are ignored
}

// settings handles a SETTINGS frame.
func (c *Conn) settings(f *frame) error {
	if f.stream != 0 {
		return connErrorf(codeProtocol, "unexpected SETTINGS on stream %d", f.stream)
	}
	if len(f.payload)%6 != 0 || f.has(flagAck) && len(f.payload) > 0 {
		return connErrorf(codeFrameSize, "invalid SETTINGS length of %d bytes", len(f.payload))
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
	c.checkBacklog()
	c.sendWaiting()
	return nil
}

func (c *Conn) setLocked(id uint16, value uint32) error {
	switch id {
	case settingTable:
		c.table.limit(value)
	case settingFrame:
		if value < frameBytes || value >= 1<<24 {
			return connErrorf(codeProtocol, "invalid SETTINGS_MAX_FRAME_SIZE %d: must be between %d and %d", value, frameBytes,
				1<<24-1)
		}
	case settingWindow:
		if value > maxWindow {
			return connErrorf(codeFlow, "initial window size of %d bytes exceeds the limit of %d", value, maxWindow)
		}
		// Data that was already sent still counts, so a window can become negative.
		for _, st := range c.streams {
			st.sendWindow += int(value) - c.initialWindow
		}
		c.initialWindow = int(value)
	}
	return nil
}

// window handles a WINDOW_UPDATE frame.
func (c *Conn) window(f *frame) error {
	if len(f.payload) != 4 {
		return connErrorf(codeFrameSize, "invalid WINDOW_UPDATE length of %d bytes", len(f.payload))
	}
	n, errCode := int(binary.BigEndian.Uint32(f.payload)&maxWindow), codeFlow
	if n == 0 {
		errCode = codeProtocol
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.stream == 0 {
		c.sendWindow += n
		if n == 0 || c.sendWindow > maxWindow {
			return connErrorf(errCode, "invalid WINDOW_UPDATE of %d, for a window of %d: the increment must be positive and the window at most %d", n, c.sendWindow, maxWindow)
		}
		c.sendWaiting()
		return nil
	}
	st := c.streams[f.stream]
	if st == nil {
		if f.stream > c.last {
			return connErrorf(codeProtocol, "WINDOW_UPDATE for idle stream %d", f.stream)
		}
		return nil
	}
	st.sendWindow += n
	if n == 0 || st.sendWindow > maxWindow {
		c.resetLocked(st, errCode)
		return nil
	}
	if st.blocked {
		c.sendWaiting()
	}
	return nil
}

// reset handles an RST_STREAM frame by canceling the call.
func (c *Conn) reset(f *frame) error {
	if len(f.payload) != 4 {
		return connErrorf(codeFrameSize, "invalid RST_STREAM length of %d bytes", len(f.payload))
	}
	if f.stream == 0 || f.stream > c.last {
		return connErrorf(codeProtocol, "RST_STREAM for idle stream %d", f.stream)
	}
	if st := c.streams[f.stream]; st != nil {
		c.drop(st)
	}
	return nil
}

// checkIdle frees an idle connection's buffers. It eventually sends a PING, and closes the
// connection if the peer does not respond.
func (c *Conn) checkIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.active.Swap(false) {
		c.idle = 0
		return
	}
	c.idle++
	// Idle buffers add up: there can be 20,000 connections with a megabyte each.
	if len(c.out) == 0 {
		c.out = nil
	}
	c.spareOut = nil
	c.countOutput()
	switch {
	case c.idle >= deadChecks:
		c.endLocked()
	case c.idle == idleChecks:
		c.sendPing()
	}
}

// sendPing sends a PING, which forces the peer to reply with a frame. c.mu must be held.
func (c *Conn) sendPing() {
	c.out = append(appendHead(c.out, pingBytes, typePing, 0, 0), "contrail"...)
	c.sendLocked()
}

const drainPing = "draining"

// drain starts a graceful shutdown with a GOAWAY and a PING. Calls that are in transit are still served.
// Once the PING's ack arrives, the peer has seen the GOAWAY, and further calls can be rejected.
func (c *Conn) drain() {
	c.write(func() {
		if c.draining != serving {
			return
		}
		c.draining = goAwaySent
		c.out = appendGoAway(c.out, maxWindow, codeNone, "this node is shutting down")
		c.out = append(appendHead(c.out, 8, typePing, 0, 0), drainPing...)
	})
}

// endIfDone closes a drained connection that has no calls left, if the client has not closed it
// within goAwayTimeout. The delay matters because closing a socket with unread input resets it,
// which discards responses in transit.
func (c *Conn) endIfDone(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining != refusing || c.open.Load() > 0 || c.running > 0 || len(c.out) > 0 || c.writing {
		return
	}
	if c.done.IsZero() {
		c.done = now
	}
	if now.Sub(c.done) >= goAwayTimeout {
		c.endLocked()
	}
}
