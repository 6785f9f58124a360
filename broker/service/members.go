package service

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

const (
	confChangeTimeout = 10 * time.Second // time to commit one configuration change
	moveTimeout       = time.Second
	finishTimeout     = time.Second
	learnEvery        = 500 * time.Millisecond
	learnReportEvery  = 10 * time.Second // interval between progress events for a learner
	learnTimeout      = 24 * time.Hour   // how long a new replica may take to catch up
)

// Members manages the replicas of the broker group.
type Members struct {
	// Retired is set while new messages should go to other broker groups. Those that still arrive are stored.
	Retired atomic.Bool

	store    *core.Store
	changing atomic.Bool
}

// MoveLeader starts a leadership transfer to another replica. It waits up to moveTimeout for that
// replica to catch up.
func (s *Members) MoveLeader(to uint64) *core.Error {
	if err := s.store.LeaderOnly(); err != nil {
		return err
	}
	st := s.awaitCaughtUp(to)
	p, _ := st.Peer(to)
	switch {
	case !slices.Contains(st.Members.Voters, to):
		return core.Reject(core.CodeInvalidParameter, "node %d cannot lead broker group %s: its voting replicas are on nodes %v", to,
			s.store.Opts.Broker,
			st.Members.Voters)
	case st.Lead == to:
		return nil
	case !st.Leads:
		return core.Reject(core.CodeSystemBusy, "the leader of broker group %s has just changed; try again",
			s.store.Opts.Broker)
	case !p.Active || p.Match == 0:
		return core.Reject(core.CodeInvalidParameter,
			"node %d is not responding to the leader: it must be running and caught up before it can lead", to)
	case p.Unfit != "" && st.Unfit == "":
		return core.Reject(core.CodeInvalidParameter, "node %d should not lead now (%s): see contrail cluster status", to, p.Unfit)
	case !p.CaughtUp(st.Commit):
		return core.Reject(core.CodeInvalidParameter,
			"node %d is at entry %d of %d: it must catch up before it can lead",
			to, p.Match, st.Commit)
	}
	s.store.Event(journal.NewEvent(journal.LeaderMoving, "broker", s.store.Opts.Broker, "replica", to, "leader", st.ID))
	s.store.Shard.Transfer(to)
	return nil
}

// awaitCaughtUp waits until replica id is the leader, has caught up or is not a voter, for at most
// moveTimeout, and returns the status. Waiting is needed because peer progress is refreshed only
// once per tick, so a new leader initially has none.
func (s *Members) awaitCaughtUp(id uint64) shard.Status {
	for end := time.Now().Add(moveTimeout); ; time.Sleep(shard.TickInterval / 5) {
		st := s.store.Shard.Status()
		p, _ := st.Peer(id)
		if st.Lead == id || st.Leads && p.CaughtUp(st.Commit) || !slices.Contains(st.Members.Voters, id) ||
			time.Now().After(end) {
			return st
		}
	}
}

// Change starts adding a replica, removing one, or replacing one with another. An ID of 0 means
// none. The change continues in the background and reports its progress as events.
func (s *Members) Change(add, remove uint64) *core.Error {
	if err := s.store.LeaderOnly(); err != nil {
		return err
	}
	if !s.startChange() {
		return core.Reject(core.CodeSystemBusy, "another change of the replicas of broker group %s is in progress",
			s.store.Opts.Broker)
	}
	if err := s.checkChange(add, remove); err != nil {
		s.changing.Store(false)
		return err
	}
	s.progress(inspect.Running, 0, journal.ReplicasChanging, "add", add, "remove", remove)
	go func() {
		defer s.changing.Store(false)
		if err := s.changeMembers(add, remove); err != nil {
			s.store.Opts.Log.Warn("cannot change the replicas", "broker", s.store.Opts.Broker, "add", add, "remove", remove,
				"err", err)
			s.progress(inspect.Failed, 0, journal.ReplicasNotChanged, "add", add, "remove", remove, "error", err)
			return
		}
		s.progress(inspect.Done, 100, journal.ReplicasChanged, "add", add, "remove", remove)
	}()
	return nil
}

