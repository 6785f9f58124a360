package rpc

import (
	"crypto/tls"
	"errors"
	"net"
	"time"
)

const (
	handshakeTime = 10 * time.Second
	handshakeByte = 0x16 // begins a TLS record; as the begin of a frame's length it would be 369 MB
)

var (
	errPlain         = errors.New("it does not begin with a TLS handshake, and TLS is enforced")
	errNoCertificate = errors.New("it begins a TLS handshake, and this port has no TLS")
)

// begin looks at the first m bytes that came, with readErr. When they begin a TLS handshake it is done, and the bytes
// of no frame are left.
func (c *Conn) begin(buf []byte, m int, readErr error) (int, error) {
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
		err = c.secure(buf[:m])
		if err == nil {
			return 0, nil
		}
	}
	c.s.stats.Malformed.Add(1)
	c.s.complain("connection closed", "peer", c.Addr, "err", err)
	return 0, err
}

// secure puts TLS over the socket.
func (c *Conn) secure(first []byte) error {
	if err := c.conn.SetDeadline(time.Now().Add(handshakeTime)); err != nil {
		return err
	}
	if c.s.draining.Load() { // the deadline above may have undone that of Shutdown
		return net.ErrClosed
	}
	t := tls.Server(&begun{c.conn, first}, c.s.opts.TLS)
	if err := t.Handshake(); err != nil {
		return err
	}
	c.deadline = time.Time{}
	c.mu.Lock()
	c.stream, c.raw = t, nil
	c.mu.Unlock()
	return c.conn.SetDeadline(time.Time{})
}

// begun is a connection of which something was read already.
type begun struct {
	net.Conn
	first []byte
}

func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) > 0 {
		n := copy(p, b.first)
		b.first = b.first[n:]
		return n, nil
	}
	return b.Conn.Read(p)
}

// Dial connects to a port; with TLS if config is not nil.
func Dial(addr string, timeout time.Duration, config *tls.Config) (net.Conn, error) {
	d := &net.Dialer{Timeout: timeout}
	if config == nil {
		return d.Dial("tcp", addr)
	}
	return tls.DialWithDialer(d, "tcp", addr, config)
}
