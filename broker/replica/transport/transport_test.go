package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// node is a transport that records the calls to its callbacks.
type node struct {
	*Transport
	mu           sync.Mutex
	messages     map[string][]*pb.Message
	peerMessages []string
	unreachable  map[string]int
	lines        []string
}

// Handle implements slog.Handler and records each log line.
func (n *node) Handle(_ context.Context, r slog.Record) error {
	var b strings.Builder
	b.WriteString(r.Message)
	r.Attrs(func(a slog.Attr) bool { fmt.Fprintf(&b, " %v", a); return true })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, b.String())
	return nil
}

func (n *node) Enabled(context.Context, slog.Level) bool { return true }
func (n *node) WithAttrs([]slog.Attr) slog.Handler       { return n }
func (n *node) WithGroup(string) slog.Handler            { return n }

func shortTimeouts() limits {
	l := defaults()
	l.ping, l.silence, l.backoffMin, l.backoffMax = 50*time.Millisecond, 2*time.Second, 10*time.Millisecond,
		50*time.Millisecond
	return l
}

func options(id uint64) Options {
	return Options{Cluster: "test", Node: id, Incarnation: 100 + id, Listen: "127.0.0.1:0", Key: []byte("secret")}
}

func startNode(t testing.TB, o Options, l limits) *node {
	t.Helper()
	n := &node{messages: map[string][]*pb.Message{}, unreachable: map[string]int{}}
	o.Log = slog.New(n)
	o.Message = func(group string, m *pb.Message) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.messages[group] = append(n.messages[group], m)
	}
	o.PeerMessage = func(group string, from uint64, kind uint8, body []byte) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.peerMessages = append(n.peerMessages, fmt.Sprintf("%s %d %d %s", group, from, kind, body))
	}
	o.Unreachable = func(group string, to uint64) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.unreachable[fmt.Sprint(group, " ", to)]++
	}
	var err error
	n.Transport, err = start(o, l)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	return n
}

func (n *node) got(group string) []*pb.Message {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.messages[group]
}

func (n *node) unreachableCount(group string, to uint64) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unreachable[fmt.Sprint(group, " ", to)]
}

func (n *node) logged(text string) bool { return n.count(text) > 0 }

func (n *node) count(text string) (times int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.lines {
		if strings.Contains(l, text) {
			times++
		}
	}
	return times
}

func (n *node) status(t testing.TB, id uint64) PeerStatus {
	t.Helper()
	for _, p := range n.Peers() {
		if p.ID == id {
			return p
		}
	}
	t.Fatalf("node %d is not a peer", id)
	return PeerStatus{}
}

// cluster starts nodes that know each other and waits until all are connected.
func cluster(t testing.TB, l limits, ids ...uint64) []*node {
	t.Helper()
	var nodes []*node
	addrs := map[uint64]string{}
	for _, id := range ids {
		n := startNode(t, options(id), l)
		nodes, addrs[id] = append(nodes, n), n.Addr()
	}
	for _, n := range nodes {
		n.SetPeers(addrs)
	}
	for _, n := range nodes {
		testenv.Eventually(t, "all connected", func() bool {
			for _, p := range n.Peers() {
				if !p.Connected || !p.Inbound {
					return false
				}
			}
			return len(n.Peers()) == len(ids)-1
		})
	}
	return nodes
}

func heartbeat(from, to, term uint64) *pb.Message {
	return &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(from), To: new(to), Term: new(term)}
}

func appendMessage(from, to, index uint64, datas ...[]byte) *pb.Message {
	m := &pb.Message{Type: pb.MsgApp.Enum(), From: new(from), To: new(to), Term: new(uint64(3)),
		LogTerm: new(uint64(2)),
		Index:   new(index), Commit: new(index)}
	for i, d := range datas {
		m.Entries = append(m.Entries,
			&pb.Entry{Term: new(uint64(3)), Index: new(index + uint64(i) + 1), Type: pb.EntryNormal.Enum(), Data: d})
	}
	return m
}

