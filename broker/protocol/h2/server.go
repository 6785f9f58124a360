package h2

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"

	"github.com/contrailmq/contrail/broker/base/limitlog"
)

// Limits of the port.
const (
	StreamsMax     = 2000           // calls under way of one connection
	headersMax     = 16 << 10       // bytes of what a call says of itself
	blockMax       = 3 * headersMax // of it as it comes
	windowBytes    = 1 << 20        // that a client may send without a WINDOW_UPDATE, of a call and in all
	messageMax     = 16 << 20       // bytes of a request: a batch of messages and their properties
	bufferedMax    = 512 << 20
	queueMax       = 64 << 10 // bytes of a stream that wait for a flow-control window before its handler waits, too
	outMax         = 16 << 20 // bytes that wait for a peer that does not read; then nothing more is read of it
	outEnd         = 64 << 20 // then it is ended: what it had asked for goes on being answered
	outKept        = 1 << 20
	outPiece       = 256 << 10 // that a peer must read within writeTimeout
	readFirst      = 4 << 10   // of a connection's buffer until a read fills it
	readBytes      = 64 << 10
	writeTimeout   = 30 * time.Second
	prefaceTimeout = 10 * time.Second
	idleCheckEvery = 10 * time.Second
	idleChecks     = 12 // in a row that find nothing read, before a PING
	deadChecks     = 14
	idleMax        = 64 // goroutines that wait for the next call
	tellEvery      = 5 * time.Second
)

// Direct answers hot calls of one connection. Its methods are called by the connection's reading goroutine.
type Direct interface {
	// Call is offered each call of one message. False: it is for the method's handler. r is gone when Call returns, but
	// for its Stream.
	Call(r *Request) bool
	// Flush is called when all frames of one read were handled.
	Flush()
}

// Options of a Server.
type Options struct {
	Codec  encoding.CodecV2
	Unary  grpc.UnaryServerInterceptor
	Stream grpc.StreamServerInterceptor
	// Direct makes what answers hot calls of a connection; nil: nothing does.
	Direct func(*Conn) Direct
	Log    *slog.Logger
}

// Server serves gRPC. It is a grpc.ServiceRegistrar; all services are registered before Serve.
type Server struct {
	o        Options
	methods  map[string]*method // by path
	info     map[string]grpc.ServiceInfo
	buffered atomic.Int64 // bytes of messages that are not whole, or that nobody has taken yet

	mu    sync.Mutex
	conns map[*Conn]struct{}
	ended bool
	all   sync.WaitGroup // conns and their calls
	stop  chan struct{}
	jobs  chan func()
	idle  atomic.Int32 // goroutines that wait for a job
	late  lateAcks

	complaints *limitlog.Log
}

// method is one that can be called: either unary or stream is set.
type method struct {
	path   string
	impl   any
	unary  *grpc.MethodDesc
	stream *grpc.StreamDesc
}

// New makes a server without services.
func New(o Options) *Server {
	return &Server{o: o, methods: map[string]*method{}, info: map[string]grpc.ServiceInfo{},
		conns: map[*Conn]struct{}{}, stop: make(chan struct{}), jobs: make(chan func()),
		late:       lateAcks{patience: ackPatience},
		complaints: limitlog.New(o.Log, "gRPC: ")}
}

// RegisterService implements grpc.ServiceRegistrar.
func (s *Server) RegisterService(d *grpc.ServiceDesc, impl any) {
	i := grpc.ServiceInfo{Metadata: d.Metadata}
	for k := range d.Methods {
		m := &d.Methods[k]
		path := "/" + d.ServiceName + "/" + m.MethodName
		s.methods[path] = &method{path: path, impl: impl, unary: m}
		i.Methods = append(i.Methods, grpc.MethodInfo{Name: m.MethodName})
	}
	for k := range d.Streams {
		m := &d.Streams[k]
		path := "/" + d.ServiceName + "/" + m.StreamName
		s.methods[path] = &method{path: path, impl: impl, stream: m}
		i.Methods = append(i.Methods, grpc.MethodInfo{Name: m.StreamName, IsClientStream: m.ClientStreams,
			IsServerStream: m.ServerStreams})
	}
	s.info[d.ServiceName] = i
}

// GetServiceInfo is what reflection tells.
func (s *Server) GetServiceInfo() map[string]grpc.ServiceInfo { return s.info }

// missing says what is wrong with a path that no method has.
func (s *Server) missing(path string) string {
	service, name, ok := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if !ok {
		return "malformed method name: " + quote(path)
	}
	if _, known := s.info[service]; known {
		return "unknown method " + name + " for service " + service
	}
	return "unknown service " + service
}

// Serve takes connections until l is closed.
func (s *Server) Serve(l net.Listener) error {
	s.mu.Lock()
	if !s.ended {
		s.all.Go(s.checkIdle)
	}
	s.mu.Unlock()
	for {
		nc, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		s.start(nc)
	}
}

func (s *Server) start(nc net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		_ = nc.Close()
		return
	}
	c := newConn(s, nc)
	s.conns[c] = struct{}{}
	s.all.Go(func() {
		c.read()
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
	})
}

func (s *Server) each(f func(*Conn)) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		f(c)
	}
	return len(s.conns)
}

// checkIdle checks all connections now and then.
func (s *Server) checkIdle() {
	t := time.NewTicker(idleCheckEvery)
	defer t.Stop()
	for {
		select {
		case <-s.stop:
			return
		case <-t.C:
			s.each((*Conn).checkIdle)
		}
	}
}

const drainLook = 5 * time.Millisecond

// Shutdown tells clients to connect to another node, waits for the calls under way until ctx ends, and ends all
// connections. The listener is closed before.
func (s *Server) Shutdown(ctx context.Context) {
	close(s.stop)
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()
	s.each((*Conn).drain)
	t := time.NewTicker(drainLook)
	defer t.Stop()
	for s.each(func(c *Conn) { c.endIfDone(time.Now()) }) > 0 && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-t.C:
		}
	}
	s.each((*Conn).end)
	s.all.Wait()
}
