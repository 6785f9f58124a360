package remoting

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// Limits for one connection to the leader.
const (
	maxLinkRequests = 16_384   // unanswered requests, most of them long-polling pulls
	maxLinkBytes    = 32 << 20 // total size of unanswered requests
	dialTimeout     = time.Second
	writeTimeout    = 10 * time.Second
	linkReadBuffer  = 64 << 10
)

// A link is one connection to the leader. One goroutine dials and then writes, and another reads.
type link struct {
	r    *relay
	addr string

	mu           sync.Mutex
	cond         sync.Cond      // signaled when queue grows or the link ends
	queue        []*relayedCall // not yet written; entries with a nil conn are responses to the leader
	pending      map[int32]*relayedCall
	lastOpaque   int32
	bytes        int                     // total size of the frames in queue and pending
	held         map[*memory.Account]int // bytes that those requests have charged to each account
	lastResponse time.Time
	conn         net.Conn
	ended        bool
}

func newLink(r *relay, addr string) *link {
	l := &link{r: r, addr: addr, pending: map[int32]*relayedCall{}, held: map[*memory.Account]int{}}
	l.cond.L = &l.mu
	return l
}

// count charges e's memory to the link if sign is 1, and releases it if sign is -1. l.mu must be held.
func (l *link) count(e *relayedCall, sign int) {
	l.bytes += sign * len(e.frame)
	if l.held != nil { // otherwise drain has released everything
		a, n := e.account(l.r.memory), sign*e.memory()
		a.Add(n)
		l.held[a] += n
	}
}

// enqueue queues e for sending. If the link is full, a pull is served locally and any other request fails with
// SYSTEM_BUSY. enqueue returns false only if the link has ended; the caller then remains responsible for e.
func (l *link) enqueue(e *relayedCall) bool {
	now := time.Now()
	l.mu.Lock()
	if l.ended {
		l.mu.Unlock()
		return false
	}
	if len(l.pending)+len(l.queue) >= maxLinkRequests || l.bytes > 0 && l.bytes+len(e.frame) > maxLinkBytes {
		l.mu.Unlock()
		e.busy(maxLinkBytes)
		return true
	}
	if a := e.account(l.r.memory); !a.Admit() {
		l.mu.Unlock()
		e.busy(a.Limit())
		return true
	}
	l.lastOpaque++
	binary.BigEndian.PutUint32(e.frame[wire.OpaqueAt:], uint32(l.lastOpaque))
	e.queuedAt, e.deadline, e.written = now, now.Add(e.timeout()), false
	l.queue = append(l.queue, e)
	l.count(e, 1)
	if !e.call.Oneway {
		l.pending[l.lastOpaque] = e
	}
	l.cond.Signal()
	l.mu.Unlock()
	return true
}

func (e *relayedCall) busy(bytes int64) {
	if e.pull != nil {
		e.pullLocally()
		return
	}
	e.fail(service.Reject(service.CodeSystemBusy,
		"[TOO MANY REQUESTS ARE RELAYED] too many requests are waiting for the leader (the limits are %d requests and %d bytes), try again",
		maxLinkRequests, bytes))
}

// run dials the leader and serves the link until it ends.
func (l *link) run() {
	defer l.r.running.Done()
	conn, err := rpc.Dial(l.addr, dialTimeout, l.r.tls)
	if err == nil {
		l.mu.Lock()
		l.conn, l.lastResponse = conn, time.Now()
		l.mu.Unlock()
		read := make(chan error, 1)
		go func() {
			err := l.read(conn)
			l.end()
			read <- err
		}()
		err = l.write(conn)
		l.end()
		why := <-read
		if err == nil {
			err = why
		}
	}
	l.end()
	l.r.linkEnded(l, err)
}

// end closes the link, which stops both of its goroutines.
func (l *link) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endLocked()
}

// endIdle closes the link if it has no requests in flight. It also checks l.bytes, because a one-way request that is
// being written is in neither l.queue nor l.pending.
func (l *link) endIdle() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending)+len(l.queue) == 0 && l.bytes == 0 {
		l.endLocked()
	}
}

func (l *link) endLocked() {
	l.ended = true
	l.cond.Signal()
	if l.conn == nil {
		return
	}
	conn := l.conn
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		// Discard unsent data. Those requests have already been failed, and must not reach the
		// leader minutes later, after newer ones.
		_ = tcp.SetLinger(0)
	}
	l.conn.Close()
}

// write sends queued frames until the link ends, with as few writes as possible. TLS has no vectored write.
func (l *link) write(conn net.Conn) error {
	var frames net.Buffers
	out := bufio.NewWriterSize(conn, 16<<10) // a TLS record
	for {
		l.mu.Lock()
		for len(l.queue) == 0 && !l.ended {
			l.cond.Wait()
		}
		if l.ended {
			l.mu.Unlock()
			return nil
		}
		frames = frames[:0]
		var oneway []*relayedCall
		for _, e := range l.queue {
			e.written = true
			frames = append(frames, e.frame)
			if e.call.Oneway {
				oneway = append(oneway, e)
			}
		}
		clear(l.queue)
		l.queue = l.queue[:0]
		l.mu.Unlock()
		_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		rest := frames           // WriteTo consumes its receiver
		_, _ = rest.WriteTo(out) // Flush returns its error too
		if err := out.Flush(); err != nil {
			return err
		}
		l.mu.Lock()
		for _, e := range oneway {
			l.count(e, -1)
		}
		l.mu.Unlock()
	}
}