// everyKind returns one message of each raft type, plus edge cases.
func everyKind(from, to uint64) []*pb.Message {
	var ms []*pb.Message
	for typ := range pb.MessageType_name {
		ms = append(ms, &pb.Message{Type: pb.MessageType(typ).Enum(), From: new(from), To: new(to),
			Term: new(uint64(7)), Index: new(uint64(9)),
			Vote: new(uint64(2)), Reject: new(true), RejectHint: new(uint64(11)), Context: []byte("context")})
	}
	big := bytes.Repeat([]byte("0123456789abcdef"), 200_000)
	return append(ms,
		appendMessage(from, to, 10, big, nil, []byte{}, []byte("small"), big[:700], big[5:]),
		appendMessage(from, to, 20),
		&pb.Message{To: new(to)},
		&pb.Message{To: new(to), Entries: []*pb.Entry{{}, {Type: pb.EntryConfChangeV2.Enum()}}},
		&pb.Message{Type: pb.MsgSnap.Enum(), From: new(from), To: new(to), Term: new(uint64(7)),
			Snapshot: &pb.Snapshot{Data: big[:5000],
				Metadata: &pb.SnapshotMetadata{Index: new(uint64(5)), Term: new(uint64(4)),
					ConfState: &pb.ConfState{Voters: []uint64{1, 2, 3}}}}},
		&pb.Message{Type: pb.MsgSnap.Enum(), To: new(to), Snapshot: &pb.Snapshot{}, Context: big[:1000]},
	)
}

func equal(t *testing.T, got, want []*pb.Message) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%d messages arrived, %d were sent", len(got), len(want))
	}
	for i := range want {
		if !proto.Equal(got[i], want[i]) {
			t.Fatalf("message %d, %v, arrived as\n%.300v, want\n%.300v", i, want[i].GetType(), got[i], want[i])
		}
	}
}

func TestMessagesOfAllTypesArriveInOrderPerGroup(t *testing.T) {
	nodes := cluster(t, shortTimeouts(), 1, 2, 3)
	want := map[string][]*pb.Message{}
	for i, from := range nodes {
		for j, to := range nodes {
			if i == j {
				continue
			}
			group := fmt.Sprintf("%d to %d", i+1, j+1)
			want[group] = everyKind(uint64(i+1), uint64(j+1))
			from.Send(group, want[group])
			if !from.PeerMessage(group, uint64(j+1), 5, []byte("body")) {
				t.Fatal("peer message dropped")
			}
			testenv.Eventually(t, group, func() bool { return len(to.got(group)) == len(want[group]) })
			equal(t, to.got(group), want[group])
		}
	}
	for _, n := range nodes {
		testenv.Eventually(t, "two peer messages each",
			func() bool { n.mu.Lock(); defer n.mu.Unlock(); return len(n.peerMessages) == 2 })
		n.mu.Lock()
		if len(n.unreachable) > 0 || n.Counts().Malformed > 0 {
			t.Errorf("reported as unreachable: %v, %+v", n.unreachable, n.Counts())
		}
		n.mu.Unlock()
	}
	nodes[1].mu.Lock()
	defer nodes[1].mu.Unlock()
	if got := nodes[1].peerMessages[0]; got != "1 to 2 1 5 body" {
		t.Errorf("peer message arrived as %q", got)
	}
}

func TestManyGroupsKeepTheirOrder(t *testing.T) {
	nodes := cluster(t, shortTimeouts(), 1, 2)
	const each = 500
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			for i := range uint64(each) {
				nodes[0].Send(fmt.Sprint("g", g), []*pb.Message{appendMessage(1, 2, i, make([]byte, i), nil)})
			}
		})
	}
	wg.Wait()
	for g := range 4 {
		group := fmt.Sprint("g", g)
		testenv.Eventually(t, group, func() bool { return len(nodes[1].got(group)) == each })
		for i, m := range nodes[1].got(group) {
			if m.GetIndex() != uint64(i) || len(m.Entries[0].Data) != i {
				t.Fatalf("message %d of %s is %d", i, group, m.GetIndex())
			}
		}
	}
	// The sender counts a batch after writing it, so its messages can arrive first.
	testenv.Await(t, "both sides to count the messages", func() error {
		p, q := nodes[0].status(t, 2), nodes[1].status(t, 1)
		allSent := p.SentMessages == 4*each && p.QueuedBytes == 0 && p.QueuedMessages == 0 && p.Dropped == 0
		allReceived := q.ReceivedMessages == 4*each && q.ReceivedBytes == p.SentBytes
		if !allSent || !allReceived {
			return fmt.Errorf("sent %+v, received %+v", p, q)
		}
		return nil
	})
}

