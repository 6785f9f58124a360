package rpc

import (
	"bytes"
	"log/slog"
	"runtime"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const bigAnswer = 8 << 20

// zeros backs all big responses. It is never written.
var zeros [OutboundEnd + 2*bigAnswer]byte

// appendBig appends bigAnswer zero bytes to dst, which holds only zeros. It avoids copying: under the race detector,
// growing buffers of this size can take longer than the server's write timeout.
func appendBig(dst []byte) []byte {
	n := len(dst) + bigAnswer
	return zeros[:n:n]
}

// big answers each frame with much, and keeps the connection so that a test may answer, too.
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

// eventually polls until done returns true, and fails the test after a minute.
func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// A peer that asks and does not read holds OutboundMax and one answer, also when all its requests came with one read;
// what is answered later than it was asked ends it at twice as much.
func TestAnswersThatWaitAreBounded(t *testing.T) {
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
	eventually(t, "the reader and the writer are blocked", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		most = max(most, len(c.out))
		return c.ended || c.writing && c.tooMuch() && s.Stats().Stalled.Load() > 0
	})
	most = max(most, c.waiting())
	if most > OutboundMax+bigAnswer || most < OutboundMax {
		t.Errorf("%d bytes waited, the limit is %d", most, OutboundMax)
	}
	for range 40 { // long polls that end all at once
		c.Reply(appendBig)
		most = max(most, c.waiting())
	}
	if most > 2*OutboundMax+bigAnswer {
		t.Errorf("%d bytes waited", most)
	}
	eventually(t, "the connection is closed", func() bool { return s.Stats().Conns.Load() == 0 })
	if s.Stats().OverBudget.Load() != 1 {
		t.Errorf("%d connections counted as over their budget", s.Stats().OverBudget.Load())
	}
}

// Many peers that ask and do not read hold OutboundAll together, and a share and an answer each; when they go, nothing
// is held.
func TestAnswersOfAllConnectionsAreBounded(t *testing.T) {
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
	eventually(t, "all readers and writers are blocked", func() bool {
		blocked := true
		for _, c := range conns {
			c.mu.Lock()
			blocked = blocked && (c.ended || c.writing && c.tooMuch())
			c.mu.Unlock()
		}
		most = max(most, s.Stats().Outbound.Load())
		return blocked && s.Stats().Stalled.Load() >= peers
	})
	if limit := int64(OutboundAll + peers*(outboundShare+bigAnswer)); most > limit || most < OutboundAll {
		t.Errorf("%d bytes waited, the limit is %d", most, limit)
	}
	for _, peer := range deaf {
		peer.Close()
	}
	for deadline := time.Now().Add(time.Minute); s.Stats().Outbound.Load() != 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes are held by connections that are gone", s.Stats().Outbound.Load())
		}
	}
}

// A connection that says little costs little: twenty thousand may be open.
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
		answer(t, c)
	}
	if each := (heap() - before) / conns; each > 24<<10 {
		t.Fatalf("%d bytes for each connection", each)
	}
}

// Small answers are written by Flush itself, large ones by the connection's writer. An answer behind them keeps its
// place.
func TestQueuedAnswersLeaveWithFlush(t *testing.T) {
	for _, size := range []int{10, directMax} {
		h := big{make(chan *Conn, 1)}
		s, err := Listen(Options{Name: "test", Listen: "127.0.0.1:0", Handler: h, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		peer, c := dial(t, s), <-h.conns
		for i, reply := range []func(func([]byte) []byte) bool{c.Queue, c.Queue, c.Reply} {
			reply(func(dst []byte) []byte { return append(dst, frame(bytes.Repeat([]byte{byte(i)}, size))...) })
		}
		c.Flush()
		for i := range 3 {
			if body := answer(t, peer).Body; !bytes.Equal(body, bytes.Repeat([]byte{byte(i)}, size)) {
				t.Fatalf("answer %d of %d bytes begins with %v", i, size, body[:1])
			}
		}
	}
}
