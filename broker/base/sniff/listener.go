package sniff

import (
	"container/list"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/socket"
)

// Limits of a Listener.
const (
	MaxConns   = 20_000
	MaxPending = 1000 // beyond this, the oldest connection in its handshake is closed

	handshakeTimeout = 10 * time.Second
	warnInterval     = 5 * time.Second // between warnings of the same kind
)

// Options configures a Listener.
type Options struct {
	// TLS is used for clients that start a TLS handshake. It may be nil only if Check rejects those clients.
	TLS *tls.Config
	// Preamble, if not nil, is called first. It may consume bytes that precede the TLS handshake or the plaintext.
	Preamble func(c *Conn) error
	// Check, if not nil, is called when the first byte has arrived. An error closes the connection and is logged.
	Check func(c *Conn, startsTLS bool) error
	// Finish, if not nil, is called last, within the handshake's timeout. Accept returns its result.
	Finish   func(c net.Conn) (net.Conn, error)
	Warnings *limitlog.Log
}

// ErrSilent closes a connection without a warning. The peer has sent nothing, like a load balancer's port check, or its mistake
// has been logged already.
var ErrSilent = errors.New("the peer sent nothing")

// A Listener returns a *tls.Conn that has completed its handshake for each TLS client, and a *Conn for each plaintext
// client. A slow client does not delay others.
type Listener struct {
	net.Listener
	o     Options
	ready chan net.Conn
	ended chan struct{}
	once  sync.Once
	err   error
	conns atomic.Int64

	mu      sync.Mutex
	pending list.List // net.Conns that have not completed their handshake, oldest first
}

// Listen starts to accept connections from l. Closing the result closes l.
func Listen(l net.Listener, o Options) *Listener {
	s := &Listener{Listener: l, o: o, ready: make(chan net.Conn), ended: make(chan struct{})}
	go s.accept()
	return s
}

func (s *Listener) accept() {
	for {
		raw, err := s.Listener.Accept()
		if err != nil {
			select {
			case <-s.ended:
				return
			default:
			}
			s.o.Warnings.Warn("accept", warnInterval, "accept failed", "err", err)
			socket.PauseAfter(err)
			continue
		}
		if n := s.conns.Add(1); n > MaxConns {
			s.o.Warnings.Warn("too many", warnInterval, "connection rejected: too many connections", "peer",
				raw.RemoteAddr(), "limit", MaxConns)
			s.conns.Add(-1)
			_ = raw.Close()
			continue
		}
		c := NewConn(socket.Wrap(raw))
		c.onClose = func() { s.conns.Add(-1) }
		go s.admit(c)
	}
}

// Full reports whether the listener is at or just below its limit of connections.
func (s *Listener) Full() bool { return s.conns.Load() >= MaxConns*99/100 }

// addPending tracks a connection that is in its handshake, and closes the oldest such connection if
// there are too many.
func (s *Listener) addPending(c net.Conn) *list.Element {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending.Len() >= MaxPending {
		_ = s.pending.Front().Value.(net.Conn).Close()
		s.pending.Remove(s.pending.Front())
	}
	return s.pending.PushBack(c)
}

func (s *Listener) removePending(e *list.Element) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending.Remove(e) // no-op if addPending has already evicted it
}

// admit hands c to Accept after its handshake, or closes it.
func (s *Listener) admit(c *Conn) {
	e := s.addPending(c)
	conn := s.handshake(c)
	s.removePending(e)
	if conn == nil {
		_ = c.Close()
		return
	}
	select {
	case s.ready <- conn:
	case <-s.ended:
		_ = c.Close()
	}
}

// handshake returns the connection to serve, or nil if c is rejected.
func (s *Listener) handshake(c *Conn) net.Conn {
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout))
	if s.o.Preamble != nil {
		if err := s.o.Preamble(c); err != nil {
			s.warn("preamble", c, err)
			return nil
		}
	}
	secure, err := c.StartsTLS()
	if err != nil {
		return nil // see ErrSilent
	}
	if s.o.Check != nil {
		err = s.o.Check(c, secure)
	}
	conn, kind := net.Conn(c), "plaintext"
	if secure {
		kind = "TLS"
	}
	if secure && err == nil {
		t := tls.Server(c, s.o.TLS)
		conn, err = t, t.Handshake()
	}
	if err == nil && s.o.Finish != nil {
		conn, err = s.o.Finish(conn)
	}
	if err == nil {
		err = c.SetDeadline(time.Time{})
	}
	if err != nil {
		s.warn(kind, c, err)
		return nil
	}
	return conn
}

func (s *Listener) warn(kind string, c *Conn, err error) {
	if !errors.Is(err, ErrSilent) {
		s.o.Warnings.Warn(kind, warnInterval, "connection closed", "peer", c.RemoteAddr(), "err", err)
	}
}

// Accept implements net.Listener.
func (s *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-s.ready:
		return c, nil
	case <-s.ended:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (s *Listener) Close() error {
	s.once.Do(func() {
		close(s.ended)
		s.err = s.Listener.Close()
	})
	return s.err
}