// read handles frames from the leader until the connection ends.
func (l *link) read(conn net.Conn) error {
	clients := &flushingReader{leader: socket.Wrap(conn)}
	defer clients.flush()
	in := bufio.NewReaderSize(clients, linkReadBuffer)
	var f wire.Frame
	var buf []byte
	for {
		var head [4]byte
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return err
		}
		n := int(binary.BigEndian.Uint32(head[:]))
		if n < 4 || n > wire.MaxFrame {
			return fmt.Errorf("invalid response length of %d bytes", n)
		}
		if cap(buf) < n || cap(buf) > 4*linkReadBuffer && n < linkReadBuffer {
			buf = make([]byte, max(n, linkReadBuffer))
		}
		if _, err := io.ReadFull(in, buf[:n]); err != nil {
			return err
		}
		if err := f.Decode(buf[:n]); err != nil {
			return err
		}
		if !f.Response() {
			l.forwardToClient(&f)
			continue
		}
		if e := l.takePending(f.Opaque); e != nil {
			client := e.conn.rpc // read this first, because a retry passes e to another goroutine
			l.r.handleResponse(e, &f)
			clients.add(client)
		}
	}
}

// A flushingReader reads from the leader. Before each read, it flushes the client connections that have received
// responses since the previous one, so that a client gets all of them in one write.
type flushingReader struct {
	leader    io.Reader
	unflushed []*rpc.Conn
}

func (r *flushingReader) add(c *rpc.Conn) {
	if n := len(r.unflushed); n == 0 || r.unflushed[n-1] != c { // flushing a connection twice is harmless
		r.unflushed = append(r.unflushed, c)
	}
}

func (r *flushingReader) flush() {
	for _, c := range r.unflushed {
		c.Flush()
	}
	clear(r.unflushed)
	r.unflushed = r.unflushed[:0]
}

func (r *flushingReader) Read(p []byte) (int, error) {
	r.flush()
	return r.leader.Read(p)
}

// takePending removes and returns the request with the given opaque, or returns nil if it is no
// longer pending.
func (l *link) takePending(opaque int32) *relayedCall {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastResponse = time.Now()
	e := l.pending[opaque]
	if e != nil {
		delete(l.pending, opaque)
		l.count(e, -1)
	}
	return e
}

// forwardToClient sends a request from the leader to the client that it names, and passes the
// response back.
func (l *link) forwardToClient(f *wire.Frame) {
	opaque := f.Opaque
	var to requestTarget
	k, ok := l.r.client(f.String(toField))
	if ok {
		to, ok = asRequestTarget(k)
	}
	if !ok {
		l.respond(opaque, &reply{code: service.CodeSystemError,
			remark: "the client is no longer connected to this replica"})
		return
	}
	to.request(f.Code, clientFields(f, nil), bytes.Clone(f.Body), clientTimeout, func(r *reply, err *service.Error) {
		l.respond(opaque, replyOf(r, err))
	})
}

// respond queues a response to a request from the leader. If the link is full, the response is
// dropped and the leader's request times out.
func (l *link) respond(opaque int32, r *reply) {
	frame := r.encode(opaque)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended || l.bytes+len(frame) > maxLinkBytes {
		return
	}
	e := &relayedCall{call: rpc.Call{Oneway: true}, frame: frame}
	l.queue = append(l.queue, e)
	l.count(e, 1)
	l.cond.Signal()
}

// overdue removes and returns the requests that were written to the link and have timed out. The caller sets stale if
// the link no longer points to the leader; all written pulls are then returned as well. The silent result reports
// whether a request timed out without any response arriving on the link since it was queued.
func (l *link) overdue(now time.Time, stale bool) (late []*relayedCall, silent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for opaque, e := range l.pending {
		if e.written && (now.After(e.deadline) || stale && e.pull != nil) {
			late = append(late, e)
			silent = silent || e.queuedAt.After(l.lastResponse) && now.After(e.deadline)
			delete(l.pending, opaque)
			l.count(e, -1)
		}
	}
	return late, silent
}

// forget removes and returns c's pending long polls, so that their responses are discarded.
func (l *link) forget(c *conn) (polls []*relayedCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for opaque, e := range l.pending {
		if e.conn == c && (e.pull != nil || isLongPoll(e.call.Code)) {
			delete(l.pending, opaque)
			l.count(e, -1)
			polls = append(polls, e)
		}
	}
	return polls
}

// drain returns the unanswered requests of a link that has ended: those that were never written,
// and those whose outcome is unknown.
func (l *link) drain() (unsent, unknown []*relayedCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	unsent = slices.DeleteFunc(l.queue, func(e *relayedCall) bool { return e.conn == nil })
	for _, e := range l.pending {
		if e.written {
			unknown = append(unknown, e)
		}
	}
	for a, n := range l.held {
		a.Add(-n)
	}
	l.queue, l.pending, l.held = nil, nil, nil
	return unsent, unknown
}
