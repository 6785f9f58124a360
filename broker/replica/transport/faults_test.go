package transport

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// fakePeer starts a listener that completes the handshake as node 2 and passes each connection to then. It returns the
// listener's address.
func fakePeer(t testing.TB, then func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	var conns []net.Conn
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			mu.Lock()
			conns = append(conns, c)
			mu.Unlock()
			wg.Go(func() {
				id := identity{cluster: "test", node: 2, incarnation: 102, key: []byte("secret")}
				if _, err := id.accept(c); err == nil && writeVerdict(c, welcome) == nil {
					then(c)
				}
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		mu.Lock()
		for _, c := range conns {
			c.Close()
		}
		mu.Unlock()
		wg.Wait()
	})
	return l.Addr().String()
}

// dialAs connects to n, completes the handshake as node id, and returns the connection.
func dialAs(t testing.TB, n *node, id uint64) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	me := identity{cluster: "test", node: id, incarnation: 100 + id, key: []byte("secret")}
	if _, err := me.dial(c, n.opts.Node, forMessages); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestQueueForStalledPeerIsBounded(t *testing.T) {
	l := shortTimeouts()
	l.silence, l.queueBytes, l.queueMessages, l.peerMessageBytes = time.Hour, 8<<20, 100, 1<<20
	a := startNode(t, options(1), l)
	a.SetPeers(map[uint64]string{2: fakePeer(t, func(net.Conn) {})})
	testenv.Eventually(t, "connected", func() bool { return a.status(t, 2).Connected })
	// The peer never reads and the connection never times out, so a Send that blocked would hang the test.
	data := make([]byte, 1<<20)
	for i := range uint64(200) {
		a.Send("g", []*pb.Message{appendMessage(1, 2, i, data)})
		a.PeerMessage("g", 2, 0, data[:1000])
		if q := a.status(t, 2).QueuedBytes; q > 9<<20 {
			t.Fatalf("%d bytes are queued", q)
		}
	}
	if a.unreachableCount("g", 2) == 0 || a.status(t, 2).Dropped == 0 {
		t.Errorf("reported as unreachable %d times, %+v", a.unreachableCount("g", 2), a.status(t, 2))
	}
	for a.PeerMessage("g", 2, 0, data[:100_000]) {
	}
	before := a.status(t, 2).QueuedMessages
	a.Send("g", []*pb.Message{heartbeat(1, 2, 1)}) // peer messages have a separate limit from raft messages
	if after := a.status(t, 2).QueuedMessages; after != before+1 {
		t.Errorf("%d messages were queued, then %d", before, after)
	}
}

func TestStalledPeerIsDisconnected(t *testing.T) {
	t.Parallel()
	l := shortTimeouts()
	l.silence = 700 * time.Millisecond
	a := startNode(t, options(1), l)
	a.SetPeers(map[uint64]string{2: fakePeer(t, func(net.Conn) {})})
	testenv.Eventually(t, "connected", func() bool { return a.status(t, 2).Connects > 0 })
	a.Send("g", []*pb.Message{appendMessage(1, 2, 1, make([]byte, 30<<20))})
	testenv.Eventually(t, "disconnected", func() bool { return a.unreachableCount("g", 2) > 0 && a.status(t, 2).Connects > 1 })
	testenv.Eventually(t, "the timeout is logged", func() bool { return a.logged("connection ended") })
}

// freezableProxy forwards TCP connections until frozen is closed. From then on it forwards nothing, but leaves the
// connections open.
type freezableProxy struct {
	l      net.Listener
	frozen chan struct{}
}

func newFreezableProxy(t testing.TB, to string) *freezableProxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &freezableProxy{l: l, frozen: make(chan struct{})}
	var wg sync.WaitGroup
	end := make(chan struct{})
	wg.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			wg.Go(func() { h.pass(in, out) })
			wg.Go(func() { h.pass(out, in) })
			wg.Go(func() { <-end; in.Close(); out.Close() })
		}
	})
	t.Cleanup(func() { l.Close(); close(end); wg.Wait() })
	return h
}

