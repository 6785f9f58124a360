package h2

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/base/bounded"
	"github.com/contrailmq/contrail/broker/base/memory"
)

const identity = "identity"

// context returns the context for the handler of st.
func (c *Conn) context(st *Stream) (context.Context, error) {
	md, err := st.header.metadata()
	if err != nil {
		return nil, err
	}
	ctx := metadata.NewIncomingContext(peer.NewContext(context.WithValue(context.Background(), connKey{}, c),
		&peer.Peer{Addr: c.RemoteAddr(), LocalAddr: c.localAddr()}), md)
	d := Forever
	if st.header.timeout != "" {
		d, err = parseTimeout(st.header.timeout)
	}
	if err != nil {
		return nil, err
	}
	var cancel context.CancelFunc
	if d == Forever {
		ctx, cancel = context.WithCancel(ctx)
	} else {
		ctx, cancel = context.WithTimeout(ctx, d-st.spent)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	st.cancel = cancel
	if st.closed { // the stream has already ended
		cancel()
	}
	return ctx, nil
}

type connKey struct{}

// ConnOf returns the connection of the call that ctx belongs to, or nil if ctx is not a handler's context.
func ConnOf(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}

// Forever is the timeout of a call that has no deadline.
const Forever time.Duration = math.MaxInt64

func (c *Conn) localAddr() net.Addr { return c.nc.LocalAddr() }

// run runs f on a worker goroutine, and charges the handler and its request of size bytes to account a. If the
// connection has too many running handlers, run blocks until one returns. If the connection ends in the meantime, it
// returns false without running f.
func (c *Conn) run(a *memory.Account, size int, f func()) bool {
	c.mu.Lock()
	// Handlers of canceled calls keep running until they notice, so they can outnumber the open streams.
	many := c.running >= MaxStreams
	c.mu.Unlock()
	if many && !c.pauseUntil(func() bool { return c.running < MaxStreams }) {
		return false
	}
	c.mu.Lock()
	c.running++
	c.mu.Unlock()
	c.startHandler(a, size, f)
	return true
}

// startHandler starts a handler. The caller must already have incremented c.running.
func (c *Conn) startHandler(a *memory.Account, size int, f func()) {
	a.Add(handlerMemory(size))
	c.s.work(func() {
		f()
		a.Add(-handlerMemory(size))
		c.handlerDone()
	})
}

// work runs f on an idle worker, whose stack has already grown, or else on a new one.
func (s *Server) work(f func()) {
	select {
	case s.jobs <- f:
		return
	default:
	}
	s.all.Go(func() {
		for f != nil {
			f()
			f = s.next()
		}
	})
}

// next waits for a worker's next job. It returns nil if there are enough idle workers or the server
// is stopping.
func (s *Server) next() func() {
	if s.idle.Add(1) > maxIdleWorkers {
		s.idle.Add(-1)
		return nil
	}
	defer s.idle.Add(-1)
	select {
	case f := <-s.jobs:
		return f
	case <-s.stop:
		return nil
	}
}

func (c *Conn) handlerDone() {
	c.mu.Lock()
	c.running--
	c.cond.Broadcast()
	c.mu.Unlock()
}

// runUnary starts the handler of a unary call. It takes ownership of p, the request with its prefix.
func (c *Conn) runUnary(st *Stream, p []byte) {
	ctx, err := c.context(st)
	if err != nil {
		c.reject(st, codes.Internal, "%v", err)
		return
	}
	c.run(c.s.accountOf(st.method), len(p), func() { c.unary(ctx, st, p) })
}

// Fallback passes a direct call to its method's regular handler. Any goroutine may call it instead
// of Respond. The caller must not modify message, the call's request, afterward.
func (c *Conn) Fallback(st *Stream, message []byte) {
	a := c.s.accountOf(st.method)
	if !a.Admit() {
		c.write(func() { c.close(st, exhausted(a)) })
		return
	}
	c.spawn(st, a, len(message), func() {
		k, err := c.newCall(st)
		if err != nil {
			c.write(func() { c.close(st, &trailer{code: codes.Internal, text: err.Error()}) })
			return
		}
		p := append(make([]byte, prefixBytes, prefixBytes+len(message)), message...)
		if st.method.stream == nil {
			c.unary(k.ctx, st, p)
			return
		}
		k.put(p)
		k.close(io.EOF)
		k.run()
	})
}

// Resume is like Fallback for a call that has already been running for the duration spent. That duration is subtracted
// from the handler's timeout.
func (c *Conn) Resume(st *Stream, message []byte, spent time.Duration) {
	st.spent = spent
	c.Fallback(st, message)
}

// Stream runs f on a goroutine to write the response of a direct call, so f may block on a slow
// client. The call ends with f's error. Any goroutine may call Stream instead of Respond. It
// returns false, without calling f, if the call has been canceled.
func (c *Conn) Stream(st *Stream, f func(context.Context, Writer) error) bool {
	return c.spawn(st, &c.s.o.Memory.Calls, 0, func() {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		if !c.Watch(st, cancel) {
			cancel()
		}
		k := &call{callMetadata: callMetadata{c: c, st: st}, ctx: ctx}
		k.callMetadata.close(f(ctx, k))
	})
}

// spawn runs f to continue a direct call. It is like run, but never blocks. It returns false if the call has ended.
func (c *Conn) spawn(st *Stream, a *memory.Account, size int, f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if st.closed || c.ended {
		return false
	}
	c.running++
	c.startHandler(a, size, f)
	return true
}

// Run runs f, which works on a direct call, on a worker goroutine. It blocks while the connection has too many running
// handlers, and does not run f if the connection ends in the meantime. Only the read goroutine may call it.
func (c *Conn) Run(f func()) { c.run(&c.s.o.Memory.Calls, 0, f) }

// Watch arranges for gone to be called if the direct call is canceled before it has a response. It
// returns false if that has already happened. gone must not block or use the connection.
func (c *Conn) Watch(st *Stream, gone func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if st.closed || c.ended {
		return false
	}
	st.cancel = gone
	return true
}

// unary runs the handler of a unary method and sends its response.
func (c *Conn) unary(ctx context.Context, st *Stream, p []byte) {
	inflated := 0
	defer func() { c.s.o.Memory.Calls.Add(-inflated) }()
	decode := func(v any) error { return c.s.decode(p, st.header.encoding, v, &inflated) }
	sent := &callMetadata{c: c, st: st}
	a, err := st.method.unary.Handler(st.method.impl, grpc.NewContextWithServerTransportStream(ctx, sent), decode,
		c.s.o.Unary)
	if err == nil {
		err = c.send(ctx, st, sent.header, a, false)
	}
	sent.close(err)
	c.cancel(st)
}

// cancel releases the resources of the call's context.
func (c *Conn) cancel(st *Stream) {
	c.mu.Lock()
	cancel := st.cancel
	c.mu.Unlock()
	if cancel != nil {
		cancel()
	}
}

// runStream starts the handler of a call that receives its messages while it runs.
func (c *Conn) runStream(st *Stream, end bool) {
	a := c.s.accountOf(st.method)
	if c.open.Load() > ownStreams && !c.admit(st, a) {
		return
	}
	k, err := c.newCall(st)
	if err != nil {
		c.reject(st, codes.Internal, "%v", err)
		return
	}
	st.call = k
	if end {
		c.receive(st, nil, true)
	}
	c.run(a, 0, k.run)
}

// runServerStream starts the handler of a call with one request and a stream of responses. It takes
// ownership of p.
func (c *Conn) runServerStream(st *Stream, p []byte) {
	k, err := c.newCall(st)
	if err != nil {
		c.reject(st, codes.Internal, "%v", err)
		return
	}
	k.put(p)
	k.close(io.EOF)
	if !c.run(c.s.accountOf(st.method), len(p), k.run) {
		k.free()
	}
}

func (c *Conn) newCall(st *Stream) (*call, error) {
	ctx, err := c.context(st)
	return &call{callMetadata: callMetadata{c: c, st: st}, ctx: ctx, compressor: st.header.encoding,
		wake: make(chan struct{}, 1)}, err
}

// run runs the handler of a streaming method.
func (k *call) run() {
	c, m := k.c, k.st.method
	defer c.cancel(k.st)
	defer k.free()
	var err error
	if c.s.o.Stream == nil {
		err = m.stream.Handler(m.impl, k)
	} else {
		err = c.s.o.Stream(m.impl, k, &grpc.StreamServerInfo{FullMethod: m.path,
			IsClientStream: m.stream.ClientStreams, IsServerStream: m.stream.ServerStreams}, m.stream.Handler)
	}
	k.callMetadata.close(err)
}

// maxRequestElements limits the nested messages and list elements of a request. The largest valid send has about half
// as many.
const maxRequestElements = 1 << 18

// decode unmarshals the length-prefixed message p into v. If p is compressed, decode charges the decompressed message
// to Memory.Calls and adds the same amount to *inflated, which the caller must release.
func (s *Server) decode(p []byte, compressor string, v any, inflated *int) error {
	b := p[prefixBytes:]
	switch {
	case p[0] > 1:
		return status.Errorf(codes.Internal, "invalid compression flag %d: must be 0 or 1", p[0])
	case p[0] == 1:
		var err error
		b, err = s.inflate(b, compressor, inflated)
		if err != nil {
			return err
		}
	}
	if m, ok := v.(proto.Message); ok {
		if err := bounded.Protobuf(b, m.ProtoReflect().Descriptor(), maxRequestElements); err != nil {
			return status.Error(codes.ResourceExhausted, err.Error())
		}
	}
	err := s.o.Codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, v)
	if err != nil {
		return status.Errorf(codes.Internal, "cannot unmarshal the request: %v", err)
	}
	return nil
}

