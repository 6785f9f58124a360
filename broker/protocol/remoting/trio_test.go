package remoting

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const testGroup = "broker-a"

// trio is an in-process broker group of three replicas, each with its own port, and a name server.
type trio struct {
	t       *testing.T
	names   *namesrv.Server
	members [4]*testReplica // indexed by replica ID
	closing sync.WaitGroup
}

type testReplica struct {
	trio   *trio
	id     uint64
	svc    *service.Service
	server *Server
	inbox  chan func()
	down   atomic.Bool
	stop   sync.Once
	// leaderOverride, if set, replaces the leader's address that this replica's Server sees.
	leaderOverride atomic.Pointer[string]
	registers      chan shard.Status
}

func startTrio(t *testing.T) *trio {
	t.Helper()
	g := &trio{t: t}
	var err error
	g.names, err = namesrv.Start(namesrv.Options{Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	for id := uint64(1); id <= 3; id++ {
		g.members[id] = &testReplica{trio: g, id: id, inbox: make(chan func(), 10_000),
			registers: make(chan shard.Status, 1000)}
	}
	for _, m := range g.members[1:] {
		m.start()
	}
	t.Cleanup(g.close)
	g.await("a leader with its system topics", func() bool {
		l := g.leader()
		if l == nil {
			return false
		}
		_, ok := l.svc.Admin.Group("CID_RMQ_SYS_TRANS") // the last thing that a new leader creates
		return ok
	})
	g.follow()
	return g
}

func (m *testReplica) start() {
	g := m.trio
	var err error
	m.svc, err = service.Open(context.Background(), service.Options{
		Cluster: "DefaultCluster", Broker: testGroup, NodeID: strconv.Itoa(int(m.id)),
		StoreHost: netip.MustParseAddrPort("10.0.0.1:10911"),
		FS:        vfs.NewMem(), Dir: "log", SegmentBytes: 1 << 20, Durable: true, AutoCreateTopic: true,
		AutoCreateGroup: true,
		Log:             slog.New(slog.DiscardHandler), MemberID: m.id, Voters: []uint64{1, 2, 3},
		Nodes: []uint64{1, 2, 3},
		Send:  m.send, PeerMessage: m.peerMessage,
		OnLeaderChange: func(st shard.Status) { m.registers <- st },
	})
	if err != nil {
		g.t.Fatal(err)
	}
	m.server, err = Start(m.svc, Options{
		Cluster: "DefaultCluster", Broker: testGroup, Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler),
		Leader: m.leaderAddr,
	})
	if err != nil {
		g.t.Fatal(err)
	}
	m.svc.Admin.OnTopicChange(func(names ...string) {
		changed := make([]catalog.Topic, len(names))
		for i, name := range names {
			changed[i], _ = m.svc.Admin.Topic(name)
			changed[i].Name = name
		}
		_ = g.names.Topics(namesrv.Member{Cluster: "DefaultCluster", Broker: testGroup, Addr: m.addr(),
			Term: m.svc.Shard().Term()}, changed)
	})
	go m.receiveLoop()
	go m.register()
}

// receiveLoop delivers the messages from other replicas, in order.
func (m *testReplica) receiveLoop() {
	for f := range m.inbox {
		if !m.down.Load() {
			f()
		}
	}
}

func (m *testReplica) deliver(to uint64, f func(*service.Service)) {
	o := m.trio.members[to]
	if m.down.Load() || o.down.Load() {
		return
	}
	select {
	case o.inbox <- func() { f(o.svc) }:
	default: // the inbox is full, so the message is lost
	}
}

func (m *testReplica) send(messages []*pb.Message) {
	for _, one := range messages {
		one := proto.Clone(one).(*pb.Message)
		m.deliver(one.GetTo(), func(s *service.Service) { s.Shard().Receive(one) })
	}
}

func (m *testReplica) peerMessage(to uint64, kind shard.PeerMessageKind, body []byte) {
	body = slices.Clone(body)
	m.deliver(to, func(s *service.Service) { s.Shard().PeerMessage(m.id, kind, body) })
}

// register keeps the replica registered with the name server under its current broker ID.
func (m *testReplica) register() {
	for st := range m.registers {
		if m.down.Load() {
			continue
		}
		id := int64(m.id)
		if st.Leads {
			id = 0
		}
		_ = m.trio.names.Register(namesrv.Member{Cluster: "DefaultCluster", Broker: testGroup, ID: id, Addr: m.addr(),
			Term: st.Term}, m.svc.Admin.Topics())
	}
}

func (m *testReplica) addr() string { return m.server.Addr().String() }

// leaderAddr implements Options.Leader.
func (m *testReplica) leaderAddr() (string, bool) {
	if p := m.leaderOverride.Load(); p != nil {
		return *p, true
	}
	id := m.svc.Leader()
	if id == 0 {
		return "", false
	}
	return m.trio.members[id].addr(), true
}

// crash stops the replica abruptly: none of its messages reach the others anymore.
func (m *testReplica) crash() {
	m.stop.Do(func() {
		m.down.Store(true)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = m.server.Shutdown(ctx)
		m.trio.closing.Go(func() { // Close blocks while it tries to commit its last offsets
			_ = m.svc.Close()
		})
	})
}

func (g *trio) close() {
	for _, m := range g.members[1:] {
		m.crash()
	}
	g.closing.Wait()
	for _, m := range g.members[1:] {
		close(m.registers)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = g.names.Shutdown(ctx)
}

func (g *trio) await(what string, ok func() bool) {
	g.t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			g.t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (g *trio) alive() (out []*testReplica) {
	for _, m := range g.members[1:] {
		if !m.down.Load() {
			out = append(out, m)
		}
	}
	return out
}

// leader returns the current leader, or nil.
func (g *trio) leader() *testReplica {
	for _, m := range g.alive() {
		if m.svc.Leads() {
			return m
		}
	}
	return nil
}

// follow waits until all live replicas know the leader and have caught up with it, and returns the leader.
func (g *trio) follow() *testReplica {
	g.t.Helper()
	var l *testReplica
	g.await("all replicas to follow one leader", func() bool {
		l = g.leader()
		if l == nil {
			return false
		}
		for _, m := range g.alive() {
			if m.svc.Leader() != l.id || m.svc.Shard().Applied() < l.svc.Shard().Applied() {
				return false
			}
		}
		return true
	})
	return l
}

// followers returns the live replicas other than the leader.
func (g *trio) followers() (out []*testReplica) {
	l := g.follow()
	for _, m := range g.alive() {
		if m != l {
			out = append(out, m)
		}
	}
	return out
}

func (m *testReplica) client() *client {
	c := &client{t: m.trio.t, c: rpc.Client{Addr: m.addr(), Timeout: 40 * time.Second}}
	m.trio.t.Cleanup(c.c.Close)
	return c
}

// route returns the group's addresses in a topic's route, by broker ID.
func (g *trio) route(topic string) map[string]string {
	c := rpc.Client{Addr: g.names.Addr().String(), Timeout: time.Minute}
	defer c.Close()
	f, err := c.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: topic}}, nil)
	if err != nil {
		g.t.Fatal(err)
	}
	var r namesrv.Route
	if f.Code != 0 || json.Unmarshal(f.Body, &r) != nil || len(r.Brokers) == 0 {
		return nil
	}
	return r.Brokers[0].Addrs
}