func (h *freezableProxy) pass(from, to net.Conn) {
	b := make([]byte, 64<<10)
	for {
		n, err := from.Read(b)
		select {
		case <-h.frozen:
			return
		default:
		}
		if err != nil {
			to.Close()
			return
		}
		if _, err := to.Write(b[:n]); err != nil {
			return
		}
	}
}

func TestHalfOpenPeerIsNoticedByBothSides(t *testing.T) {
	t.Parallel()
	l := shortTimeouts()
	l.silence = 700 * time.Millisecond
	a, b := startNode(t, options(1), l), startNode(t, options(2), l)
	h := newFreezableProxy(t, b.Addr())
	a.SetPeers(map[uint64]string{2: h.l.Addr().String()})
	testenv.Eventually(t, "connected", func() bool { return a.status(t, 2).Connected && len(b.inboundNodes()) == 1 })
	a.Send("g", []*pb.Message{heartbeat(1, 2, 1)})
	testenv.Eventually(t, "arrived", func() bool { return len(b.got("g")) == 1 })
	close(h.frozen)
	testenv.Eventually(t, "the dialer notices", func() bool { return a.logged("nothing received for 700ms") })
	testenv.Eventually(t, "the acceptor notices", func() bool { return b.logged("nothing received for 700ms") })
	if a.unreachableCount("g", 2) == 0 {
		t.Error("the peer was not reported as unreachable")
	}
}

// stallingSocket delays the return of its first Close until it is closed again, as if the closing goroutine had been preempted.
type stallingSocket struct {
	net.Conn
	closes atomic.Int32
	again  chan struct{}
}

func (s *stallingSocket) Close() error {
	err := s.Conn.Close()
	switch s.closes.Add(1) {
	case 1:
		<-s.again
	case 2:
		close(s.again)
	}
	return err
}

// The reader closes the socket, so a write fails too. That must not hide why the connection has ended.
func TestAFailedReadIsReportedInsteadOfTheWriteThatItEnds(t *testing.T) {
	a := startNode(t, options(1), shortTimeouts())
	p := &peer{t: a.Transport, id: 2}
	conn, other := net.Pipe()
	defer other.Close()
	socket := &stallingSocket{Conn: conn, again: make(chan struct{})}
	defer socket.Close()
	go func() { _, _ = other.Write(appendPing(nil, kindPing, 1)) }() // only pongs are valid
	if err := p.serve(t.Context(), conn, socket); err == nil || errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want the error about the frame", err)
	}
}

// Pings keep an idle connection alive on both sides.
func TestIdleConnectionStaysOpen(t *testing.T) {
	t.Parallel()
	l := shortTimeouts()
	l.ping, l.silence = 20*time.Millisecond, time.Second
	nodes := cluster(t, l, 1, 2)
	began := time.Now()
	testenv.Eventually(t, "three timeout periods have passed", func() bool { return time.Since(began) > 3*l.silence })
	for i, n := range nodes {
		if p := n.status(t, uint64(2-i)); !p.Connected || p.Connects != 1 {
			t.Errorf("%+v", p)
		}
	}
}

// A frame that takes longer than the silence timeout to arrive does not close its connection.
func TestSlowFrameDoesNotTimeOut(t *testing.T) {
	t.Parallel()
	l := shortTimeouts()
	l.ping, l.silence = 20*time.Millisecond, time.Second
	b := startNode(t, options(2), l)
	c := dialAs(t, b, 1)
	pongs := make(chan int64, 1)
	go func() {
		n, _ := io.Copy(io.Discard, c)
		pongs <- n
	}()
	frame := encodeFrame(t, newBuilder(), "g", appendMessage(1, 2, 1, make([]byte, 100<<10)))
	for began, step := time.Now(), len(frame)/150+1; len(frame) > 0; frame = frame[min(step, len(frame)):] {
		if _, err := c.Write(frame[:min(step, len(frame))]); err != nil {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
		time.Sleep(20 * time.Millisecond) // the pace of the slow peer
	}
	testenv.Eventually(t, "arrived", func() bool { return len(b.got("g")) == 1 })
	c.Close()
	if n := <-pongs; n < 5*(frameHead+pingBody) {
		t.Errorf("the sender received only %d bytes of pongs", n)
	}
}

func newBuilder() *builder {
	b := &builder{}
	b.reset()
	return b
}

// waitClosed waits until the other side has closed the connection.
func waitClosed(t *testing.T, c net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection was not closed")
	}
}

