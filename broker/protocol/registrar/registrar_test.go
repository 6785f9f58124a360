package registrar

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// broker implements Topics.
type broker struct{ sync.Map }

func topicsOf(topics ...catalog.Topic) *broker {
	b := new(broker)
	for _, t := range topics {
		b.put(t)
	}
	return b
}

func (b *broker) put(t catalog.Topic) { b.Store(t.Name, t) }

func (b *broker) Topic(name string) (catalog.Topic, bool) {
	t, ok := b.Load(name)
	if !ok {
		return catalog.Topic{}, false
	}
	return t.(catalog.Topic), true
}

func (b *broker) Topics() (all []catalog.Topic) {
	b.Range(func(_, t any) bool { all = append(all, t.(catalog.Topic)); return true })
	return all
}

func nameServer(t *testing.T, listen string) *namesrv.Server {
	t.Helper()
	s, err := namesrv.Start(namesrv.Options{Listen: listen, Log: slog.New(slog.DiscardHandler), AcceptBrokers: true})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func stop(s *namesrv.Server) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.Shutdown(ctx)
}

// routed polls a name server for a topic's route, and reports whether it appeared within the timeout.
func routed(addr, topic string, timeout time.Duration) bool {
	c := rpc.Client{Addr: addr, Timeout: time.Minute}
	defer c.Close()
	for end := time.Now().Add(timeout); ; time.Sleep(20 * time.Millisecond) {
		if f, err := c.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: topic}}, nil); err == nil && f.Code == 0 {
			return true
		}
		if time.Now().After(end) {
			return false
		}
	}
}

// A broker registers at startup, sends topic changes immediately, and registers again with a
// restarted name server.
func TestRestartedNameServerKnowsItsRoutesSoon(t *testing.T) {
	t.Parallel()
	s := nameServer(t, "127.0.0.1:0")
	addr := s.Addr().String()
	topics := topicsOf(catalog.NewTopic("broker-a", 1), catalog.NewTopic("orders", 4))
	r := Start(namesrv.Member{Cluster: "c", Broker: "broker-a", Addr: "10.0.0.1:10911"},
		[]NameServer{NewRemote(rpc.Client{Addr: addr})}, topics, slog.New(slog.DiscardHandler))
	defer r.Close()
	if !routed(addr, "orders", 0) {
		t.Fatal("Start returned before the broker was registered")
	}
	topics.put(catalog.NewTopic("late", 1))
	r.Changed("late")
	if !routed(addr, "late", 0) {
		t.Fatal("Changed returned before the name server knew the topic")
	}
	stop(s)
	s = nameServer(t, addr)
	defer stop(s)
	if !routed(addr, "orders", registerInterval/2) {
		t.Fatal("a restarted name server does not learn of the broker")
	}
}

// An unreachable name server does not prevent the broker from starting.
func TestUnreachableNameServer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	l.Close()
	r := Start(namesrv.Member{Broker: "b"}, []NameServer{NewRemote(rpc.Client{Addr: addr})}, topicsOf(),
		slog.New(slog.DiscardHandler))
	r.Changed("t")
	r.Close()
}

// stalledServer is a name server whose Register blocks until release is closed.
type stalledServer struct{ release chan struct{} }

func (s stalledServer) Register(namesrv.Member, []catalog.Topic) error { <-s.release; return nil }
func (stalledServer) Changed(namesrv.Member, []catalog.Topic) error    { return nil }
func (stalledServer) Unregister(namesrv.Member) error                  { return nil }
func (stalledServer) Knows(namesrv.Member) bool                        { return true }
func (stalledServer) String() string                                   { return "stalled" }

func TestSetIDDoesNotWaitForNameServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := stalledServer{make(chan struct{})}
		r := Start(namesrv.Member{Broker: "b", Term: 1}, []NameServer{s}, topicsOf(), slog.New(slog.DiscardHandler))
		defer r.Close()
		defer close(s.release)
		began := time.Now()
		r.SetID(1, 2)
		if waited := time.Since(began); waited != 0 {
			t.Errorf("SetID blocked for %v", waited)
		}
	})
}

// After SetID changes a replica's broker ID, the routes are updated long before the next periodic registration.
func TestSetIDUpdatesRoutes(t *testing.T) {
	s := nameServer(t, "127.0.0.1:0")
	defer stop(s)
	addr := s.Addr().String()
	topics := topicsOf(catalog.NewTopic("broker-a", 1))
	start := func(id int64, at string) *Registrar {
		m := namesrv.Member{Cluster: "c", Broker: "broker-a", ID: id, Addr: at, Term: 1}
		return Start(m, []NameServer{NewRemote(rpc.Client{Addr: addr})}, topics, slog.New(slog.DiscardHandler))
	}
	one, two := start(0, "one"), start(2, "two")
	defer two.Close()
	inRoute(t, addr, `"brokerAddrs":{"0":"one","2":"two"}`)
	one.SetID(1, 2)
	two.SetID(0, 2)
	inRoute(t, addr, `"brokerAddrs":{"0":"two","1":"one"}`)
	one.SetID(0, 1) // a stale claim to leadership
	two.SetID(0, 3)
	inRoute(t, addr, `"brokerAddrs":{"0":"two"`)
	one.Close()
	inRoute(t, addr, `"brokerAddrs":{"0":"two"}`)
}

