package transport

import (
	"net"
	"sync"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/socket"
)

// nowMax is the longest frame that its sender writes itself. For a longer one it is worth to wake the writer: the
// sender has more to do.
const nowMax = 64 << 10

// pen is held by who writes to the connection: the writer, or a sender whose message is the only one that waits.
type pen struct {
	sync.Mutex
	over bool // the connection ended
	raw  syscall.RawConn
	try  func(fd uintptr) bool // writes out, once, and counts what the kernel took
	took int
	rest []byte // what it did not take of a frame: the writer goes on with it
}

// sendNow writes a message that waits alone without waking the writer; false: the writer has something to do.
func (p *peer) sendNow(w *writer) bool {
	if !w.pen.TryLock() {
		return false
	}
	defer w.pen.Unlock()
	return w.now()
}

// now writes one message without waiting for room. pen is held.
func (w *writer) now() bool {
	if w.pen.over || len(w.pen.rest) > 0 {
		return false
	}
	items := w.p.first(w.items[:0])
	if len(items) == 0 { // the writer was quicker
		return true
	}
	if err := w.add(&items[0]); err == nil { // else it cannot be told at all: it is as if it were lost
		w.b.endBuffer()
		w.out, w.pen.took = w.b.bufs, 0
		_ = w.pen.raw.Write(w.pen.try) // the writer meets the error, too
		for _, b := range behind(w.b.bufs, w.pen.took) {
			w.pen.rest = append(w.pen.rest, b...)
		}
	}
	w.b.reset()
	w.p.written(&w.p.raft, items)
	clear(items)
	w.items = items
	return len(w.pen.rest) == 0
}

// behind is what is left of bufs when their first n bytes were written. It changes bufs.
func behind(bufs net.Buffers, n int) net.Buffers {
	for len(bufs) > 0 && n >= len(bufs[0]) {
		n -= len(bufs[0])
		bufs = bufs[1:]
	}
	if n > 0 {
		bufs[0] = bufs[0][n:]
	}
	return bufs
}

// share lets senders write to a connection, unless what is written must be encrypted.
func (w *writer) share() {
	tc, ok := w.conn.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tc.SyscallConn()
	if err != nil {
		return
	}
	w.pen.raw = raw
	w.pen.try = func(fd uintptr) bool {
		w.pen.took = socket.TryWrite(fd, w.out...)
		return true
	}
	w.p.mu.Lock()
	w.p.writer = w
	w.p.mu.Unlock()
}

// unshare waits for who writes.
func (w *writer) unshare() {
	w.p.mu.Lock()
	w.p.writer = nil
	w.p.mu.Unlock()
	w.pen.Lock()
	w.pen.over = true
	w.pen.Unlock()
}

// goOn writes the rest of a frame that a sender began. pen is held.
func (w *writer) goOn() error {
	if len(w.pen.rest) == 0 {
		return nil
	}
	if err := w.extend(); err != nil {
		return err
	}
	_, err := w.conn.Write(w.pen.rest)
	w.pen.rest = w.pen.rest[:0]
	return err
}
