package rpc

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// Timeouts and limits. Sizes are in bytes.
const (
	IdleTimeout      = 120 * time.Second
	FrameTimeout     = 30 * time.Second
	warnInterval     = time.Second // between warnings of the same kind
	WriteTimeout     = 30 * time.Second
	MaxConns         = 20_000
	OutboundPause    = 64 << 20  // pending output at which reading from a connection pauses
	OutboundClose    = 128 << 20 // pending output at which a connection is closed
	initialReadBytes = 4 << 10   // initial read buffer; it grows to readBytes once a read fills it, if memory is ample
	readBytes        = 64 << 10
	maxRetainedOut   = 1 << 20
	outboundShare    = 64 << 10  // pending output that a connection may have even if memory is tight
	writeChunk       = 256 << 10 // output that a slow client must accept to count as making progress
	maxDirectWrite   = 1 << 20   // largest output that is written without the write goroutine
	minZeroCopyBody  = 8 << 10   // smallest body that is written without being copied
)

// A Handler processes the frames of a Server's connections. Its methods are called on the
// connection's read goroutine.
type Handler interface {
	Open(c *Conn)
	// Frame handles one frame. The frame and its slices are only valid until Frame returns.
	Frame(c *Conn, f *wire.Frame)
	// Flush is called after all frames from one read have been handled, and before reading pauses between two frames.
	Flush(c *Conn)
	Close(c *Conn)
}

// Options configures a Server.
type Options struct {
	Name   string // prefix for log messages
	Listen string
	// Also is an optional second address to listen on. A failure to open it is only logged.
	Also    string
	Handler Handler
	Log     *slog.Logger
	Memory  *memory.Limits // may be nil
	// FrameTimeout and IdleTimeout default to the constants of the same names.
	FrameTimeout, IdleTimeout time.Duration
	// TLS is used for clients that start a TLS handshake; as in RocketMQ, one port accepts both TLS
	// and plaintext. If it is nil, such clients are rejected. TLSOnly rejects plaintext clients.
	TLS     *tls.Config
	TLSOnly bool
	// Nodes, if not nil, reports whether an address belongs to another node. Nodes are exempt from
	// TLSOnly, so that TLS can be enabled with a rolling restart.
	Nodes func(netip.Addr) bool
	// Misdirected, if not nil, is offered a connection whose first bytes this port cannot serve, with those bytes unread. It reports
	// whether it has recognized another protocol and logged that. The connection is closed when it returns.
	Misdirected func(net.Conn) bool
	// OnResponse is called for n responses that have the same request code, response code and
	// latency. held reports whether they were long polls.
	OnResponse func(code, response int32, micros int64, held bool, n int)
	// OnDrained, if not nil, is called by Shutdown after reading has stopped and all pending
	// requests have their responses. It must respond to any remaining long polls, because the
	// connections are closed next.
	OnDrained func()
}

// Stats holds a server's counters.
type Stats struct {
	Conns, Accepted, Refused, Malformed, TimedOut, OverBudget atomic.Int64
	Frames, BytesIn, BytesOut, Writes, Stalled                atomic.Int64
	// The Handler counts the open connections of applications, and their requests that it has passed to another node.
	Clients, Forwarded atomic.Int64
	HadClients         atomic.Bool // whether Clients has ever been above 0
}

// Full reports whether the server is at or just below its limit of connections.
func (s *Stats) Full() bool { return s.Conns.Load() >= MaxConns*99/100 }

// A Server serves one port.
type Server struct {
	opts       Options
	listener   net.Listener
	also       net.Listener // listener for Options.Also, or nil
	stats      Stats
	mu         sync.Mutex
	conns      map[*Conn]struct{}
	closed     bool
	draining   atomic.Bool // set by Shutdown to stop reading
	wg         sync.WaitGroup
	warnings   *limitlog.Log
	stopChecks func() // stops the periodic check for stalled clients; nil if it has not been started
}

// New returns a server without a port, which gets its connections through Serve.
func New(o Options) *Server {
	o.FrameTimeout, o.IdleTimeout = cmp.Or(o.FrameTimeout, FrameTimeout), cmp.Or(o.IdleTimeout, IdleTimeout)
	o.Memory = o.Memory.OrDefault()
	s := &Server{opts: o, conns: map[*Conn]struct{}{}, warnings: limitlog.New(o.Log, o.Name+": ")}
	s.stopChecks = sync.OnceFunc(Repeat(memory.StallTimeout, s.closeStalled))
	return s
}

