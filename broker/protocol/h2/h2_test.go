package h2

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/gzip" // clients may compress their requests
	_ "google.golang.org/grpc/encoding/proto"
	testgrpc "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// service implements the service that gRPC's interop tests call.
type service struct {
	testgrpc.UnimplementedTestServiceServer
	ended   chan error   // context errors of calls that block until canceled
	waiting atomic.Int32 // number of such calls that have started
}

const echoHeader, echoTrailer = "x-grpc-test-echo-initial", "x-grpc-test-echo-trailing-bin"

// EmptyCall implements testgrpc.TestServiceServer.
func (*service) EmptyCall(context.Context, *testgrpc.Empty) (*testgrpc.Empty, error) {
	return &testgrpc.Empty{}, nil
}

// UnaryCall responds with the requested status or number of bytes.
func (s *service) UnaryCall(ctx context.Context, r *testgrpc.SimpleRequest) (*testgrpc.SimpleResponse, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	if v := md[echoHeader]; len(v) > 0 {
		_ = grpc.SendHeader(ctx, metadata.Pairs(echoHeader, v[0]))
	}
	if v := md[echoTrailer]; len(v) > 0 {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(echoTrailer, v[0]))
	}
	if st := r.GetResponseStatus(); st.GetCode() != 0 {
		return nil, status.Error(codes.Code(st.GetCode()), st.GetMessage())
	}
	// These tests use FillUsername to mean "block until canceled".
	if r.GetFillUsername() {
		s.waiting.Add(1)
		<-ctx.Done()
		s.ended <- ctx.Err()
		return nil, ctx.Err()
	}
	return &testgrpc.SimpleResponse{Payload: payload(r.GetResponseSize())}, nil
}

// payload returns a payload of n bytes. It clamps n, because the fuzzer passes arbitrary values.
func payload(n int32) *testgrpc.Payload {
	return &testgrpc.Payload{Body: make([]byte, min(max(n, 0), maxMessage))}
}

// StreamingOutputCall sends all requested responses with one SendAll.
func (*service) StreamingOutputCall(r *testgrpc.StreamingOutputCallRequest,
	g grpc.ServerStreamingServer[testgrpc.StreamingOutputCallResponse]) error {
	all, err := together(r)
	if err != nil {
		return err
	}
	return g.(*grpc.GenericServerStream[testgrpc.StreamingOutputCallRequest,
		testgrpc.StreamingOutputCallResponse]).ServerStream.(Writer).SendAll(all)
}

// together returns all responses to r, framed for SendAll.
func together(r *testgrpc.StreamingOutputCallRequest) (all []byte, err error) {
	for _, p := range r.GetResponseParameters() {
		b, err := proto.Marshal(&testgrpc.StreamingOutputCallResponse{Payload: payload(p.GetSize())})
		if err != nil {
			return nil, err
		}
		at := len(all)
		all = append(BeginMessage(all), b...)
		EndMessage(all, at)
	}
	return all, nil
}

// StreamingInputCall responds with the total size of the payloads.
func (*service) StreamingInputCall(
	g grpc.ClientStreamingServer[testgrpc.StreamingInputCallRequest, testgrpc.StreamingInputCallResponse]) error {
	sum := 0
	for {
		r, err := g.Recv()
		if errors.Is(err, io.EOF) {
			return g.SendAndClose(&testgrpc.StreamingInputCallResponse{AggregatedPayloadSize: int32(sum)})
		}
		if err != nil {
			return err
		}
		sum += len(r.GetPayload().GetBody())
	}
}