func TestInvalidFrameClosesConnection(t *testing.T) {
	good := encodeFrame(t, newBuilder(), "g", heartbeat(1, 2, 1))
	change := func(i int, v byte) []byte { b := bytes.Clone(good); b[i] = v; return b }
	peerMessage := newBuilder()
	start := peerMessage.begin(kindPeerMessage, "g", 0)
	peerMessage.end(start)
	for name, c := range map[string]struct {
		bytes  []byte
		logged string
	}{
		"length":   {change(3, 0x7f), "exceeds the limit of 67108864"},
		"kind":     {change(4, 9), "unknown frame kind 9; the highest known kind is 4"},
		"group":    {change(5, 250), "group name of 250"},
		"reserved": {change(6, 1), "0x1 in a reserved field, expected 0"},
		"checksum": {change(40, 77), "checksum mismatch"},
		"pong":     {appendPing(nil, kindPong, 1), "unexpected pong from the dialer"},
		"wrong destination": {encodeFrame(t, newBuilder(), "g", heartbeat(1, 7, 1)),
			"raft message is addressed to node 7, this is node 2"},
		"unknown type": {encodeFrame(t, newBuilder(), "g", &pb.Message{Type: pb.MessageType(99).Enum(), To: new(uint64(2))}),
			"invalid raft message: type 99"},
		"no kind": {peerMessage.head, "empty peer message"},
	} {
		t.Run(name, func(t *testing.T) {
			b := startNode(t, options(2), shortTimeouts())
			conn := dialAs(t, b, 1)
			if _, err := conn.Write(append(bytes.Clone(good), c.bytes...)); err != nil {
				t.Fatal(err)
			}
			waitClosed(t, conn)
			testenv.Eventually(t, c.logged, func() bool { return b.logged(c.logged) })
			if len(b.got("g")) != 1 || b.Counts().Malformed != 1 || b.Counts().Reading != 0 {
				t.Errorf("%d messages arrived, %+v", len(b.got("g")), b.Counts())
			}
		})
	}
}

func TestInvalidHandshakeIsRejected(t *testing.T) {
	l := shortTimeouts()
	l.handshake = 200 * time.Millisecond
	for name, c := range map[string]struct{ bytes, logged string }{
		"HTTP": {"GET / HTTP/1.1\r\nHost: a-broker-of-contrail.example.com:10911\r\nAccept: */*\r\n\r\n",
			`starts with "GET / HT"`},
		"nothing": {"", "i/o timeout"},
		"half":    {magic, "i/o timeout"},
		"version": {helloOf(t, func(h *hello) { h.version = 7 }), "peer has protocol version 7, this node has 2"},
		"self":    {helloOf(t, func(h *hello) { h.node = 2 }), "peer claims to be node 2, this is node 2"},
		"proof": {helloOf(t, func(*hello) {}) + "\x00" + strings.Repeat("x", 32),
			"peer has a different cluster key"},
	} {
		t.Run(name, func(t *testing.T) {
			b := startNode(t, options(2), l)
			conn, err := net.Dial("tcp", b.Addr())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
			if _, err := conn.Write([]byte(c.bytes)); err != nil {
				t.Fatal(err)
			}
			waitClosed(t, conn)
			testenv.Eventually(t, c.logged, func() bool { return b.logged(c.logged) })
			if n := b.Counts(); n.Accepted != 0 || n.Rejected != 1 {
				t.Errorf("%+v", n)
			}
		})
	}
}

func helloOf(t *testing.T, f func(*hello)) string {
	t.Helper()
	id := identity{cluster: "test", node: 1, incarnation: 101}
	h := id.hello(2, forMessages)
	f(&h)
	return string(h.append(nil))
}