// decompress decompresses a message with the named compressor.
func decompress(b []byte, compressor string) ([]byte, error) {
	z := encoding.GetCompressor(compressor)
	if compressor == "" || compressor == identity || z == nil {
		return nil, status.Errorf(codes.Unimplemented, "unsupported message compression %s",
			quote(compressor))
	}
	r, err := z.Decompress(strings.NewReader(string(b)))
	if err == nil {
		b, err = io.ReadAll(io.LimitReader(r, maxMessage+1))
	}
	if err != nil {
		return nil, status.Errorf(codes.Internal, "cannot decompress the message: %v", err)
	}
	if len(b) > maxMessage {
		return nil, status.Errorf(codes.ResourceExhausted, "decompressed message exceeds the limit of %d bytes",
			maxMessage)
	}
	return b, nil
}

// send queues the response message v, and flushes it if now is true. It blocks while too much data
// is waiting to be sent.
func (c *Conn) send(ctx context.Context, st *Stream, fields []string, v any, now bool) error {
	b, err := c.s.o.Codec.Marshal(v)
	if err != nil {
		return status.Errorf(codes.Internal, "cannot marshal the response: %v", err)
	}
	defer b.Free()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.wait(ctx, st, b.Len()) {
		return canceledError(ctx)
	}
	c.writeHeaders(st, fields)
	c.put(st, buffers(b).appendTo)
	if now {
		c.sendLocked()
	}
	c.countOutput()
	return nil
}

