package rpc

import (
	"bytes"
	"log/slog"
	"runtime"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const bigResponse = 8 << 20

// zeros backs all big responses. It is never written.
var zeros [OutboundClose + 2*bigResponse]byte

// appendBig appends bigResponse zero bytes to dst, which holds only zeros. It avoids copying: under
// the race detector, growing buffers of this size can take longer than the server's write timeout.
func appendBig(dst []byte) []byte {
	n := len(dst) + bigResponse
	return zeros[:n:n]
}

// big responds to each frame with bigResponse bytes, and passes each connection to the test.
type big struct{ conns chan *Conn }

func (b big) Open(c *Conn) { b.conns <- c }
func (b big) Flush(*Conn)  {}
func (b big) Close(*Conn)  {}
func (b big) Frame(c *Conn, f *wire.Frame) {
	c.Reply(appendBig)
}

func (c *Conn) waiting() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.out)
}

// A peer that does not read its responses holds at most OutboundPause plus one response, even if all its
// requests arrive in one read. Asynchronous responses close the connection at OutboundClose.
func TestOutboundLimit(t *testing.T) {
	h := big{make(chan *Conn, 1)}
	s, err := Listen(Options{Name: "test", Listen: "127.0.0.1:0", Handler: h, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	peer := dial(t, s)
	if _, err := peer.Write(bytes.Repeat(frame(nil), 60)); err != nil {
		t.Fatal(err)
	}
	c, most := <-h.conns, 0
	testenv.Eventually(t, "the reader and the writer are blocked", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		most = max(most, len(c.out))
		return c.ended || c.writing && c.backlogged() && s.Stats().Stalled.Load() > 0
	})
	most = max(most, c.waiting())
	if most > OutboundPause+bigResponse || most < OutboundPause {
		t.Errorf("%d bytes waited, the limit is %d", most, OutboundPause)
	}
	for range 40 { // simulate many long polls that complete at once
		c.Reply(appendBig)
		most = max(most, c.waiting())
	}
	if most > 2*OutboundPause+bigResponse {
		t.Errorf("%d bytes waited", most)
	}
	testenv.Eventually(t, "the connection is closed", func() bool { return s.Stats().Conns.Load() == 0 })
	if s.Stats().OverBudget.Load() != 1 {
		t.Errorf("%d connections counted as over their budget", s.Stats().OverBudget.Load())
	}
}

// Peers that do not read their responses make the server buffer at most half of Memory.Output, plus outboundShare
// and one response per peer. The memory is released when they disconnect.
func TestTotalOutboundLimit(t *testing.T) {
	const peers = 12
	h := big{make(chan *Conn, peers)}
	s, err := Listen(Options{Name: "test", Listen: "127.0.0.1:0", Handler: h, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var deaf []interface{ Close() error }
	for range peers {
		peer := dial(t, s)
		deaf = append(deaf, peer)
		if _, err := peer.Write(bytes.Repeat(frame(nil), 60)); err != nil {
			t.Fatal(err)
		}
	}
	most := int64(0)
	var conns []*Conn
	for range peers {
		conns = append(conns, <-h.conns)
	}
	testenv.Eventually(t, "all readers and writers are blocked", func() bool {
		blocked := true
		for _, c := range conns {
			c.mu.Lock()
			blocked = blocked && (c.ended || c.writing && c.backlogged())
			c.mu.Unlock()
		}
		most = max(most, s.opts.Memory.Output.Used())
		return blocked && s.Stats().Stalled.Load() >= peers
	})
	half := s.opts.Memory.Output.Limit() / 2
	if limit := half + peers*(outboundShare+bigResponse); most > limit || most < half {
		t.Errorf("%d bytes waited, the limit is %d", most, limit)
	}
	for _, peer := range deaf {
		peer.Close()
	}
	for deadline := time.Now().Add(time.Minute); s.opts.Memory.Output.Used() != 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes are held by connections that are gone", s.opts.Memory.Output.Used())
		}
	}
}

// An idle connection uses little memory, because there may be 20,000 of them.
func TestIdleConnectionsAreSmall(t *testing.T) {
	s, e := serve(t)
	const conns = 90
	heap := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	for range conns {
		c := dial(t, s)
		<-e.opened
		if _, err := c.Write(frame([]byte("x"))); err != nil {
			t.Fatal(err)
		}
		readResponse(t, c)
	}
	if each := (heap() - before) / conns; each > 24<<10 {
		t.Fatalf("%d bytes for each connection", each)
	}
}

// Flush writes small responses itself and leaves large ones to the write goroutine. Either way,
// their order is preserved.
func TestQueueAndFlush(t *testing.T) {
	for _, size := range []int{10, maxDirectWrite} {
		h := big{make(chan *Conn, 1)}
		s, err := Listen(Options{Name: "test", Listen: "127.0.0.1:0", Handler: h, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		peer, c := dial(t, s), <-h.conns
		queue := func(f func([]byte) []byte) bool { return c.Queue(f, nil) }
		for i, reply := range []func(func([]byte) []byte) bool{queue, queue, c.Reply} {
			reply(func(dst []byte) []byte { return append(dst, frame(bytes.Repeat([]byte{byte(i)}, size))...) })
		}
		c.Flush()
		for i := range 3 {
			if body := readResponse(t, peer).Body; !bytes.Equal(body, bytes.Repeat([]byte{byte(i)}, size)) {
				t.Fatalf("answer %d of %d bytes begins with %v", i, size, body[:1])
			}
		}
	}
}