// The dialer closes the connection if an authenticated acceptor sends anything but valid pongs.
func TestDialerRejectsInvalidFrames(t *testing.T) {
	for name, c := range map[string]struct {
		bytes  []byte
		logged string
	}{
		"ping": {appendPing(nil, kindPing, 1), "got frame of kind 3 with 8 bytes, expected kind 4"},
		"long": {encodeFrame(t, newBuilder(), "g", heartbeat(2, 1, 1)), "got frame of kind 1"},
		"flip": {append(appendPing(nil, kindPong, 1)[:19], 1), "checksum mismatch"},
	} {
		t.Run(name, func(t *testing.T) {
			a := startNode(t, options(1), shortTimeouts())
			a.SetPeers(map[uint64]string{2: fakePeer(t, func(conn net.Conn) { _, _ = conn.Write(c.bytes) })})
			testenv.Eventually(t, c.logged, func() bool { return a.logged(c.logged) })
		})
	}
}

func TestConnectionsAreBounded(t *testing.T) {
	l := shortTimeouts()
	l.conns = 2
	b := startNode(t, options(2), l)
	dialAs(t, b, 1)
	dialAs(t, b, 3)
	c, err := net.Dial("tcp", b.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	waitClosed(t, c)
	testenv.Eventually(t, "logged", func() bool { return b.logged("too many") && b.logged("limit=2") })
}

func TestFramesBeingReadAreBounded(t *testing.T) {
	l := shortTimeouts()
	l.reading = 10_000
	b := startNode(t, options(2), l)
	c := dialAs(t, b, 1)
	if _, err := c.Write(encodeFrame(t, newBuilder(), "g", appendMessage(1, 2, 1, make([]byte, 11_000)))); err != nil {
		t.Fatal(err)
	}
	waitClosed(t, c)
	testenv.Eventually(t, "logged", func() bool { return b.logged("the limit is 10000") })
	if n := b.Counts().Reading; n != 0 {
		t.Errorf("%d bytes are still reserved", n)
	}
}

// If a node dials again before its old connection is found to be dead, the new connection replaces the old one.
func TestNewConnectionReplacesTheOldOne(t *testing.T) {
	b := startNode(t, options(2), shortTimeouts())
	first := dialAs(t, b, 1)
	second := dialAs(t, b, 1)
	waitClosed(t, first)
	if _, err := second.Write(encodeFrame(t, newBuilder(), "g", heartbeat(1, 2, 1))); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "arrived", func() bool { return len(b.got("g")) == 1 })
}

func TestTooLargeMessagesAreDropped(t *testing.T) {
	nodes := cluster(t, shortTimeouts(), 1, 2)
	nodes[0].Send("g", []*pb.Message{appendMessage(1, 2, 1, make([]byte, FrameMax))})
	if nodes[0].unreachableCount("g", 2) != 1 || !nodes[0].logged("limit=67108864") {
		t.Error("the dropped message was not reported or not logged")
	}
	if nodes[0].PeerMessage(strings.Repeat("g", 256), 2, 0, nil) {
		t.Error("a group name of 256 bytes was accepted")
	}
	nodes[0].Send("g", []*pb.Message{appendMessage(1, 2, 1, make([]byte, FrameMax-1000))})
	testenv.Eventually(t, "the largest allowed message arrives", func() bool { return len(nodes[1].got("g")) == 1 })
}

// Raft messages overtake queued peer messages.
func TestRaftMessagesOvertakePeerMessages(t *testing.T) {
	a := startNode(t, options(1), shortTimeouts())
	p := &peer{t: a.Transport, id: 2, wake: make(chan struct{}, 1), groups: map[string]struct{}{},
		raft: lane{maxBytes: 1000, maxMessages: 10}, peerMessages: lane{maxBytes: 1 << 20, maxMessages: 10}}
	for range 3 {
		p.push(&p.peerMessages, item{group: "g", size: 100_000})
	}
	p.send("g", heartbeat(1, 2, 1))
	p.send("g", heartbeat(1, 2, 2))
	if items, from := p.next(nil); len(items) != 2 || from != &p.raft {
		t.Errorf("the first write has %d items, want the 2 raft messages", len(items))
	}
	if items, from := p.next(nil); len(items) != 1 || from != &p.peerMessages {
		t.Errorf("the second write has %d items, want 1 peer message", len(items))
	}
	p.send("g", heartbeat(1, 2, 3))
	if items, from := p.next(nil); len(items) != 1 || from != &p.raft {
		t.Errorf("the third write has %d items, want 1 raft message", len(items))
	}
}