// Send writes a short message directly if nothing else is queued. If the socket takes only part of it, the writer
// goroutine sends the rest before any later message.
func TestPartialDirectWriteKeepsOrder(t *testing.T) {
	nodes := cluster(t, shortTimeouts(), 1, 2)
	const count = 400
	nodes[1].mu.Lock() // blocks the receiver's callback, so that it stops reading
	for i := range uint64(count) {
		data := bytes.Repeat([]byte{byte(i)}, maxDirect-1000+int(i))
		nodes[0].Send("g", []*pb.Message{appendMessage(1, 2, i, data)})
		if i%7 == 0 {
			// Let the queue drain, so that the next message is written directly while the socket has space.
			time.Sleep(time.Millisecond)
		}
	}
	nodes[1].mu.Unlock()
	testenv.Eventually(t, "all", func() bool { return len(nodes[1].got("g")) == count })
	for i, m := range nodes[1].got("g") {
		if data := m.Entries[0].Data; m.GetIndex() != uint64(i) || len(data) != maxDirect-1000+i || data[0] != byte(i) ||
			data[len(data)-1] != byte(i) {
			t.Fatalf("message %d is %d, with %d bytes", i, m.GetIndex(), len(data))
		}
	}
}

func TestRoundTripIsMeasured(t *testing.T) {
	nodes := cluster(t, shortTimeouts(), 1, 2)
	testenv.Eventually(t, "a pong", func() bool { return nodes[0].status(t, 2).RoundTrip > 0 })
}

func TestMessagesForUnknownPeersAreCounted(t *testing.T) {
	n := startNode(t, options(1), shortTimeouts())
	n.SetPeers(map[uint64]string{1: n.Addr()})
	n.Send("g", []*pb.Message{heartbeat(1, 1, 1), heartbeat(1, 9, 1), {}})
	if n.PeerMessage("g", 1, 0, nil) || n.PeerMessage("g", 9, 0, nil) {
		t.Error("a peer message for a non-peer was queued")
	}
	if c := n.Counts(); c.UnknownPeer != 5 {
		t.Errorf("%+v", c)
	}
	if len(n.Peers()) != 0 {
		t.Errorf("a node is its own peer: %+v", n.Peers())
	}
}

func TestPeerMayRestartOnItsAddress(t *testing.T) {
	nodes := cluster(t, shortTimeouts(), 1, 2)
	addr := nodes[1].Addr()
	nodes[0].Send("g", []*pb.Message{heartbeat(1, 2, 1)})
	testenv.Eventually(t, "arrived", func() bool { return len(nodes[1].got("g")) == 1 })
	_ = nodes[1].Close()
	testenv.Eventually(t, "reported as unreachable", func() bool { return nodes[0].unreachableCount("g", 2) > 0 })
	o := options(2)
	o.Listen = addr
	again := startNode(t, o, shortTimeouts())
	testenv.Eventually(t, "connected again", func() bool { return nodes[0].status(t, 2).Connected })
	testenv.Eventually(t, "arrived", func() bool {
		nodes[0].Send("g", []*pb.Message{heartbeat(1, 2, 2)})
		return len(again.got("g")) > 0
	})
	if p := nodes[0].status(t, 2); p.Connects != 2 || p.LastError == "" {
		t.Errorf("%+v", p)
	}
}

func TestPeerIsFoundAtItsNewAddressAtOnce(t *testing.T) {
	l := shortTimeouts()
	l.backoffMin, l.backoffMax = time.Hour, time.Hour
	a, b := startNode(t, options(1), l), startNode(t, options(2), l)
	a.SetPeers(map[uint64]string{2: refusingAddr(t)})
	testenv.Eventually(t, "refused", func() bool { return a.status(t, 2).LastError != "" })
	a.SetPeers(map[uint64]string{2: b.Addr()})
	testenv.Eventually(t, "connected", func() bool { return a.status(t, 2).Connected })
	o := options(2)
	c := startNode(t, o, l)
	a.SetPeers(map[uint64]string{2: c.Addr()})
	testenv.Eventually(t, "connected elsewhere", func() bool { p := a.status(t, 2); return p.Connected && p.Connects == 2 })
	if p := a.status(t, 2); p.LastError != errMoved.Error() {
		t.Errorf("%+v", p)
	}
	c.SetPeers(map[uint64]string{1: a.Addr()})
	testenv.Eventually(t, "connected back", func() bool { return len(a.inboundNodes()) == 1 })
	a.SetPeers(nil)
	testenv.Eventually(t, "the removed peer is disconnected", func() bool { return c.status(t, 1).LastError != "" })
	testenv.Eventually(t, "disconnected", func() bool { return len(a.Peers()) == 0 && len(c.inboundNodes()) == 0 })
}

