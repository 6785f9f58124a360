package remoting

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// Every replica must know every client: any of them may be asked for a group's consumers, or be elected. A client inside
// the cluster's network sends its heartbeats to all replicas, but an external client reaches only one node. That node
// therefore opens a connection, called a mirror, to each other replica on the client's behalf.
//
// A mirror carries the client's heartbeats and unregistrations, with its address in _ctrlFrom. The other replica treats the
// mirror as the client's own connection, and its requests, such as transaction checks, are passed on to the client. When the
// client disconnects, the mirror ends with a ClientGone request. If it ends without one, it is the node that has gone, and
// the client's consumers keep their queues for a while (see group.Registry.Detach).
const (
	mirrorPause    = 500 * time.Millisecond // least time between attempts to connect
	maxReplayAge   = time.Minute            // an older heartbeat is no evidence that the client is alive
	maxMirrorBytes = 4 << 20                // total size of the requests that one mirror keeps
	mirrorBytes    = 32 << 10               // approximate memory of a mirror with its TLS state, but without its requests
)

// A mirror is an external client's connection to one other replica. One goroutine connects and writes, and another reads.
type mirror struct {
	c    *conn
	addr string
	wake chan struct{}

	mu sync.Mutex
	// requests holds the latest heartbeat and the requests after it, which are repeated after a reconnect. Earlier
	// unregistrations stay until they are written.
	requests   []*mirroredRequest
	written    int // how many of requests have been written to the current connection
	bytes      int // as counted in Memory.Connections
	lastOpaque int32
	closed     bool
}

type mirroredRequest struct {
	code, opaque int32
	frame        []byte
	at           time.Time
	result       chan<- *service.Error // receives the response; nil if nothing waits for it
}

// mirror sends f to the other replicas. result receives at most one value and must have room for it: the leader's
// response, or nil at once if no other replica leads.
func (c *conn) mirror(f *wire.Frame, result chan<- *service.Error) {
	if c.s.relay != nil {
		leader, _ := c.s.relay.leader()
		frame := c.encodeMirrored(f)
		for _, addr := range c.s.opts.Others() {
			r := &mirroredRequest{code: f.Code, frame: bytes.Clone(frame), at: time.Now()}
			if addr == leader {
				r.result, result = result, nil
			}
			c.mirrorTo(addr).add(r)
		}
	}
	if result != nil {
		result <- nil
	}
}

func (c *conn) encodeMirrored(f *wire.Frame) []byte {
	own := *f
	own.Fields = append(slices.Clip(f.Fields), wire.Field{Name: []byte(fromField), Value: []byte(c.client.AddrText())})
	w := wire.Forward(nil, c.countersigned(&own), 0)
	return append(w.End(len(f.Body)), f.Body...)
}

func (c *conn) mirrorTo(addr string) *mirror {
	for _, m := range c.mirrors {
		if m.addr == addr {
			return m
		}
	}
	m := &mirror{c: c, addr: addr, wake: make(chan struct{}, 1)}
	c.mirrors = append(c.mirrors, m)
	go m.run()
	return m
}

// closeMirrors ends the mirrors once they have written their requests.
func (c *conn) closeMirrors() {
	for _, m := range c.mirrors {
		if !c.keepOnClose {
			gone := &wire.Frame{Type: wire.Binary, Code: wire.ClientGone, Flag: wire.FlagOneway}
			m.add(&mirroredRequest{code: gone.Code, frame: c.encodeMirrored(gone), at: time.Now()})
		}
		m.mu.Lock()
		m.closed = true
		c.s.svc.Memory().Connections.Add(-m.bytes)
		m.mu.Unlock()
		close(m.wake)
	}
}

// acceptMirror makes c stand for an external client of another node if f, its first request, comes from a mirror.
func (c *conn) acceptMirror(f *wire.Frame) {
	if f.Code != wire.Heartbeat && f.Code != wire.Unregister {
		return
	}
	if from, err := netip.ParseAddrPort(f.String(fromField)); err == nil {
		c.client = service.NewClient(from, "remoting")
		c.origin, c.mirrored, c.keepOnClose = c.client, true, true
	}
}

