package rpc

import (
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/contrailmq/contrail/broker/base/socket"
)

const (
	handshakeTimeout = 10 * time.Second
	// handshakeByte starts a TLS handshake. It cannot start a valid frame, whose length would then
	// be 369 MB.
	handshakeByte = 0x16
)

var (
	errPlain         = errors.New("the peer did not start a TLS handshake, but TLS is enforced")
	errNoCertificate = errors.New("the peer started a TLS handshake, but TLS is not enabled on this port")
)

// detectTLS examines the first m bytes of a connection, which were read with error readErr. For
// plaintext, it returns both unchanged. If the bytes start a TLS handshake, it completes the
// handshake and returns 0.
func (c *Conn) detectTLS(buf []byte, m int, readErr error) (int, error) {
	o := &c.s.opts
	var err error
	switch secured := buf[0] == handshakeByte; {
	case !secured && (!o.TLSOnly || o.Nodes != nil && o.Nodes(c.Addr.Addr())):
		return m, readErr
	case !secured:
		err = errPlain
	case o.TLS == nil:
		err = errNoCertificate
	default:
		err = c.startTLS(buf[:m])
		if err == nil {
			return 0, nil
		}
	}
	var unread []byte
	if errors.Is(err, errPlain) || errors.Is(err, errNoCertificate) {
		unread = buf[:m]
	}
	c.rejectStream(unread, err)
	return 0, err
}

// rejectStream accounts for a connection that must be closed because of err. start holds the connection's first bytes, or nil if
// any have been consumed.
func (c *Conn) rejectStream(start []byte, err error) {
	c.s.stats.Malformed.Add(1)
	if misdirected := c.s.opts.Misdirected; misdirected != nil && start != nil {
		c.mu.Lock()
		c.stopped = true // Shutdown need not wait for the response
		c.mu.Unlock()
		if misdirected(&prefixedConn{c.stream, start}) {
			return
		}
	}
	c.s.warn("connection closed", "peer", c.Addr, "err", err)
}

// startTLS performs the server side of a TLS handshake whose first bytes have already been read.
func (c *Conn) startTLS(first []byte) error {
	if err := c.conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	// The deadline above may have overwritten the one that Shutdown set.
	if c.s.draining.Load() {
		return net.ErrClosed
	}
	t := tls.Server(&prefixedConn{c.conn, first}, c.s.opts.TLS)
	if err := t.Handshake(); err != nil {
		return err
	}
	c.holdFixed(tlsBytes)
	c.deadline = time.Time{}
	c.mu.Lock()
	c.stream, c.raw = t, nil
	c.mu.Unlock()
	return c.conn.SetDeadline(time.Time{})
}

// A prefixedConn replays bytes that were already read before it reads from the connection.
type prefixedConn struct {
	net.Conn
	first []byte
}

func (b *prefixedConn) Read(p []byte) (int, error) {
	if len(b.first) > 0 {
		n := copy(p, b.first)
		b.first = b.first[n:]
		return n, nil
	}
	return b.Conn.Read(p)
}

// Dial connects to addr, using TLS if config is not nil.
func Dial(addr string, timeout time.Duration, config *tls.Config) (_ net.Conn, err error) {
	defer func() { socket.NoteDial(err) }()
	d := &net.Dialer{Timeout: timeout}
	if config == nil {
		return d.Dial("tcp", addr)
	}
	return tls.DialWithDialer(d, "tcp", addr, config)
}