// When a restarted peer connects, the node dials it back immediately instead of waiting for its backoff.
func TestInboundConnectionSkipsBackoff(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, o := shortTimeouts(), options(2)
	o.Listen = free.Addr().String()
	free.Close()
	l.backoffMin, l.backoffMax = time.Hour, time.Hour
	a := startNode(t, options(1), l)
	a.SetPeers(map[uint64]string{2: o.Listen})
	testenv.Eventually(t, "refused", func() bool { return a.status(t, 2).LastError != "" })
	b := startNode(t, o, l)
	b.SetPeers(map[uint64]string{1: a.Addr()})
	testenv.Eventually(t, "connected", func() bool { return a.status(t, 2).Connected })
}

func (n *node) inboundNodes() (ids []uint64) {
	n.Transport.mu.Lock()
	defer n.Transport.mu.Unlock()
	for id := range n.inbounds {
		ids = append(ids, id)
	}
	return ids
}

// Messages that were queued for a failed connection are dropped, not sent on the next one.
func TestQueueEndsWithItsConnection(t *testing.T) {
	l := shortTimeouts()
	l.backoffMin, l.backoffMax = 300*time.Millisecond, 300*time.Millisecond
	a := startNode(t, options(1), l)
	a.SetPeers(map[uint64]string{2: refusingAddr(t)})
	testenv.Eventually(t, "refused", func() bool { return a.status(t, 2).LastError != "" })
	a.Send("g", []*pb.Message{heartbeat(1, 2, 1)})
	if !a.PeerMessage("other", 2, 1, nil) {
		t.Error("peer message dropped")
	}
	testenv.Eventually(t, "reported as unreachable",
		func() bool { return a.unreachableCount("g", 2) > 0 && a.unreachableCount("other", 2) > 0 })
	if p := a.status(t, 2); p.QueuedBytes != 0 || p.Dropped != 2 {
		t.Errorf("%+v", p)
	}
}

func TestKeyIsNeededBeyondLoopback(t *testing.T) {
	o := options(1)
	o.Listen, o.Key = "0.0.0.0:0", nil
	o.Message, o.PeerMessage, o.Unreachable = func(string, *pb.Message) {}, func(string, uint64, uint8, []byte) {},
		func(string, uint64) {}
	if _, err := Start(o); err == nil || !strings.Contains(err.Error(), "a cluster key is required") ||
		!strings.Contains(err.Error(), ":") {
		t.Errorf("started: %v", err)
	}
	o.Listen = "127.0.0.1:0"
	n, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	_ = n.Close()
	_ = n.Close()
	n.Send("g", []*pb.Message{heartbeat(1, 2, 1)})
	n.SetPeers(map[uint64]string{2: refusingAddr(t)})
	if _, err := Start(Options{}); err == nil || strings.Count(err.Error(), "\n") != 3 {
		t.Errorf("options with four mistakes: %v", err)
	}
}

// rejectedPair starts two nodes with options modified by fa and fb, and waits until the first has failed to connect to
// the second.
func rejectedPair(t *testing.T, l limits, fa, fb func(*Options)) (a, b *node) {
	t.Helper()
	oa, ob := options(1), options(2)
	fa(&oa)
	fb(&ob)
	a, b = startNode(t, oa, l), startNode(t, ob, l)
	a.SetPeers(map[uint64]string{2: b.Addr()})
	a.Send("g", []*pb.Message{heartbeat(1, 2, 1)})
	testenv.Eventually(t, "refused", func() bool { return a.status(t, 2).LastError != "" && a.unreachableCount("g", 2) > 0 })
	return a, b
}

