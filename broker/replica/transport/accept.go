package transport

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/contrailmq/contrail/broker/base/socket"
)

func (t *Transport) accept() {
	defer t.wg.Done()
	l := socket.Reserving(t.listener, socket.Operators, nil)
	for {
		conn, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || t.ctx.Err() != nil {
				return
			}
			t.limited.Warn("accept", brokenEvery, "accept failed", "err", err)
			socket.PauseAfter(err)
			continue
		}
		t.admit(conn)
	}
}

// admit starts serving conn, or closes it if the connection limit has been reached or the transport is closed.
func (t *Transport) admit(conn net.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		conn.Close()
		return
	}
	if len(t.conns) >= t.limits.conns {
		conn.Close()
		t.counts.refused.Add(1)
		t.limited.Warn("too many", rejectedEvery, "connection rejected: too many connections", "addr", conn.RemoteAddr(),
			"connections", len(t.conns),
			"limit", t.limits.conns)
		return
	}
	c := newInbound(t, socket.Wrap(conn), conn.RemoteAddr().String())
	t.conns[c] = struct{}{}
	t.wg.Add(1)
	go c.run()
}

// run performs the handshake and then serves the connection until it ends.
func (c *inbound) run() {
	defer c.t.wg.Done()
	defer c.cleanup()
	if err := c.handshake(); err != nil {
		c.logRejected(err)
		return
	}
	c.t.counts.accepted.Add(1)
	if c.purpose == forStream {
		c.t.opts.Stream(c.node, c.stream)
		return
	}
	if p := c.t.peer(c.node); p != nil {
		p.retryNow()
	}
	if err := c.read(); err != nil {
		c.t.limited.Warn(fmt.Sprint("read ", c.node), brokenEvery, "connection from a peer closed", "peer", c.node,
			"addr", c.addr,
			"err", err)
	}
}

func (c *inbound) handshake() error {
	err := c.socket.SetDeadline(time.Now().Add(c.t.limits.handshake))
	if err != nil {
		return err
	}
	if c.conn, err = c.t.negotiate(c.socket); err != nil {
		return err
	}
	h, err := c.t.id.accept(c.conn)
	if err != nil {
		return err
	}
	c.node, c.purpose, c.unmarked = h.node, h.purpose, !h.hasTLS()
	if c.purpose != forMessages {
		return c.acceptStream()
	}
	c.takeOver()
	if err := writeVerdict(c.conn, welcome); err != nil {
		return err
	}
	return c.conn.SetDeadline(time.Time{})
}

// logRejected counts and logs a failed handshake, at most once a minute per node and reason.
func (c *inbound) logRejected(err error) {
	c.t.counts.refused.Add(1)
	key := "handshake"
	var r *rejection
	switch {
	case errors.As(err, &r):
		key = fmt.Sprint("refused ", r.node, " ", byte(r.verdict))
	case errors.Is(err, errPlaintext), errors.Is(err, errNoTLS):
		key = "TLS mode"
	case usesTLS(c.conn):
		key = "TLS"
	}
	c.t.limited.Warn(key, rejectedEvery, "connection rejected", "addr", c.addr, "err", err)
}

// takeOver makes c the current connection from its node. It closes the previous one and waits until
// that is no longer being read. The handshake completes only afterwards, so the connection that was
// dialed last is the one that survives.
func (c *inbound) takeOver() {
	c.t.mu.Lock()
	old := c.t.inbounds[c.node]
	c.t.inbounds[c.node] = c
	c.t.mu.Unlock()
	if old != nil {
		old.socket.Close()
		<-old.done
	}
}

// addInbound adds the state of a peer's connection to this node to s.
func (t *Transport) addInbound(s *PeerStatus) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.inbounds[s.ID]; c != nil {
		s.Inbound, s.Plaintext, s.Earlier = true, s.Plaintext || !usesTLS(c.conn), s.Earlier || c.unmarked
	}
}

func (c *inbound) cleanup() {
	c.socket.Close()
	if c.stream != nil {
		c.stream.Close()
	}
	c.t.mu.Lock()
	delete(c.t.conns, c)
	if c.t.inbounds[c.node] == c {
		delete(c.t.inbounds, c.node)
	}
	c.t.mu.Unlock()
	close(c.done)
}
