package service

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func reopened(t *testing.T, s *Service, fs vfs.FS, change ...func(*core.Options)) *Service {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs, "log", change...)
	t.Cleanup(func() { s.Close() })
	return s
}

func sendToOrders(t *testing.T, s *Service, n int) {
	t.Helper()
	for range n {
		ok(t, send(t, s, core.NewClient(addr, "remoting"), header("orders", "a", 0), "parcel"))
	}
}

func pullAs(s *Service, client string, at int64) *PullResult {
	c := core.NewClient(addr, "remoting")
	c.SetIdentity(core.Identity{ClientID: client})
	return pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: at, Subscription: "*"})
}

type twoBroadcasters struct{ core.NoClients }

func (twoBroadcasters) Group(name string) (inspect.Group, bool) {
	return inspect.Group{Name: name, Online: true, Model: "BROADCASTING", Members: []inspect.Member{{ClientID: "a"}, {ClientID: "b"}}}, true
}

// The consumers name no topic in a heartbeat, like a DefaultLitePullConsumer with assign.
func TestRecreatedTopicIsReadFromItsStart(t *testing.T) {
	for _, clients := range [][]string{{"a"}, {"a", "b"}} {
		fs := vfs.NewMem()
		s := open(t, fs, "log")
		sendToOrders(t, s, 2)
		pullAs(s, "a", 2)
		if err := s.Admin.DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		s = reopened(t, s, fs)
		if len(clients) > 1 {
			s.SetMembership(twoBroadcasters{})
		}
		sendToOrders(t, s, 3)
		for _, client := range clients {
			if r := pullAs(s, client, 2); r.Code != core.CodePullOffsetMoved || r.NextBegin != 0 {
				t.Errorf("%s of %v: the old offset gets code %d and offset %d", client, clients, r.Code, r.NextBegin)
			}
			if first, next := pullAs(s, client, 0), pullAs(s, client, 3); first.Messages != 3 || next.Code != core.CodePullNotFound {
				t.Errorf("%s of %v: got %d messages, and then code %d", client, clients, first.Messages, next.Code)
			}
		}
	}
}

func TestBroadcastingGroupHasNoBacklogAfterARestart(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log")
	sendToOrders(t, s, 5)
	commit := func(offset int64, at time.Time) {
		done := make(chan *core.Error, 1)
		s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders", Offset: offset, Client: "a", AtMicros: at.UnixMicro()}, func(err *core.Error) { done <- err })
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	expect := func(when string, backlog int64) {
		s = reopened(t, s, fs)
		if g, _ := s.Inspect.Group("g"); g.LagMessages != backlog {
			t.Errorf("%s: the backlog is %d, want %d", when, g.LagMessages, backlog)
		}
	}
	commit(1, time.Now())
	s.Admin.NoteModel(t.Context(), "g", true)
	expect("broadcasting", 0)
	s.Admin.NoteModel(t.Context(), "g", false)
	expect("clustering again", 4)
	s.Admin.NoteModel(t.Context(), "g", true)
	commit(2, time.Now().Add(time.Second))
	expect("after a commit without a heartbeat", 3)
}

// topicSiblings are two broker groups, one of which may lack a leader.
type topicSiblings struct {
	shard.Siblings
	mu         sync.Mutex
	leaderless string
	created    []string
}

func (*topicSiblings) Names() []string { return []string{"broker-b", "broker-c"} }

func (o *topicSiblings) EnsureTopic(broker string, t catalog.Topic) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if broker == o.leaderless {
		return errors.New("no leader")
	}
	o.created = append(o.created, t.Name+" in "+broker)
	return nil
}

func TestNewTopicReachesAGroupThatHadNoLeader(t *testing.T) {
	fs, others := vfs.NewMem(), &topicSiblings{leaderless: "broker-c"}
	with := func(o *core.Options) { o.Siblings = others }
	s := open(t, fs, "log", with)
	for i, topic := range []string{"orders", "gone"} {
		ok(t, send(t, s, core.NewClient(addr, "remoting"), header(topic, "a", 0), "parcel"))
		testenv.Eventually(t, "the note", func() bool { return len(s.Admin.unreached.all()) == i+1 })
	}
	if err := s.Admin.DeleteTopic(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	s = reopened(t, s, fs, with)
	others.leaderless = ""
	s.store.Workers.Go(func() { s.Admin.spreadLater(others) }) // as in a replicated group, whose new leader resumes
	s.Admin.resumeSpreading()
	testenv.Eventually(t, "the end of the notes", func() bool { return len(s.Admin.unreached.all()) == 0 })
	if want := []string{"orders in broker-b", "gone in broker-b", "orders in broker-c"}; !slices.Equal(others.created, want) {
		t.Errorf("created %q, want %q", others.created, want)
	}
}