// raw is a connection on which the test writes and reads individual frames.
type raw struct {
	t *testing.T
	c net.Conn
}

func (m *testReplica) raw() raw {
	m.trio.t.Helper()
	c, err := net.Dial("tcp", m.addr())
	if err != nil {
		m.trio.t.Fatal(err)
	}
	m.trio.t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(40 * time.Second))
	return raw{m.trio.t, c}
}

func (r raw) send(typ uint8, opaque, code int32, body string, fields ...string) {
	r.t.Helper()
	w := wire.Request(nil, typ, opaque, code)
	for i := 0; i < len(fields); i += 2 {
		w.String(fields[i], fields[i+1])
	}
	if _, err := r.c.Write(append(w.End(len(body)), body...)); err != nil {
		r.t.Fatal(err)
	}
}

func (r raw) read() *wire.Frame {
	r.t.Helper()
	f, err := readFrame(r.c)
	if err != nil {
		r.t.Fatal(err)
	}
	return f
}

func readFrame(c io.Reader) (*wire.Frame, error) {
	head := make([]byte, 4)
	if _, err := io.ReadFull(c, head); err != nil {
		return nil, err
	}
	b := make([]byte, int(head[0])<<24|int(head[1])<<16|int(head[2])<<8|int(head[3]))
	if _, err := io.ReadFull(c, b); err != nil {
		return nil, err
	}
	f := &wire.Frame{}
	return f, f.Decode(b)
}

func views(t *testing.T, body []byte) (out []message.View) {
	t.Helper()
	for len(body) > 0 {
		v, err := message.Parse(body)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, v)
		body = body[len(v):]
	}
	return out
}