// buffers is a message as marshaled by the codec.
type buffers mem.BufferSlice

func (b buffers) appendTo(dst []byte) []byte {
	for i := range b {
		dst = append(dst, b[i].ReadOnlyData()...)
	}
	return dst
}

func canceledError(ctx context.Context) error {
	if ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	return status.Error(codes.Canceled, "the client canceled the call or disconnected")
}

// wait blocks until size more bytes may be queued on st. It returns false if the call has ended. c.mu
// must be held.
func (c *Conn) wait(ctx context.Context, st *Stream, size int) bool {
	busy := func() bool { return !c.ended && !st.closed && (len(st.queue) > maxStreamQueue || c.backlogged()) }
	if busy() {
		c.s.o.Memory.Output.Add(size)
		defer c.s.o.Memory.Output.Add(-size)
		c.sendLocked()
		stop := context.AfterFunc(ctx, func() {
			c.mu.Lock()
			c.cond.Broadcast()
			c.mu.Unlock()
		})
		defer stop()
		for busy() && ctx.Err() == nil {
			c.cond.Wait()
		}
	}
	return !c.ended && !st.closed && ctx.Err() == nil
}

// trailerOf returns the trailer for a handler's error and trailing metadata.
func trailerOf(err error, fields []string) *trailer {
	if err == nil && fields == nil {
		return okTrailer
	}
	st, ok := status.FromError(err)
	if !ok {
		st = status.FromContextError(err)
	}
	t := &trailer{code: st.Code(), text: st.Message(), fields: fields}
	if len(st.Details()) > 0 {
		b, err := proto.Marshal(st.Proto())
		if err == nil {
			t.details = base64.RawStdEncoding.EncodeToString(b)
		}
	}
	return t
}

