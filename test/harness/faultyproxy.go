package harness

import (
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A FaultyProxy forwards TCP traffic and can delay, drop or reset it. Each chunk has its own random delay, so traffic
// on different connections is reordered.
type FaultyProxy struct {
	Addr string

	to            string
	delay         atomic.Int64 // minimum delay of a chunk, in nanoseconds
	jitter        atomic.Int64 // maximum additional delay
	breaks        atomic.Int64 // mean bytes until a connection is reset; 0 for never
	mute          atomic.Bool  // drop all data but keep connections open
	dropResponses atomic.Bool  // drop only responses
	Resets        atomic.Int64

	mu    sync.Mutex
	conns map[net.Conn]bool
}

// NewFaultyProxy listens on host until the test ends.
func NewFaultyProxy(t testing.TB, host, to string) *FaultyProxy {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	p := &FaultyProxy{Addr: l.Addr().String(), to: to, conns: map[net.Conn]bool{}}
	t.Cleanup(func() { l.Close(); p.Reset() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go p.serve(c)
		}
	}()
	return p
}

// Delay holds each chunk for least plus a random time up to jitter.
func (p *FaultyProxy) Delay(least, jitter time.Duration) {
	p.delay.Store(int64(least))
	p.jitter.Store(int64(jitter))
}

// Break resets each connection after about n bytes, usually within a frame. 0 turns that off.
func (p *FaultyProxy) Break(n int64) { p.breaks.Store(n) }

// Mute drops all data.
func (p *FaultyProxy) Mute(on bool) { p.mute.Store(on) }

// DropResponses drops the data that the server sends.
func (p *FaultyProxy) DropResponses(on bool) { p.dropResponses.Store(on) }

// Reset resets all connections.
func (p *FaultyProxy) Reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		abort(c)
	}
	clear(p.conns)
}

// abort closes a connection with a TCP reset.
func abort(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	c.Close()
}

func (p *FaultyProxy) serve(in net.Conn) {
	out, err := net.DialTimeout("tcp", p.to, 3*time.Second)
	if err != nil {
		abort(in)
		return
	}
	p.mu.Lock()
	p.conns[in], p.conns[out] = true, true
	p.mu.Unlock()
	var wg sync.WaitGroup
	wg.Add(2)
	go func() { defer wg.Done(); p.pipe(in, out, false) }()
	go func() { defer wg.Done(); p.pipe(out, in, true) }()
	wg.Wait()
	p.mu.Lock()
	delete(p.conns, in)
	delete(p.conns, out)
	p.mu.Unlock()
}

type chunk struct {
	at    time.Time
	bytes []byte
}

// pipe copies one direction. The reader assigns each chunk a delivery time, and the writer waits for it.
func (p *FaultyProxy) pipe(from, to net.Conn, back bool) {
	chunks := make(chan chunk, 256)
	go func() {
		defer close(chunks)
		p.read(from, chunks, back)
	}()
	defer func() {
		abort(to)
		abort(from)
		for range chunks {
		}
	}()
	for x := range chunks {
		time.Sleep(time.Until(x.at))
		if _, err := to.Write(x.bytes); err != nil {
			return
		}
	}
}

func (p *FaultyProxy) read(from net.Conn, chunks chan<- chunk, back bool) {
	buf := make([]byte, 32<<10)
	left := int64(-1)
	for {
		n, err := from.Read(buf)
		if n > 0 && !p.mute.Load() && !(back && p.dropResponses.Load()) {
			b := append([]byte(nil), buf[:n]...)
			b, left = p.cut(b, left)
			if left == 0 {
				p.Resets.Add(1)
				err = io.EOF
			}
			chunks <- chunk{time.Now().Add(p.wait()), b}
		}
		if err != nil {
			return
		}
	}
}

// cut truncates b to the bytes that may pass before the connection is reset. left is how many may still pass, or -1 if
// that number is not chosen yet. cut also returns the new value of left.
func (p *FaultyProxy) cut(b []byte, left int64) ([]byte, int64) {
	n := p.breaks.Load()
	if n == 0 {
		return b, -1
	}
	if left < 0 {
		left = 1 + rand.Int64N(2*n)
	}
	b = b[:min(int64(len(b)), left)]
	return b, left - int64(len(b))
}

func (p *FaultyProxy) wait() time.Duration {
	d := time.Duration(p.delay.Load())
	if j := p.jitter.Load(); j > 0 {
		d += time.Duration(rand.Int64N(j))
	}
	return d
}
