package grpcapi

import (
	"bufio"
	"container/list"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/socket"
)

// A sniffer accepts both TLS and plaintext connections on one port, as RocketMQ's proxy does,
// because the SDKs differ in their default. It tells them apart by the first byte: 0x16 starts a
// TLS handshake, and never an HTTP/2 preface. Connections that use neither are closed. Each is
// examined on its own goroutine, so a slow client does not delay others.
type sniffer struct {
	net.Listener
	tls     *tls.Config // nil if TLS is disabled
	tlsOnly bool        // whether TLS is required
	ready   chan net.Conn
	ended   chan struct{}
	once    sync.Once
	err     error
	conns   atomic.Int64

	mu      sync.Mutex
	pending list.List // net.Conns that have not completed their handshake, oldest first

	warnings *limitlog.Log
}

const (
	tlsHandshake    = 0x16
	maxConns        = 20_000
	maxPendingConns = 1000 // beyond this, the oldest connection in its handshake is closed
	acceptPause     = 50 * time.Millisecond
	warnInterval    = 5 * time.Second // between warnings of the same kind

	preface  = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" // RFC 9113, 3.4
	notHTTP2 = "HTTP/1.1 505 HTTP Version Not Supported\r\nContent-Type: text/plain\r\nContent-Length: 60\r\nConnection: close\r\n\r\nThis port speaks gRPC, which is HTTP/2: RocketMQ 5 clients.\n"
)

func newSniffer(l net.Listener, c *tls.Config, only bool, log *slog.Logger) *sniffer {
	s := &sniffer{warnings: limitlog.New(log, "gRPC: "), Listener: l, tls: c, tlsOnly: only, ready: make(chan net.Conn),
		ended: make(chan struct{})}
	go s.accept()
	return s
}

func (s *sniffer) accept() {
	for {
		c, err := s.Listener.Accept()
		if err != nil {
			select {
			case <-s.ended:
				return
			case <-time.After(acceptPause): // for example, out of file descriptors
				s.warnings.Warn("accept", warnInterval, "accept failed", "err", err)
			}
			continue
		}
		if n := s.conns.Add(1); n > maxConns {
			s.warnings.Warn("too many", warnInterval, "connection rejected: too many connections", "peer", c.RemoteAddr(),
				"limit", maxConns)
			s.conns.Add(-1)
			_ = c.Close()
			continue
		}
		go s.sniff(&countedConn{Conn: socket.Wrap(c), of: &s.conns})
	}
}

// A countedConn decrements the count of open connections when it is closed.
type countedConn struct {
	net.Conn
	of   *atomic.Int64
	once sync.Once
}

// Close implements net.Conn.
func (c *countedConn) Close() error {
	c.once.Do(func() { c.of.Add(-1) })
	return c.Conn.Close()
}

// addPending tracks a connection that is in its handshake, and closes the oldest such connection if
// there are too many.
func (s *sniffer) addPending(c net.Conn) *list.Element {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending.Len() >= maxPendingConns {
		_ = s.pending.Front().Value.(net.Conn).Close()
		s.pending.Remove(s.pending.Front())
	}
	return s.pending.PushBack(c)
}

func (s *sniffer) removePending(e *list.Element) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending.Remove(e) // no-op if addPending has already evicted it
}

func (s *sniffer) sniff(c net.Conn) {
	e := s.addPending(c)
	conn, err := s.handshake(c)
	s.removePending(e)
	if err != nil {
		if !errors.Is(err, errSilent) {
			s.warnings.Warn(kindOf(err), warnInterval, "connection closed", "peer", c.RemoteAddr(), "err", err)
		}
		_ = c.Close()
		return
	}
	select {
	case s.ready <- conn:
	case <-s.ended:
		_ = c.Close()
	}
}

var (
	errSilent        = errors.New("the peer sent no data") // such as a load balancer's port check
	errNotHTTP2      = errors.New("the peer does not speak HTTP/2")
	errPlain         = errors.New("the peer did not start a TLS handshake, but grpc.tls is enforcing")
	errNoCertificate = errors.New("the peer started a TLS handshake, but grpc.tls is disabled")
)

// kindOf returns the key by which warnings about err are rate-limited. The error text is
// unsuitable, because it contains addresses and other varying details.
func kindOf(err error) string {
	for _, kind := range []error{errNotHTTP2, errPlain, errNoCertificate} {
		if errors.Is(err, kind) {
			return kind.Error()
		}
	}
	return "TLS"
}

// handshake completes the TLS handshake, or waits for a plaintext HTTP/2 preface, and returns the
// connection to serve.
func (s *sniffer) handshake(c net.Conn) (net.Conn, error) {
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout))
	p := &peeked{c, bufio.NewReaderSize(c, len(preface))}
	first, err := p.r.Peek(1)
	if err != nil {
		return nil, errSilent
	}
	var conn net.Conn = p
	switch {
	case first[0] != tlsHandshake && s.tlsOnly:
		err = errPlain
	case first[0] != tlsHandshake:
		err = p.speaksHTTP2()
	case s.tls == nil:
		err = errNoCertificate
	default:
		t := tls.Server(p, s.tls)
		conn, err = t, t.Handshake()
	}
	if err != nil {
		return nil, err
	}
	return conn, c.SetDeadline(time.Time{})
}

// speaksHTTP2 checks that the connection starts with the HTTP/2 preface, without consuming it. If the peer
// appears to use HTTP/1, as curl does, it is sent a response that explains what this port is for.
func (p *peeked) speaksHTTP2() error {
	for n := 1; n <= len(preface); n++ {
		b, err := p.r.Peek(n)
		if err != nil {
			return fmt.Errorf("%w: incomplete connection preface: %w", errNotHTTP2, err)
		}
		if b[n-1] == preface[n-1] {
			continue
		}
		if 'A' <= b[0] && b[0] <= 'Z' {
			_, _ = p.Conn.Write([]byte(notHTTP2))
		}
		return errNotHTTP2
	}
	return nil
}

// Accept implements net.Listener.
func (s *sniffer) Accept() (net.Conn, error) {
	select {
	case c := <-s.ready:
		return c, nil
	case <-s.ended:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (s *sniffer) Close() error {
	s.once.Do(func() {
		close(s.ended)
		s.err = s.Listener.Close()
	})
	return s.err
}

// peeked is a connection whose first bytes have been read into a buffer.
type peeked struct {
	net.Conn
	r *bufio.Reader
}

// SyscallConn implements syscall.Conn, which package h2 needs for non-blocking writes.
func (p *peeked) SyscallConn() (syscall.RawConn, error) {
	c, ok := p.Conn.(*countedConn).Conn.(syscall.Conn)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return c.SyscallConn()
}

func (p *peeked) Read(b []byte) (int, error) {
	if p.r != nil {
		n, err := p.r.Read(b)
		if p.r.Buffered() == 0 {
			p.r = nil
		}
		return n, err
	}
	return p.Conn.Read(b)
}
