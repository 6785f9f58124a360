package service

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

const (
	moveTimeout    = time.Second
	finishTimeout  = 3 * time.Second
	requestTimeout = 5 * time.Second // for storing a request
)

// Members manages the replicas of the broker group.
type Members struct {
	// Retired is set while new messages should go to other broker groups. Those that still arrive are stored.
	Retired atomic.Bool

	store    *core.Store
	changing sync.Mutex // held by Change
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

// Change stores a request to add a replica, to remove one, or to replace one with another. An ID of 0 means none. Whichever node leads
// the group then carries it out; see package plan. A request takes the place of an earlier one that is stuck.
func (s *Members) Change(add, remove uint64) *core.Error {
	if err := s.store.LeaderOnly(); err != nil {
		return err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	next := shard.MemberRequest{Add: add, Remove: remove, Since: time.Now().UnixMilli()}
	earlier := s.awaitEarlier(next)
	if earlier.Pending() && earlier.Add == add && earlier.Remove == remove {
		return s.request(next) // a request expires, so repeating it starts its time again
	}
	if st := s.store.Shard.Status(); earlier.Add != 0 && !next.Cancels(earlier) && canCatchUp(&st, earlier.Add) {
		return core.Reject(core.CodeSystemBusy, "another change of the replicas of broker group %s is in progress",
			s.store.Opts.Broker)
	}
	if err := s.checkChange(add, remove, earlier); err != nil {
		return err
	}
	if err := s.request(next); err != nil {
		return err
	}
	if earlier.Pending() {
		s.progress(inspect.Failed, journal.ReplicasNotChanged, earlier, "error", "a later request has taken its place")
	}
	s.progress(inspect.Running, journal.ReplicasChanging, next)
	return nil
}

func (s *Members) request(r shard.MemberRequest) *core.Error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if err := s.store.Shard.RequestMembers(ctx, r); err != nil {
		return s.store.Reject(err)
	}
	return nil
}

// canCatchUp reports whether a new replica responds and can store the log.
func canCatchUp(st *shard.Status, id uint64) bool {
	p, _ := st.Peer(id)
	return st.Responds(id) && !p.Full
}

// awaitEarlier waits up to finishTimeout for an earlier request to end, unless next cancels it, and returns it if it has not. A client may see
// its result just before the leader clears it.
func (s *Members) awaitEarlier(next shard.MemberRequest) shard.MemberRequest {
	for end := time.Now().Add(finishTimeout); ; time.Sleep(shard.TickInterval / 5) {
		if earlier := s.store.Shard.RequestedMembers(); !earlier.Pending() || next.Cancels(earlier) || time.Now().After(end) {
			return earlier
		}
	}
}

func (s *Members) progress(state, code string, r shard.MemberRequest, fields ...any) {
	broker := s.store.Opts.Broker
	s.store.Event(journal.NewEvent(code,
		append(fields, "add", r.Add, "remove", r.Remove, "broker", broker, "subject", broker, "state", state, "percent", 0)...))
}

func (s *Members) checkChange(add, remove uint64, earlier shard.MemberRequest) *core.Error {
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
	case remove != 0 && remove != earlier.Add && !slices.Contains(voters, remove) && !slices.Contains(st.Members.Learners, remove):
		return core.Reject(core.CodeInvalidParameter, "node %d has no replica of broker group %s (replicas: %v)", remove,
			s.store.Opts.Broker,
			voters)
	case remove == st.ID:
		return core.Reject(core.CodeInvalidParameter, "node %d leads broker group %s: move the leader first", remove,
			s.store.Opts.Broker)
	case add == 0 && slices.Equal(voters, []uint64{remove}):
		return core.Reject(core.CodeInvalidParameter, "node %d has the last replica of broker group %s", remove,
			s.store.Opts.Broker)
	case add == 0 && !s.awaitMajority(remove):
		return core.Reject(core.CodeInvalidParameter,
			"without node %d, too few replicas of broker group %s would be running: start or remove the others first (replicas: %v)",
			remove, s.store.Opts.Broker, voters)
	}
	return nil
}

// awaitMajority waits up to moveTimeout for a majority without the replica, because a busy replica can be silent for a moment.
func (s *Members) awaitMajority(removed uint64) bool {
	for end := time.Now().Add(moveTimeout); time.Now().Before(end); time.Sleep(shard.TickInterval / 5) {
		if st := s.store.Shard.Status(); st.KeepsMajority(0, removed) {
			return true
		}
	}
	return false
}
