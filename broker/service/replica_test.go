package service

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// openIsolated opens one replica of a three-replica group that cannot reach the other two.
func openIsolated(t *testing.T) *Service {
	return open(t, vfs.NewMem(), "log", func(o *core.Options) {
		o.MemberID, o.Voters, o.Send = 2, []uint64{1, 2, 3}, func([]*pb.Message) {}
	})
}

func TestNonLeaderRejectsRequests(t *testing.T) {
	s := openIsolated(t) // Open does not wait for a leader
	defer s.Close()
	if s.Leads() || s.Leader() != 0 || s.BrokerID() != 2 || s.Inspect.Node().Leader {
		t.Fatalf("leads %v, leader %d, broker id %d", s.Leads(), s.Leader(), s.BrokerID())
	}
	if r := send(t, s, core.NewClient(addr, "remoting"), header("orders", "a", 0), "x"); r.Code == 0 || s.PendingPolls() != 0 {
		t.Fatalf("sent: %+v", r)
	}
	ch := make(chan *core.Error, 1)
	s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders"}, func(err *core.Error) { ch <- err })
	if err := <-ch; !err.NotLeader() || err.Code != core.CodeServiceNotAvailable ||
		!strings.Contains(err.Text, "broker-a") {
		t.Fatalf("commit: %v", err)
	}
	s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders"}, nil)
	if _, ok := s.Shard().Offsets().Get(offset.Key{Group: "g", Topic: "orders"}); ok || s.Shard().Offsets().Dirty() {
		t.Fatal("a non-leader recorded an offset")
	}
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); !err.NotLeader() {
		t.Fatalf("group: %v", err)
	}
	if r := pullOnce(s, &PullRequest{Group: "g", Topic: "orders",
		Follower: true}); r.Code != core.CodeServiceNotAvailable {
		t.Fatalf("pull: %d %s", r.Code, r.Remark)
	}
}

// When there is no leader, a follower serves pulls. If it lags behind the consumer's offset, it must not move the
// consumer back.
func TestLaggingFollowerDoesNotMoveConsumers(t *testing.T) {
	s := open(t, vfs.NewMem(), "data")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, header("orders", "a", 0), "x"))
	req := func(follower bool) *PullRequest {
		return &PullRequest{Client: c, Group: "g", Topic: "orders", Subscription: "*", Offset: 100, Follower: follower}
	}
	if r := pullOnce(s, req(true)); r.Code != core.CodePullNotFound || r.NextBegin != 100 {
		t.Errorf("a lagging follower returned %d %s, next %d", r.Code, r.Remark, r.NextBegin)
	}
	if r := pullOnce(s, req(false)); r.Code != core.CodePullOffsetMoved || r.NextBegin != 1 {
		t.Errorf("the leader returned %d %s, next %d", r.Code, r.Remark, r.NextBegin)
	}
}

func TestReplicaWithoutQuorumClosesPromptly(t *testing.T) {
	synctest.Test(t, testReplicaWithoutQuorumClosesPromptly)
}

func testReplicaWithoutQuorumClosesPromptly(t *testing.T) {
	s := openIsolated(t)
	start := time.Now()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took > 5*time.Second {
		t.Fatalf("Close took %v", took)
	}
}

// A write that may have been stored is reported as having an unknown outcome, with a code that makes producers retry.
func TestUncertainOutcomeIsReported(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	if err := s.store.Reject(shard.ErrUncertain); err.Code != core.CodeSystemError ||
		!strings.HasPrefix(err.Text, core.OutcomeUnknown) || err.NotLeader() {
		t.Fatalf("%v", err)
	}
	if err := s.store.Reject(shard.ErrNotLeader); err.Code != core.CodeServiceNotAvailable || !err.NotLeader() {
		t.Fatalf("%v", err)
	}
}

// openTrio opens a broker group with one replica on each disk, and waits for its leader. Call it inside synctest.Test.
func openTrio(t *testing.T, disks [3]*vfs.Mem, epoch shard.Epoch) (leader *Service, all []*Service) {
	var replicas [3]atomic.Pointer[Service]
	deliver := func(messages []*pb.Message) {
		for _, m := range messages {
			if to := replicas[m.GetTo()-1].Load(); to != nil {
				to.Shard().Receive(proto.CloneOf(m))
			}
		}
	}
	for i, disk := range disks {
		s := open(t, disk, "log", func(o *core.Options) {
			o.MemberID, o.Voters, o.Send, o.Epoch = uint64(i+1), []uint64{1, 2, 3}, deliver, epoch
			o.PeerMessage = func(to uint64, kind shard.PeerMessageKind, body []byte) {
				if peer := replicas[to-1].Load(); peer != nil {
					peer.Shard().PeerMessage(uint64(i+1), kind, slices.Clone(body))
				}
			}
		})
		replicas[i].Store(s)
		all = append(all, s)
	}
	time.Sleep(time.Minute)
	i := slices.IndexFunc(all, (*Service).Leads)
	if i < 0 {
		closeAll(all)
		t.Fatal("no leader")
	}
	return all[i], all
}

func closeAll(replicas []*Service) {
	for _, s := range replicas {
		s.Close()
	}
}
