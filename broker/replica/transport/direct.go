package transport

import (
	"net"
	"sync"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/socket"
)

// maxDirect is the largest frame that a sender writes directly. A larger one is worth waking the
// writer for, so that the sender can continue.
const maxDirect = 64 << 10

// writeLock serializes writes to a connection by the writer goroutine and by senders that write directly.
type writeLock struct {
	sync.Mutex
	closed bool // the connection has ended
	raw    syscall.RawConn
	try    func(fd uintptr) bool // attempts one nonblocking write of writer.out and sets took
	took   int
	rest   []byte // unwritten tail of a frame or of its TLS records, for the writer goroutine to finish
}

// sendDirect tries to write the only queued message without waking the writer. It returns false if
// the writer must be woken.
func (p *peer) sendDirect(w *writer) bool {
	if !w.lock.TryLock() {
		return false
	}
	defer w.lock.Unlock()
	return w.writeDirect()
}

// writeDirect writes the oldest queued raft message without blocking. It returns false if the writer goroutine must be
// woken, because the message was not written or was written only in part. The caller holds w.lock.
func (w *writer) writeDirect() bool {
	if w.lock.closed || len(w.lock.rest) > 0 {
		return false
	}
	items := w.p.first(w.items[:0])
	if len(items) == 0 { // the writer has already taken it
		return true
	}
	err := w.add(&items[0])
	if err == nil {
		w.b.endBuffer()
		w.out, err = w.tls.seal(w.b.bufs)
	}
	if err == nil { // otherwise the message is treated as lost
		w.lock.took = 0
		_ = w.lock.raw.Write(w.lock.try) // the writer will get the same error
		for _, b := range unwritten(w.out, w.lock.took) {
			w.lock.rest = append(w.lock.rest, b...)
		}
	}
	w.b.reset()
	w.p.written(&w.p.raft, items)
	clear(items)
	w.items = items
	return len(w.lock.rest) == 0
}

// unwritten returns the rest of bufs after the first n bytes. It modifies bufs.
func unwritten(bufs net.Buffers, n int) net.Buffers {
	for len(bufs) > 0 && n >= len(bufs[0]) {
		n -= len(bufs[0])
		bufs = bufs[1:]
	}
	if n > 0 {
		bufs[0] = bufs[0][n:]
	}
	return bufs
}

// share enables direct writes.
func (w *writer) share() {
	tc, ok := w.conn.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tc.SyscallConn()
	if err != nil {
		return
	}
	w.lock.raw = raw
	w.lock.try = func(fd uintptr) bool {
		w.lock.took = socket.TryWrite(fd, w.out...)
		return true
	}
	w.p.mu.Lock()
	w.p.writer = w
	w.p.mu.Unlock()
}

// unshare disables direct writes, and waits for one in progress.
func (w *writer) unshare() {
	w.p.mu.Lock()
	w.p.writer = nil
	w.p.mu.Unlock()
	w.lock.Lock()
	w.lock.closed = true
	w.lock.Unlock()
}

// finishDirect writes the rest of a partially written direct frame. The caller holds w.lock.
func (w *writer) finishDirect() error {
	if len(w.lock.rest) == 0 {
		return nil
	}
	if err := w.extend(); err != nil {
		return err
	}
	_, err := w.conn.Write(w.lock.rest)
	w.lock.rest = w.lock.rest[:0]
	return err
}