func (m *mirror) add(r *mirroredRequest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r.code == wire.Heartbeat {
		m.requests = slices.DeleteFunc(slices.Delete(m.requests, 0, m.written), func(old *mirroredRequest) bool {
			return old.code == wire.Heartbeat || r.at.Sub(old.at) > rpc.IdleTimeout
		})
		m.written = 0
	}
	size := mirrorBytes + len(r.frame)
	for _, old := range m.requests {
		size += len(old.frame)
	}
	if size > maxMirrorBytes {
		m.c.s.warnings.Warn("mirror full", lostLogInterval, "connection closed: an external client's registrations exceed the limit",
			"client", m.c.client.AddrText(), "bytes", size, "limit", maxMirrorBytes)
		m.c.rpc.End()
		return
	}
	m.lastOpaque++
	r.opaque = m.lastOpaque
	binary.BigEndian.PutUint32(r.frame[wire.OpaqueAt:], uint32(r.opaque))
	m.c.s.svc.Memory().Connections.Add(size - m.bytes)
	m.requests, m.bytes = append(m.requests, r), size
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// run keeps the mirror connected until it is closed.
func (m *mirror) run() {
	for {
		if peer, err := rpc.Dial(m.addr, dialTimeout, m.c.s.opts.Peers); err == nil {
			m.serve(peer)
		} else {
			m.c.s.warnings.Warn("mirror "+m.addr, heartbeatWarnInterval, "cannot register external clients at another node; retrying",
				"broker", m.c.s.opts.Broker, "address", m.addr, "err", err)
		}
		m.mu.Lock()
		m.written = 0
		closed := m.closed
		m.mu.Unlock()
		if closed {
			return
		}
		time.Sleep(mirrorPause + rand.N(mirrorPause))
	}
}

// serve writes requests to peer until the connection fails or the mirror is closed.
func (m *mirror) serve(peer net.Conn) {
	defer peer.Close()
	replies, broken := make(chan []byte, maxOutboundRequests), make(chan struct{})
	go func() {
		defer close(broken)
		m.read(peer, replies)
	}()
	for reply := []byte(nil); ; {
		frames, closed := m.unwritten()
		frames, reply = append(frames, reply), nil
		_ = peer.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := frames.WriteTo(peer); err != nil {
			return
		}
		if closed {
			// Let the peer close first. Closing with unread responses would reset the connection, and could discard requests.
			_ = peer.(interface{ CloseWrite() error }).CloseWrite()
			_ = peer.SetReadDeadline(time.Now().Add(writeTimeout))
			<-broken
			return
		}
		select {
		case <-m.wake:
		case reply = <-replies:
		case <-broken:
			return
		}
	}
}

// unwritten returns the frames that the current connection has not carried yet, and whether they are the last.
func (m *mirror) unwritten() (frames net.Buffers, closed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.requests[m.written:] {
		if time.Since(r.at) <= maxReplayAge {
			frames = append(frames, r.frame)
		}
	}
	m.written = len(m.requests)
	return frames, m.closed
}

// read handles the other replica's frames until the connection ends. The client's responses go to replies.
func (m *mirror) read(peer net.Conn, replies chan<- []byte) {
	for {
		var f wire.Frame
		if _, err := rpc.ReadFrame(peer, &f, nil); err != nil {
			return
		}
		switch opaque := f.Opaque; {
		case f.Response():
			m.complete(&f)
		case f.Code == wire.ConsumerIDsChanged:
			m.c.Notify(f.String("consumerGroup"))
		case f.Oneway():
			m.c.push(f.Code, clientFields(&f, nil), f.Body)
		default:
			m.c.request(f.Code, clientFields(&f, nil), f.Body, clientTimeout, func(r *reply, err *service.Error) {
				select {
				case replies <- replyOf(r, err).encode(opaque):
				default: // the other replica's request times out
				}
			})
		}
	}
}

func (m *mirror) complete(f *wire.Frame) {
	var err *service.Error
	if f.Code != service.CodeSuccess {
		err = &service.Error{Code: int(f.Code), Text: string(f.Remark)}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.requests {
		if r.opaque == f.Opaque && r.result != nil {
			r.result <- err
			r.result = nil
		}
	}
}