// callMetadata holds the metadata that a handler sends, as alternating names and values. It
// implements grpc.ServerTransportStream.
type callMetadata struct {
	c       *Conn
	st      *Stream
	header  []string
	trailer []string
}

// close ends the response with the handler's error.
func (s *callMetadata) close(err error) {
	s.c.write(func() {
		if len(s.header) > 0 {
			s.c.writeHeaders(s.st, s.header)
		}
		s.c.close(s.st, trailerOf(err, s.trailer))
	})
}

var errHeadersSent = errors.New("response headers were already sent")

// Method implements grpc.ServerTransportStream.
func (s *callMetadata) Method() string { return s.st.method.path }

// SetHeader implements grpc.ServerTransportStream and grpc.ServerStream.
func (s *callMetadata) SetHeader(md metadata.MD) error {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if s.st.headersSent {
		return errHeadersSent
	}
	s.header = append(s.header, fieldsOf(md)...)
	return nil
}

// SendHeader implements grpc.ServerTransportStream and grpc.ServerStream.
func (s *callMetadata) SendHeader(md metadata.MD) error {
	err := s.SetHeader(md)
	if err != nil {
		return err
	}
	s.c.write(func() {
		if !s.st.closed {
			s.c.writeHeaders(s.st, s.header)
		}
	})
	return nil
}

// SetTrailer implements grpc.ServerTransportStream.
func (s *callMetadata) SetTrailer(md metadata.MD) error {
	s.trailer = append(s.trailer, fieldsOf(md)...)
	return nil
}

// A call is the handler's view of a streaming call. It implements grpc.ServerStream.
type call struct {
	callMetadata
	ctx        context.Context
	compressor string

	mu       sync.Mutex
	in       [][]byte
	unread   int           // total size of in
	withheld int           // bytes whose WINDOW_UPDATE is delayed until the handler catches up
	end      error         // returned after the last message; nil while more may arrive
	returned bool          // the handler has returned
	wake     chan struct{} // signaled when in or end changes
}

// put queues a received message for the handler.
func (k *call) put(p []byte) {
	k.mu.Lock()
	if !k.returned {
		k.in = append(k.in, p)
		k.addUnreadLocked(len(p))
	}
	k.mu.Unlock()
	k.signal()
}

// addUnreadLocked adds n, which may be negative, to the call's and the node's counts of buffered bytes.
func (k *call) addUnreadLocked(n int) {
	k.unread += n
	k.c.s.o.Memory.Input.Add(n)
}

