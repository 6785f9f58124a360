package transport

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// stream is a connection with a caller-defined protocol. It times out after a long idle period. TCP
// keep-alives detect a dead node much sooner.
type stream struct {
	net.Conn
	socket   net.Conn // see Transport.dial
	t        *Transport
	node     uint64
	inbound  bool
	extended atomic.Int64 // when the deadline was last extended, in Unix nanoseconds
	once     sync.Once
}

// open registers a stream. It fails if the node has too many streams or the transport is closed.
func (t *Transport) open(c *stream) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.checkStreamLimit(c); err != nil {
		return err
	}
	t.streams[c] = struct{}{}
	return nil
}

// checkStreamLimit returns an error if c cannot be opened. The caller holds t.mu.
func (t *Transport) checkStreamLimit(c *stream) error {
	n := 0
	for o := range t.streams {
		if o.node == c.node && o.inbound == c.inbound {
			n++
		}
	}
	switch {
	case t.closed:
		return net.ErrClosed
	case n >= t.limits.streams:
		return fmt.Errorf("%d streams are open, the limit is %d", n, t.limits.streams)
	}
	return nil
}

// CloseWrite closes the writing side, or the whole stream if the connection does not support that.
func (c *stream) CloseWrite() error {
	if w, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return w.CloseWrite()
	}
	return c.Close()
}

// Close closes the stream.
func (c *stream) Close() error {
	c.once.Do(func() {
		c.t.mu.Lock()
		defer c.t.mu.Unlock()
		delete(c.t.streams, c)
	})
	return c.socket.Close()
}

// extendDeadline extends the idle deadline, at most once a second.
func (c *stream) extendDeadline() error {
	now := time.Now()
	was := c.extended.Load()
	if now.UnixNano()-was < int64(min(time.Second, c.t.limits.idle/4)) || !c.extended.CompareAndSwap(was, now.UnixNano()) {
		return nil
	}
	return c.Conn.SetDeadline(now.Add(c.t.limits.idle))
}

func (c *stream) Read(b []byte) (int, error) {
	if err := c.extendDeadline(); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	if n > 0 {
		_ = c.extendDeadline() // the other direction shares the deadline and may be blocked
	}
	return n, err
}

func (c *stream) Write(b []byte) (int, error) {
	if err := c.extendDeadline(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// acceptStream registers a stream from an authenticated dialer and sends the final verdict.
func (c *inbound) acceptStream() error {
	if c.purpose != forStream || c.t.opts.Stream == nil {
		return reject(c.conn, &rejection{noStreams, c.node, "this node does not accept streams"})
	}
	s := &stream{Conn: c.conn, socket: c.socket, t: c.t, node: c.node, inbound: true}
	if err := c.t.open(s); err != nil {
		return reject(c.conn, &rejection{manyStreams, c.node, err.Error()})
	}
	c.stream = s
	c.t.mu.Lock()
	delete(c.t.conns, c) // streams must not use up the connections that raft needs
	c.t.mu.Unlock()
	if err := writeVerdict(c.conn, welcome); err != nil {
		return err
	}
	return s.extendDeadline()
}

// Dial opens a stream to node, where Options.Stream receives it. ctx applies only to connecting.
// Read and Write fail after StreamIdle without traffic. Closing the transport closes the stream.
func (t *Transport) Dial(ctx context.Context, node uint64) (net.Conn, error) {
	p := t.peer(node)
	if p == nil {
		return nil, fmt.Errorf("node transport: cannot open stream: node %d is not a peer", node)
	}
	p.mu.Lock()
	addr := p.addr
	p.mu.Unlock()
	s := &stream{t: t, node: node}
	t.mu.Lock()
	err := t.checkStreamLimit(s)
	t.mu.Unlock()
	if err == nil {
		err = s.connect(ctx, addr)
	}
	if err != nil {
		return nil, fmt.Errorf("node transport: stream to node %d at %s: %w", node, addr, err)
	}
	return s, nil
}

func (c *stream) connect(ctx context.Context, addr string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, c.t.limits.handshake)
	defer cancel()
	if c.Conn, c.socket, err = c.t.dial(ctx, addr); err != nil {
		return err
	}
	if err := c.t.open(c); err != nil {
		c.socket.Close()
		return err
	}
	leave := context.AfterFunc(ctx, func() { c.socket.Close() })
	_, err = c.t.id.dial(c.Conn, c.node, forStream)
	if !leave() && err == nil {
		err = ctx.Err()
	}
	if err == nil {
		err = c.extendDeadline()
	}
	if err != nil {
		c.Close()
	}
	return err
}
