package remoting

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
)

// info returns the replica's view of its broker group.
func (m *testReplica) info(t *testing.T) (g inspect.BrokerGroup) {
	t.Helper()
	a := m.client().ok(wire.BrokerGroupInfo, "")
	if err := json.Unmarshal(a.Body, &g); err != nil {
		t.Fatal(err)
	}
	return g
}

func voters(g inspect.BrokerGroup) (ids []uint64) {
	for _, m := range g.Members {
		ids = append(ids, m.ID)
	}
	return ids
}

// A leadership transfer can be requested from any replica, which relays it to the leader.
func TestTransferViaFollower(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	l, to := g.follow(), g.followers()[0]
	id := strconv.FormatUint(to.id, 10)
	g.followers()[1].client().ok(wire.BrokerGroupTransfer, "", "member", id)
	g.await("the target replica to become leader", func() bool { return g.leader() == to })
	if got := to.info(t); !got.Leads || got.Leader != to.id {
		t.Fatalf("%+v", got)
	}
	a := l.client().do(wire.BrokerGroupTransfer, "", "member", "9")
	if a.Code != service.CodeInvalidParameter {
		t.Fatalf("transfer to a replica that does not exist: code %d %s", a.Code, a.Remark)
	}
}

// Sends keep succeeding while a replica is removed, and afterward.
func TestRemoveReplicaUnderLoad(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	l, gone := g.follow(), g.followers()[0]
	c := l.client()
	c.ok(wire.SendMessageV2, "before", sendFields("orders")...)
	for add, remove := range map[string]string{"0": "0", "1": "0", "4": "0", "7": "9", "2": "2"} {
		if a := c.do(wire.BrokerGroupMembers, "", "add", add,
			"remove", remove); a.Code != service.CodeInvalidParameter {
			t.Errorf("add %s, remove %s: code %d %s", add, remove, a.Code, a.Remark)
		}
	}
	if a := c.do(wire.BrokerGroupMembers, "",
		"remove", strconv.FormatUint(l.id, 10)); a.Code != service.CodeInvalidParameter {
		t.Errorf("the leader was removed: code %d %s", a.Code, a.Remark)
	}
	c.ok(wire.BrokerGroupMembers, "", "remove", strconv.FormatUint(gone.id, 10))
	if r := l.svc.Shard().RequestedMembers(); r.Add != 0 || r.Remove != gone.id {
		t.Fatalf("stored request: %+v", r)
	}
	go func() { // what the node's executor does about it
		change := shard.MemberChange{From: l.svc.Shard().Status().Members, Remove: gone.id}
		if err := l.svc.Shard().ChangeMembership(context.Background(), change); err != nil {
			t.Error(err)
		}
	}()
	g.await("the replica to be removed", func() bool {
		c.ok(wire.SendMessageV2, "meanwhile", sendFields("orders")...)
		return !slices.Contains(voters(l.info(t)), gone.id)
	})
	gone.crash()
	c.ok(wire.SendMessageV2, "after", sendFields("orders")...)
}

// A change that was planned for other replicas must not take effect, however late it is proposed.
func TestOutdatedMemberChangeIsRejected(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	l, followers := g.follow().svc.Shard(), g.followers()
	before := l.Status().Members
	if err := l.ChangeMembership(t.Context(), shard.MemberChange{From: before, Remove: followers[0].id}); err != nil {
		t.Fatal(err)
	}
	err := l.ChangeMembership(t.Context(), shard.MemberChange{From: before, Remove: followers[1].id})
	if left := l.Status().Members.Voters; !errors.Is(err, shard.ErrMembers) || len(left) != 2 {
		t.Errorf("%v; voters %v", err, left)
	}
}

// A new leader has no progress data for its followers yet. That must not be mistaken for lag.
func TestTransferRightAfterElection(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	from := g.leader()
	for range 6 {
		to := g.members[from.id%3+1]
		if err := from.svc.Members.MoveLeader(to.id); err != nil {
			t.Fatalf("from %d to %d: %v", from.id, to.id, err)
		}
		g.await("the new leader", to.svc.Leads)
		from = to
	}
}

func TestTransferToStoppedReplica(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	l, gone := g.leader(), g.followers()[0]
	gone.crash()
	g.await("the leader to notice the stopped replica", func() bool {
		st := l.svc.Shard().Status()
		p, ok := st.Peer(gone.id)
		return ok && !p.Active
	})
	if err := l.svc.Members.MoveLeader(gone.id); err == nil || !strings.Contains(err.Text, "is not responding") {
		t.Errorf("%v", err)
	}
}