// close marks the end of the received messages. err is io.EOF if the client ended the stream normally.
func (k *call) close(err error) {
	k.mu.Lock()
	k.end = err
	k.mu.Unlock()
	k.signal()
}

// free discards the messages that the handler has not read.
func (k *call) free() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.returned, k.in = true, nil
	k.addUnreadLocked(-k.unread)
}

func (k *call) signal() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// withhold applies backpressure for n received bytes. It returns how many of them a WINDOW_UPDATE may acknowledge now:
// all of them, or none while the handler has windowBytes or more of unread messages. over reports whether the client
// has exceeded its window.
func (k *call) withhold(n int) (left int, over bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.unread < windowBytes {
		return n, false
	}
	k.withheld += n
	return 0, k.withheld > windowBytes
}

// next returns the next message and the size of any WINDOW_UPDATE that is now due. If no message is queued, p is nil
// and err is k.end, which is nil while more may arrive.
func (k *call) next() (p []byte, update int, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.in) == 0 {
		return nil, 0, k.end
	}
	p, k.in[0] = k.in[0], nil
	k.in = k.in[1:]
	k.addUnreadLocked(-len(p))
	if k.unread < windowBytes/2 {
		update, k.withheld = k.withheld, 0
	}
	return p, update, nil
}

// RecvMsg implements grpc.ServerStream.
func (k *call) RecvMsg(v any) error {
	for {
		p, update, err := k.next()
		if err != nil {
			return err
		}
		if update > 0 {
			k.c.write(func() {
				if !k.st.closed {
					k.c.out = appendWord(k.c.out, typeWindow, k.st.id, uint32(update))
				}
			})
		}
		if p != nil {
			inflated := 0
			err := k.c.s.decode(p, k.compressor, v, &inflated)
			k.c.s.o.Memory.Calls.Add(-inflated)
			return err
		}
		select {
		case <-k.wake:
		case <-k.ctx.Done():
			return canceledError(k.ctx)
		}
	}
}

// SendMsg implements grpc.ServerStream.
func (k *call) SendMsg(v any) error { return k.c.send(k.ctx, k.st, k.header, v, true) }

// Context implements grpc.ServerStream.
func (k *call) Context() context.Context { return k.ctx }

// SetTrailer implements grpc.ServerStream.
func (k *call) SetTrailer(md metadata.MD) { _ = k.callMetadata.SetTrailer(md) }

func fieldsOf(md metadata.MD) (fields []string) {
	for name, values := range md {
		name = strings.ToLower(name)
		for _, v := range values {
			if strings.HasSuffix(name, "-bin") {
				v = base64.RawStdEncoding.EncodeToString([]byte(v))
			}
			fields = append(fields, name, v)
		}
	}
	return fields
}

// Writer is an additional interface that this package's grpc.ServerStream implements.
type Writer interface {
	// SendAll queues messages that were framed with BeginMessage and EndMessage. They are written
	// together with the call's next output, which may be its trailer.
	SendAll(messages []byte) error
}

// BeginMessage appends a placeholder for a gRPC message prefix.
func BeginMessage(dst []byte) []byte { return append(dst, 0, 0, 0, 0, 0) }

// EndMessage fills in the length of the last message in b, whose prefix starts at index at.
func EndMessage(b []byte, at int) {
	binary.BigEndian.PutUint32(b[at+1:], uint32(len(b)-at-prefixBytes))
}

// SendAll implements Writer.
func (k *call) SendAll(messages []byte) error {
	k.c.mu.Lock()
	defer k.c.mu.Unlock()
	if !k.c.wait(k.ctx, k.st, len(messages)) {
		return canceledError(k.ctx)
	}
	k.c.writeHeaders(k.st, k.header)
	k.c.putAll(k.st, messages)
	k.c.countOutput()
	return nil
}