// startChange sets s.changing and reports whether it succeeded. If a change is already in progress, it waits up to
// finishTimeout for it to end, because a client may see the result of that change on a follower just before the leader
// clears the flag.
func (s *Members) startChange() bool {
	for end := time.Now().Add(finishTimeout); !s.changing.CompareAndSwap(false, true); time.Sleep(shard.TickInterval / 5) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func (s *Members) progress(state string, percent int, code string, fields ...any) {
	broker := s.store.Opts.Broker
	s.store.Event(journal.NewEvent(code,
		append(fields, "broker", broker, "subject", broker, "state", state, "percent", min(percent, 100))...))
}

func (s *Members) checkChange(add, remove uint64) *core.Error {
	st := s.store.Shard.Status()
	voters := st.Members.Voters
	switch {
	case !s.store.Replicated():
		return core.Reject(core.CodeInvalidParameter, "replication is not configured on this node")
	case add == 0 && remove == 0 || add == remove:
		return core.Reject(core.CodeInvalidParameter,
			"add %d, remove %d: specify a node to add, a node to remove, or two different nodes", add, remove)
	case add != 0 && len(s.store.Opts.Nodes) > 0 && !slices.Contains(s.store.Opts.Nodes, add):
		return core.Reject(core.CodeInvalidParameter, "node %d is not in the cluster, whose nodes are %v", add,
			s.store.Opts.Nodes)
	case add != 0 && slices.Contains(voters, add):
		return core.Reject(core.CodeInvalidParameter, "node %d already has a replica of broker group %s (replicas: %v)", add,
			s.store.Opts.Broker,
			voters)
	case remove != 0 && !slices.Contains(voters, remove) && !slices.Contains(st.Members.Learners, remove):
		return core.Reject(core.CodeInvalidParameter, "node %d has no replica of broker group %s (replicas: %v)", remove,
			s.store.Opts.Broker,
			voters)
	case remove == st.ID:
		return core.Reject(core.CodeInvalidParameter, "node %d leads broker group %s: move the leader first", remove,
			s.store.Opts.Broker)
	case add == 0 && len(voters) == 1:
		return core.Reject(core.CodeInvalidParameter, "node %d has the last replica of broker group %s", remove,
			s.store.Opts.Broker)
	case add == 0 && !s.awaitMajority(remove):
		return core.Reject(core.CodeInvalidParameter,
			"without node %d, too few replicas of broker group %s would be running: start or remove the others first (replicas: %v)",
			remove, s.store.Opts.Broker, voters)
	}
	return nil
}

// awaitMajority waits up to moveTimeout for keepsMajority, because a busy replica can be silent for a moment.
func (s *Members) awaitMajority(removed uint64) bool {
	for end := time.Now().Add(moveTimeout); time.Now().Before(end); time.Sleep(shard.TickInterval / 5) {
		if st := s.store.Shard.Status(); keepsMajority(&st, removed) {
			return true
		}
	}
	return false
}

// keepsMajority reports whether most of the voters other than removed respond to the leader.
func keepsMajority(st *shard.Status, removed uint64) bool {
	voters, active := 0, 0
	for _, id := range st.Members.Voters {
		if id == removed {
			continue
		}
		voters++
		if p, _ := st.Peer(id); id == st.ID || p.Active {
			active++
		}
	}
	return 2*active > voters
}

// changeMembers adds the new replica as a learner first. A voter that has not caught up would leave
// the group unable to tolerate the loss of another replica.
func (s *Members) changeMembers(add, remove uint64) error {
	if add != 0 {
		if err := s.learn(add); err != nil {
			return err
		}
	}
	cc := &pb.ConfChangeV2{}
	if add != 0 {
		cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: pb.ConfChangeAddNode.Enum(), NodeId: &add})
	}
	if remove != 0 {
		cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: &remove})
	}
	if len(cc.Changes) > 1 { // joint consensus; the shard proposes the second step
		cc.Transition = pb.ConfChangeTransitionJointExplicit.Enum()
	}
	return s.propose(cc)
}

func (s *Members) propose(cc *pb.ConfChangeV2) error {
	ctx, cancel := context.WithTimeout(context.Background(), confChangeTimeout)
	defer cancel()
	return s.store.Shard.ChangeMembership(ctx, cc)
}

// learn adds a replica as a non-voting learner and waits until it has caught up.
func (s *Members) learn(id uint64) error {
	if !slices.Contains(s.store.Shard.Status().Members.Learners, id) {
		cc := &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: &id}}}
		if err := s.propose(cc); err != nil {
			return err
		}
	}
	start, reported := time.Now(), time.Time{}
	for time.Since(start) < learnTimeout {
		st := s.store.Shard.Status()
		if !st.Leads {
			return shard.ErrNotLeader
		}
		p, ok := st.Peer(id)
		if ok && p.CaughtUp(st.Commit) {
			return nil
		}
		if time.Since(reported) >= learnReportEvery {
			reported = time.Now()
			s.progress(inspect.Running, int(100*p.Match/max(1, st.Commit)), journal.ReplicaCatchingUp,
				"replica", id, "entry", p.Match, "entries", st.Commit)
		}
		time.Sleep(learnEvery)
	}
	return fmt.Errorf("the replica on node %d did not catch up within %s", id, learnTimeout)
}