// Listen opens the port and starts serving.
func Listen(o Options) (*Server, error) {
	l, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Name, err)
	}
	s := New(o)
	s.listener = l
	s.wg.Add(1)
	go s.accept(l)
	s.listenAlso()
	return s, nil
}

func (s *Server) listenAlso() {
	if s.opts.Also == "" {
		return
	}
	l, err := net.Listen("tcp", s.opts.Also)
	if err != nil {
		s.opts.Log.Warn(s.opts.Name+": cannot listen on the secondary address", "err", err)
		return
	}
	s.also = l
	s.wg.Add(1)
	go s.accept(l)
}

// closeListeners stops accepting connections.
func (s *Server) closeListeners() error {
	if s.also != nil {
		_ = s.also.Close() // only the main listener's error is reported
	}
	if s.listener == nil {
		return nil
	}
	return s.listener.Close()
}

// Addr returns the address that the server listens on.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Stats returns the server's counters.
func (s *Server) Stats() *Stats { return &s.stats }

// Stats returns the counters of the connection's server.
func (c *Conn) Stats() *Stats { return &c.s.stats }

// Close closes the listeners and all connections immediately.
func (s *Server) Close() error {
	s.mu.Lock()
	s.closed = true
	for c := range s.conns {
		c.End()
	}
	s.mu.Unlock()
	err := s.closeListeners()
	if s.stopChecks != nil {
		s.stopChecks()
	}
	s.wg.Wait()
	return err
}

// Shutdown stops accepting connections and reading requests. It waits until all pending responses
// are written or ctx is done, and then closes the server.
func (s *Server) Shutdown(ctx context.Context) error {
	_ = s.closeListeners() // Close below closes them again
	s.draining.Store(true)
	s.mu.Lock()
	for c := range s.conns {
		_ = c.conn.SetReadDeadline(time.Now()) // wakes the reader; fails only if the connection is closed
	}
	s.mu.Unlock()
	s.awaitResponses(ctx)
	if s.opts.OnDrained != nil {
		s.opts.OnDrained()
	}
	s.eachLocked((*Conn).releaseAndCloseLocked)
	s.awaitResponses(ctx)
	err := s.Close()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	return err
}

// awaitResponses waits until all readers have stopped and all pending responses are written, or ctx
// is done.
func (s *Server) awaitResponses(ctx context.Context) {
	// Poll often, so that the connection closes before a client that got its response sends another
	// request.
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !s.quiet() {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (s *Server) quiet() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if c.pending() {
			return false
		}
	}
	return true
}

func (s *Server) accept(l net.Listener) {
	defer s.wg.Done()
	l = socket.Reserving(l, socket.Clients, s.opts.Nodes)
	for {
		nc, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if errors.Is(err, socket.ErrNoDescriptors) {
				s.stats.Refused.Add(1)
			}
			s.warn("accept failed", "err", err)
			socket.PauseAfter(err)
			continue
		}
		s.Serve(nc)
	}
}

// Serve starts to serve nc, or closes it if a limit has been reached. It does not block.
func (s *Server) Serve(nc net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	addr, _ := netip.ParseAddrPort(nc.RemoteAddr().String())
	if s.closed || len(s.conns) >= MaxConns || !s.opts.Memory.AdmitConnection(addr.Addr(), s.opts.Nodes) {
		s.stats.Refused.Add(1)
		nc.Close()
		return
	}
	nc = socket.Wrap(nc)
	c := &Conn{s: s, conn: nc, stream: nc, Addr: netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())}
	c.cond.L = &c.mu
	c.holdFixed(connBytes)
	c.direct.write = c.writeDirect
	if sc, ok := nc.(syscall.Conn); ok {
		if c.raw, _ = sc.SyscallConn(); c.raw == nil { // TLS has already been set up
			c.holdFixed(tlsBytes)
		}
	}
	s.conns[c] = struct{}{}
	s.stats.Conns.Add(1)
	s.stats.Accepted.Add(1)
	s.wg.Add(2)
	go c.read()
	go c.write()
}

func (s *Server) removeConn(c *Conn) {
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
	s.stats.Conns.Add(-1)
}

func (s *Server) warn(msg string, args ...any) {
	s.warnings.Warn(msg, warnInterval, msg, args...)
}