func TestHandshakeRejectionsAreLogged(t *testing.T) {
	nothing := func(*Options) {}
	vet := func(o *Options) {
		o.Vet = func(node, incarnation uint64) error {
			return fmt.Errorf("node %d was wiped: incarnation %d", node, incarnation)
		}
	}
	for name, c := range map[string]struct {
		a, b              func(*Options)
		logged, lastError string // expected in the rejecting node's log, and in the dialer's LastError
		dialerRejects     bool   // the dialer is the one that rejects
	}{
		"key": {nothing, func(o *Options) { o.Key = []byte("other") }, "peer has a different cluster key",
			"different cluster key", true},
		"key that only the peer accepts": {nothing, func(o *Options) { o.Key, o.SecondaryKey = []byte("new"), o.Key },
			"peer has a different cluster key", "different cluster key", true},
		"no key": {nothing, func(o *Options) { o.Key = nil }, "peer has a different cluster key",
			"different cluster key", true},
		"cluster": {nothing, func(o *Options) { o.Cluster = "b" }, `peer is in cluster "test", this node is in "b"`,
			"cluster name mismatch", false},
		"node": {nothing, func(o *Options) { o.Node = 3 }, "peer expects node 2, this is node 3", "node ID mismatch",
			false},
		"acceptor":   {nothing, vet, "node 1 was wiped: incarnation 101", "not accepted", false},
		"dialer":     {vet, nothing, "node 2 was wiped: incarnation 102", "node 2 was wiped", true},
		"both wiped": {vet, vet, "was wiped", "was wiped", true},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := rejectedPair(t, shortTimeouts(), c.a, c.b)
			rejecter := b
			if c.dialerRejects {
				rejecter = a
			}
			testenv.Eventually(t, c.logged, func() bool { return rejecter.logged(c.logged) })
			if p := a.status(t, 2); !strings.Contains(p.LastError, c.lastError) || p.Connected {
				t.Errorf("status is %+v", p)
			}
			testenv.Eventually(t, "tried again", func() bool { return b.Counts().Rejected >= 3 })
			if n := rejecter.count(c.logged); n != 1 {
				t.Errorf("logged %d times", n)
			}
			if b.Counts().Accepted != 0 || len(b.got("g")) != 0 {
				t.Errorf("accepted: %+v", b.Counts())
			}
		})
	}
}

// If an acceptor echoes the handshake, the dialer must not accept its own proof as the peer's.
func TestProofIsNotReflected(t *testing.T) {
	id := identity{cluster: "test", node: 1, key: []byte("k")}
	d, a := id.hello(2, forMessages), id.hello(1, forMessages)
	x, y := d.append(nil), a.append(nil)
	binding := make([]byte, 32)
	one, two := prove(id.key, roleDialer, binding, x, y), prove(id.key, roleAcceptor, binding, x, y)
	if bytes.Equal(one, two) || bytes.Equal(prove(id.key, roleAcceptor, binding, y, x), one) {
		t.Error("proofs of two roles are equal")
	}
	echo := id.hello(1, forMessages)
	if err := id.check(nil, &echo, 2); err == nil {
		t.Error("a node accepts itself")
	}
}

// Changing any field of a hello, the first message of the handshake, changes the proof that a node has the cluster
// key.
func TestProofCoversTheHello(t *testing.T) {
	id := identity{cluster: "test", node: 1, key: []byte("k")}
	base := id.hello(2, forMessages)
	seen := map[string]bool{}
	for _, f := range []func(*hello){func(*hello) {}, func(h *hello) { h.node++ }, func(h *hello) { h.to++ },
		func(h *hello) { h.incarnation++ },
		func(h *hello) { h.nonce[31]++ }, func(h *hello) { h.cluster = "tesu" }, func(h *hello) { h.version++ }} {
		h := base
		f(&h)
		seen[string(prove(id.key, roleDialer, nil, h.append(nil), base.append(nil)))] = true
		seen[string(prove(id.key, roleDialer, nil, base.append(nil), h.append(nil)))] = true
	}
	if len(seen) != 13 { // six changes to each of the two hellos, plus the unchanged pair
		t.Errorf("%d different proofs", len(seen))
	}
}

var errTest = errors.New("test")

var _ net.Listener = (*flakyListener)(nil)

// flakyListener is a listener whose first Accept fails.
type flakyListener struct {
	net.Listener
	once sync.Once
}

func (f *flakyListener) Accept() (net.Conn, error) {
	var err error
	f.once.Do(func() { err = errTest })
	if err != nil {
		return nil, err
	}
	return f.Listener.Accept()
}

func TestAcceptContinuesAfterError(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o := options(2)
	o.Listener = &flakyListener{Listener: l}
	a, b := startNode(t, options(1), shortTimeouts()), startNode(t, o, shortTimeouts())
	a.SetPeers(map[uint64]string{2: b.Addr()})
	testenv.Eventually(t, "connected", func() bool { return a.status(t, 2).Connected })
	if !b.logged("accept failed err=test") {
		t.Error("the error was not logged")
	}
}

// refusingAddr returns a loopback address that refuses connections until the test ends. It is the local end of an open
// connection, so no other test can start listening on it.
func refusingAddr(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c.LocalAddr().String()
}