// A lane (a peer's send queue) preserves order and keeps correct counts under any interleaving of pushes and takes.
func TestLaneIsAQueue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := lane{maxBytes: 300, maxMessages: 20}
		var want []int
		bytes := 0
		for i := range rapid.IntRange(0, 300).Draw(t, "steps") {
			if rapid.IntRange(0, 2).Draw(t, "act") > 0 {
				size := rapid.IntRange(1, 400).Draw(t, "size")
				fits := len(want) == 0 || bytes+size <= 300 && len(want) < 20
				if l.push(item{kind: uint8(i), size: size}) != fits {
					t.Fatalf("push did not return %v", fits)
				}
				if fits {
					want, bytes = append(want, i), bytes+size
				}
				continue
			}
			items := l.take(nil, rapid.IntRange(1, 200).Draw(t, "take"))
			l.release(items)
			for _, it := range items {
				if it.kind != uint8(want[0]) {
					t.Fatalf("got item %d, want %d", it.kind, want[0])
				}
				want, bytes = want[1:], bytes-it.size
			}
			if l.bytes != bytes || l.messages != len(want) {
				t.Fatalf("%d bytes in %d items, want %d in %d", l.bytes, l.messages, bytes, len(want))
			}
		}
		if n := l.drop(); n != len(want) {
			t.Fatalf("%d dropped of %d", n, len(want))
		}
	})
}

func TestNoGoroutineIsLeft(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	t.Run("cluster", func(t *testing.T) {
		nodes := cluster(t, shortTimeouts(), 1, 2, 3)
		nodes[0].Send("g", everyKind(1, 2))
		nodes[2].SetPeers(map[uint64]string{9: refusingAddr(t)})
	})
}

// All kinds of messages arrive over TLS, and a peer without TLS is rejected.
func TestOverTLS(t *testing.T) {
	config := certificate(t)
	oa, ob := options(1), options(2)
	oa.TLS, ob.TLS = config, config
	a, b := startNode(t, oa, shortTimeouts()), startNode(t, ob, shortTimeouts())
	a.SetPeers(map[uint64]string{2: b.Addr()})
	testenv.Eventually(t, "connected", func() bool { return a.status(t, 2).Connected })
	want := everyKind(1, 2)
	a.Send("g", want)
	testenv.Eventually(t, "arrived", func() bool { return len(b.got("g")) == len(want) })
	equal(t, b.got("g"), want)
	plain := startNode(t, options(3), shortTimeouts())
	plain.SetPeers(map[uint64]string{2: b.Addr()})
	testenv.Eventually(t, "refused", func() bool { return plain.status(t, 2).LastError != "" })
}

// A man in the middle with a trusted certificate cannot relay the handshake, because the proofs are bound to the TLS
// session.
func TestProofsAreBoundToTheSession(t *testing.T) {
	config := certificate(t)
	ob := options(2)
	ob.TLS = config
	b := startNode(t, ob, shortTimeouts())
	l, err := tls.Listen("tcp", "127.0.0.1:0", config)
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(func() { l.Close(); wg.Wait() })
	wg.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := tls.Dial("tcp", b.Addr(), config)
			if err != nil {
				in.Close()
				continue
			}
			wg.Go(func() { _, _ = io.Copy(in, out); in.Close() })
			wg.Go(func() { _, _ = io.Copy(out, in); out.Close() })
		}
	})
	oa := options(1)
	oa.TLS = config
	a := startNode(t, oa, shortTimeouts())
	a.SetPeers(map[uint64]string{2: l.Addr().String()})
	testenv.Eventually(t, "refused", func() bool { return strings.Contains(a.status(t, 2).LastError, "different cluster key") })
	_ = a.Close()
}

// certificate returns a TLS configuration that works for both ends of a loopback connection.
func certificate(t *testing.T) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(parsed)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, RootCAs: pool}
}