func inRoute(t *testing.T, addr, want string) {
	t.Helper()
	c := rpc.Client{Addr: addr, Timeout: time.Minute}
	defer c.Close()
	var got string
	for end := time.Now().Add(registerInterval / 2); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		f, err := c.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: "broker-a"}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		got = string(f.Body)
		if strings.Contains(got, want) {
			return
		}
	}
	t.Fatalf("route %s, expected %s", got, want)
}

// A name server that has the group but has lost one replica learns of it again before the next
// periodic registration.
func TestNameServerThatForgotOneMember(t *testing.T) {
	t.Parallel()
	s := nameServer(t, "127.0.0.1:0")
	defer stop(s)
	topics := topicsOf(catalog.NewTopic("broker-a", 1))
	for id, at := range []string{"one", "two"} {
		m := namesrv.Member{Cluster: "c", Broker: "broker-a", ID: int64(2 * id), Addr: at}
		defer Start(m, []NameServer{NewRemote(rpc.Client{Addr: s.Addr().String()})}, topics,
			slog.New(slog.DiscardHandler)).Close()
	}
	s.Unregister(namesrv.Member{Broker: "broker-a", Addr: "two"})
	inRoute(t, s.Addr().String(), `"brokerAddrs":{"0":"one","2":"two"}`)
}

// Start does not wait for a name server that accepts connections but never responds.
func TestSilentNameServerDoesNotHoldUp(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	good := nameServer(t, "127.0.0.1:0")
	defer stop(good)
	topics := topicsOf(catalog.NewTopic("orders", 4))
	servers := []NameServer{NewRemote(rpc.Client{Addr: silent.Addr().String()}),
		NewRemote(rpc.Client{Addr: good.Addr().String()})}
	r := Start(namesrv.Member{Cluster: "c", Broker: "broker-a", Addr: "10.0.0.1:10911"}, servers, topics,
		slog.New(slog.DiscardHandler))
	defer r.Close()
	c, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if !routed(good.Addr().String(), "orders", 0) {
		t.Error("Start returned before the responsive name server knew the broker")
	}
	got := make([]byte, 1<<16)
	for {
		_ = c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if _, err := c.Read(got); err != nil {
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("Start waited until the silent name server's request had failed: %v", err)
			}
			return
		}
	}
}

// While one name server never responds, the other still knows each of twenty concurrent topic
// changes when Changed returns.
func TestSilentNameServerDoesNotHoldUpChanges(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	good := nameServer(t, "127.0.0.1:0")
	defer stop(good)
	topics := topicsOf(catalog.NewTopic("broker-a", 1))
	servers := []NameServer{NewRemote(rpc.Client{Addr: silent.Addr().String()}),
		NewRemote(rpc.Client{Addr: good.Addr().String()})}
	r := Start(namesrv.Member{Cluster: "c", Broker: "broker-a", Addr: "10.0.0.1:10911"}, servers, topics,
		slog.New(slog.DiscardHandler))
	defer r.Close()
	var all sync.WaitGroup
	for i := range 20 {
		name := "orders-" + strconv.Itoa(i)
		all.Go(func() {
			topics.put(catalog.NewTopic(name, 4))
			r.Changed(name)
			if !routed(good.Addr().String(), name, 0) {
				t.Errorf("Changed(%s) returned before the responsive name server knew the topic", name)
			}
		})
	}
	all.Wait()
}

// After a registration, the name server reports the topics as known until they change.
func TestRegisterByVersion(t *testing.T) {
	s := nameServer(t, "127.0.0.1:0")
	defer stop(s)
	m := namesrv.Member{Cluster: "c", Broker: "broker-a", Addr: "one", Term: 1}
	r := NewRemote(rpc.Client{Addr: s.Addr().String()})
	topics := []catalog.Topic{catalog.NewTopic("broker-a", 4)}
	known := func() bool {
		body, err := registration(topics)
		if err != nil {
			t.Fatal(err)
		}
		m := m
		m.Topics = body.Topics.Version
		known, ours := r.queryVersion(m)
		if !ours {
			t.Error("our name server is not recognized")
		}
		return known
	}
	if known() {
		t.Fatal("an empty name server knows the broker")
	}
	for range 2 {
		if err := r.Register(m, topics); err != nil || !known() {
			t.Fatalf("not known after registering: %v", err)
		}
	}
	topics[0].ReadQueues = 8
	if known() {
		t.Error("a changed topic was reported as known")
	}
	if err := r.Register(m, topics); err != nil || !known() {
		t.Errorf("the change was not registered: %v", err)
	}
	inRoute(t, s.Addr().String(), `"readQueueNums":8`)
}

func TestApacheLeavesItsReplacementAlone(t *testing.T) {
	s := nameServer(t, "127.0.0.1:0")
	defer stop(s)
	addr, m := s.Addr().String(), namesrv.Member{Cluster: "c", Broker: "broker-a", Addr: "10.0.0.1:10911"}
	if err := s.Register(m, []catalog.Topic{catalog.NewTopic("orders", 4)}); err != nil {
		t.Fatal(err)
	}
	Start(m, []NameServer{NewApache(addr)}, topicsOf(), slog.New(slog.DiscardHandler)).Close()
	if !routed(addr, "orders", 0) {
		t.Error("the broker's own registration is gone")
	}
}