// FullDuplexCall responds to each request.
func (s *service) FullDuplexCall(
	g grpc.BidiStreamingServer[testgrpc.StreamingOutputCallRequest, testgrpc.StreamingOutputCallResponse]) error {
	md, _ := metadata.FromIncomingContext(g.Context())
	if v := md[echoHeader]; len(v) > 0 {
		_ = g.SetHeader(metadata.Pairs(echoHeader, v[0]))
	}
	if v := md[echoTrailer]; len(v) > 0 {
		g.SetTrailer(metadata.Pairs(echoTrailer, v[0]))
	}
	for {
		r, err := g.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if st := r.GetResponseStatus(); st.GetCode() != 0 {
			return status.Error(codes.Code(st.GetCode()), st.GetMessage())
		}
		for _, p := range r.GetResponseParameters() {
			if err := g.Send(&testgrpc.StreamingOutputCallResponse{Payload: payload(p.GetSize())}); err != nil {
				return err
			}
		}
	}
}

// echo is a Direct handler that responds from another goroutine, with the request as the payload.
type echo struct {
	c      *Conn
	calls  []*Stream
	bodies [][]byte
}

const (
	echoed = "/grpc.testing.TestService/CacheableUnaryCall"
	again  = "x-again" // makes a direct call fall back to its regular handler

	streamed = "/grpc.testing.TestService/StreamingOutputCall"
	directly = "x-directly"
)

// Call implements Direct.
func (e *echo) Call(r *Request) bool {
	for _, f := range r.Fields() {
		if f.Name == again {
			st, message := r.Stream, bytes.Clone(r.Message)
			go e.c.Fallback(st, message)
			return true
		}
	}
	if r.Path == streamed {
		return e.stream(r)
	}
	if r.Path != echoed {
		return false
	}
	e.calls, e.bodies = append(e.calls, r.Stream), append(e.bodies, bytes.Clone(r.Message))
	return true
}

// stream serves a call that has the "x-directly" header, with either RespondAll or Stream.
func (e *echo) stream(r *Request) bool {
	for _, f := range r.Fields() {
		if f.Name != directly {
			continue
		}
		asked := &testgrpc.StreamingOutputCallRequest{}
		err := proto.Unmarshal(r.Message, asked)
		if err != nil {
			return false
		}
		all, err := together(asked)
		if err != nil {
			return false
		}
		st, once := r.Stream, f.Value == "at once"
		e.c.Run(func() {
			if once {
				e.c.RespondAll(st, all)
				return
			}
			e.c.Stream(st, func(_ context.Context, w Writer) error {
				for len(all) > 0 {
					n, _ := sizeOf(all)
					err := w.SendAll(all[:prefixBytes+n])
					if err != nil {
						return err
					}
					all = all[prefixBytes+n:]
				}
				return nil
			})
		})
		return true
	}
	return false
}

// Flush implements Direct.
func (e *echo) Flush() {
	calls, bodies := e.calls, e.bodies
	if len(calls) == 0 {
		return
	}
	e.calls, e.bodies = nil, nil
	go e.c.Reply(func() {
		for i, st := range calls {
			e.c.Respond(st, func(dst []byte) []byte {
				dst = protowire.AppendTag(dst, 1, protowire.BytesType) // the payload field
				dst = protowire.AppendVarint(dst, uint64(protowire.SizeTag(2)+protowire.SizeBytes(len(bodies[i]))))
				return protowire.AppendBytes(protowire.AppendTag(dst, 2, protowire.BytesType), bodies[i])
			})
		}
	})
}

type served struct {
	*Server
	*service
	addr string
	over chan error // errors returned by stream handlers
	stop func(timeout time.Duration)
}

// opaque is a listener whose connections hide their sockets, as TLS connections do.
type opaque struct{ net.Listener }

// Accept implements net.Listener.
func (l opaque) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return struct{ net.Conn }{c}, err
}

func serve(t testing.TB) *served { return serveOn(t, func(l net.Listener) net.Listener { return l }) }

func serveOn(t testing.TB, wrap func(net.Listener) net.Listener) *served {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	over := make(chan error, 10_000)
	s := &served{New(Options{Codec: encoding.GetCodecV2("proto"), Log: slog.New(slog.DiscardHandler),
		Stream: func(srv any, g grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			err := handle(srv, g)
			over <- err
			return err
		},
		Direct: func(c *Conn) Direct { return &echo{c: c} }}), &service{ended: make(chan error, 1000)},
		l.Addr().String(), over, nil}
	testgrpc.RegisterTestServiceServer(s.Server, s.service)
	var serving sync.WaitGroup
	serving.Go(func() { _ = s.Serve(wrap(l)) })
	var once sync.Once
	s.stop = func(timeout time.Duration) {
		once.Do(func() {
			_ = l.Close()
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			s.Shutdown(ctx)
			serving.Wait()
		})
	}
	t.Cleanup(func() { s.stop(0) })
	return s
}

func (s *served) dial(t testing.TB, o ...grpc.DialOption) testgrpc.TestServiceClient {
	t.Helper()
	conn, err := grpc.NewClient(s.addr, append(o, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return testgrpc.NewTestServiceClient(conn)
}

// Concurrent calls of all kinds and sizes on one connection each get their own responses.
func TestManyCalls(t *testing.T) {
	s, likeTLS := serve(t), serveOn(t, func(l net.Listener) net.Listener { return opaque{l} })
	for name, k := range map[string]struct {
		*served
		o []grpc.DialOption
	}{
		"usual windows": {s, nil},
		"small windows": {s, []grpc.DialOption{grpc.WithInitialWindowSize(64 << 10),
			grpc.WithInitialConnWindowSize(64 << 10)}},
		"like TLS": {likeTLS, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := k.dial(t, k.o...)
			var calls sync.WaitGroup
			for i := range 64 {
				calls.Go(func() {
					r := rand.New(rand.NewPCG(uint64(i), 1))
					for range testenv.Size(3, 6, 30) {
						if err := oneCall(c, r); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			calls.Wait()
		})
	}
}

// oneCall makes a random call: direct, regular or streaming, with a random message size.
func oneCall(c testgrpc.TestServiceClient, r *rand.Rand) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	size := 1 << r.IntN(19)
	size += r.IntN(size)
	kind := r.IntN(6)
	switch kind {
	case 0:
		body := bytes.Repeat([]byte{byte(size)}, size)
		a, err := c.CacheableUnaryCall(ctx, &testgrpc.SimpleRequest{Payload: &testgrpc.Payload{Body: body}})
		if err != nil {
			return fmt.Errorf("direct: %w", err)
		}
		if got := a.GetPayload().GetBody(); len(got) < size || !bytes.HasSuffix(got, body) {
			return fmt.Errorf("direct: %d bytes came back of %d", len(got), size)
		}
	case 1:
		a, err := c.UnaryCall(ctx, &testgrpc.SimpleRequest{ResponseSize: int32(size)})
		if err != nil || len(a.GetPayload().GetBody()) != size {
			return fmt.Errorf("unary: %w, %d bytes of %d", err, len(a.GetPayload().GetBody()), size)
		}
	case 2, 3, 4:
		if kind > 2 {
			ctx = metadata.AppendToOutgoingContext(ctx, directly, []string{"at once", "bit by bit"}[kind-3])
		}
		ask := &testgrpc.StreamingOutputCallRequest{}
		for i := range 5 {
			ask.ResponseParameters = append(ask.ResponseParameters,
				&testgrpc.ResponseParameters{Size: int32(size >> i)})
		}
		g, err := c.StreamingOutputCall(ctx, ask)
		for i := 0; err == nil && i < 6; i++ {
			var a *testgrpc.StreamingOutputCallResponse
			a, err = g.Recv()
			if err == nil && len(a.GetPayload().GetBody()) != size>>i {
				err = fmt.Errorf("answer %d has %d bytes of %d", i, len(a.GetPayload().GetBody()), size>>i)
			}
		}
		if !errors.Is(err, io.EOF) {
			return fmt.Errorf("sent together, in way %d: %w", kind, err)
		}
	default:
		g, err := c.FullDuplexCall(ctx)
		for i := 0; err == nil && i < 5; i++ {
			err = g.Send(&testgrpc.StreamingOutputCallRequest{
				ResponseParameters: []*testgrpc.ResponseParameters{{Size: int32(size + i)}}})
			var a *testgrpc.StreamingOutputCallResponse
			if err == nil {
				a, err = g.Recv()
			}
			if err == nil && len(a.GetPayload().GetBody()) != size+i {
				err = fmt.Errorf("%d bytes of %d", len(a.GetPayload().GetBody()), size+i)
			}
		}
		if err == nil {
			err = g.CloseSend()
		}
		if err == nil {
			_, err = g.Recv()
		}
		if !errors.Is(err, io.EOF) {
			return fmt.Errorf("stream: %w", err)
		}
	}
	return nil
}

// A handler's context ends when the client cancels, the deadline passes, or the connection closes.
func TestHandlerCancellation(t *testing.T) {
	wait := &testgrpc.SimpleRequest{FillUsername: true}
	// call starts a call on a new connection and returns once its handler is running.
	call := func(ctx context.Context) (*served, *grpc.ClientConn, <-chan error) {
		s := serve(t)
		conn, err := grpc.NewClient(s.addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		result := make(chan error, 1)
		go func() {
			_, err := testgrpc.NewTestServiceClient(conn).UnaryCall(ctx, wait)
			result <- err
		}()
		testenv.Eventually(t, "the handler runs", func() bool { return s.service.waiting.Load() > 0 })
		return s, conn, result
	}

	ctx, cancel := context.WithCancel(t.Context())
	s, _, result := call(ctx)
	cancel()
	if err := within(t, "the canceled call", result); status.Code(err) != codes.Canceled {
		t.Error(err)
	}
	if err := within(t, "the canceled handler", s.service.ended); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}

	// On a busy machine a short deadline can pass before the handler starts, so retry with longer ones.
	s = serve(t)
	c := s.dial(t)
	for timeout := 50 * time.Millisecond; s.service.waiting.Load() == 0 && timeout < testTimeout; timeout *= 2 {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err := c.UnaryCall(ctx, wait)
		cancel()
		if status.Code(err) != codes.DeadlineExceeded {
			t.Fatal(err)
		}
	}
	if err := within(t, "the handler past its deadline", s.service.ended); err == nil {
		t.Error("the handler's context has no error")
	}

	s, conn, _ := call(t.Context())
	_ = conn.Close()
	if err := within(t, "the handler of the closed connection", s.service.ended); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// During shutdown, each call either gets its response or fails with UNAVAILABLE.
func TestGracefulShutdown(t *testing.T) {
	s := serve(t)
	c := s.dial(t)
	var calls sync.WaitGroup
	began := make(chan struct{}, 100)
	for range 20 {
		calls.Go(func() {
			for {
				_, err := c.EmptyCall(context.Background(), &testgrpc.Empty{})
				if err != nil {
					if status.Code(err) != codes.Unavailable {
						t.Error(err)
					}
					return
				}
				select {
				case began <- struct{}{}:
				default:
				}
			}
		})
	}
	for range 50 {
		<-began
	}
	went := time.Now()
	s.stop(testTimeout)
	if took := time.Since(went); took >= testTimeout {
		t.Errorf("shutdown took %v", took)
	}
	calls.Wait()
}

// A handler's context has the peer's address.
func TestPeer(t *testing.T) {
	seen := make(chan net.Addr, 1)
	s := New(Options{Codec: encoding.GetCodecV2("proto"), Log: slog.New(slog.DiscardHandler),
		Unary: func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
			p, _ := peer.FromContext(ctx)
			seen <- p.Addr
			return h(ctx, r)
		}})
	testgrpc.RegisterTestServiceServer(s, &service{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(l) }()
	defer func() {
		_ = l.Close()
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		s.Shutdown(ctx)
	}()
	_, err = (&served{Server: s, addr: l.Addr().String()}).dial(t).EmptyCall(context.Background(), &testgrpc.Empty{})
	if err != nil {
		t.Fatal(err)
	}
	if a := <-seen; a.(*net.TCPAddr).IP.String() != "127.0.0.1" {
		t.Error(a)
	}
}
