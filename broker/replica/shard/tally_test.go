package shard

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

func tallyOf(members *pb.ConfState, votes map[uint64]vote) *tally {
	s := &tally{self: 1, members: func() *pb.ConfState { return members }, solo: func() bool { return false }, reports: map[uint64]*report{}}
	for id, v := range votes {
		s.reports[id] = &report{Vote: v}
	}
	return s
}

func TestAgreedVote(t *testing.T) {
	aged := func(pos int64) vote { return vote{Log: pos, Aged: pos} }
	keeping := func(released int64) vote { return vote{Log: 90, Aged: 90, Keeps: true, Released: released} }
	three := &pb.ConfState{Voters: []uint64{1, 2, 3}, Learners: []uint64{4}}
	joint := &pb.ConfState{Voters: []uint64{1, 4, 5}, VotersOutgoing: []uint64{1, 2, 3}}
	for name, c := range map[string]struct {
		members *pb.ConfState
		votes   map[uint64]vote
		want    vote
	}{
		"the median":        {three, map[uint64]vote{1: aged(90), 2: aged(10), 3: aged(20)}, aged(20)},
		"a silent voter":    {three, map[uint64]vote{1: aged(90), 2: aged(10)}, aged(10)},
		"a learner":         {three, map[uint64]vote{1: aged(90), 4: aged(90)}, vote{Paused: true}},
		"outgoing voters":   {joint, map[uint64]vote{1: aged(90), 2: aged(10), 4: aged(90)}, aged(10)},
		"one full disk":     {three, map[uint64]vote{1: keeping(everything), 2: keeping(10), 3: keeping(0)}, keeping(10)},
		"one keeps nothing": {three, map[uint64]vote{1: aged(90), 2: keeping(0)}, keeping(0)},
		"two keep nothing":  {three, map[uint64]vote{1: aged(90), 2: aged(90), 3: keeping(0)}, aged(90)},
		"one size limit":    {three, map[uint64]vote{1: {Log: 90, Bytes: 5}, 2: aged(50), 3: {}}, vote{}},
		"two size limits":   {three, map[uint64]vote{1: {Log: 90, Bytes: 5}, 2: {Log: 40, Bytes: 8}, 3: {}}, vote{Log: 40, Bytes: 8}},
	} {
		c.want = c.want.releasing()
		c.want.Keeps = true
		if got := tallyOf(c.members, c.votes).agreedVote(); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOldReportsDoNotCount(t *testing.T) {
	s := tallyOf(&pb.ConfState{Voters: []uint64{1, 2, 3}}, map[uint64]vote{1: {}, 2: {}})
	for ticks := 1; ticks <= maxReportAge+1; ticks++ {
		s.age()
		if paused := s.agreedVote().Paused; paused != (ticks > maxReportAge) {
			t.Fatalf("after %d ticks, paused is %t", ticks, paused)
		}
	}
}

func TestClockFollowsTheMajority(t *testing.T) {
	right := time.UnixMilli(1_800_000_000_000)
	for _, off := range []time.Duration{0, time.Hour, -time.Hour} {
		now := right.Add(off)
		votes := tallyOf(&pb.ConfState{Voters: []uint64{1, 2, 3}}, map[uint64]vote{1: {}, 2: {}, 3: {}})
		votes.reports[2].origin, votes.reports[3].origin = right.UnixMilli(), right.UnixMilli()
		c := clockWatch{env: &env{opts: Options{Now: func() time.Time { return now }}}, tally: votes, started: now,
			logMicros: func() int64 { return 0 }}
		c.agree(now)
		if got, at := c.clockError(now), c.logTime(now.UnixMicro()); got != off.Abs() || at != right.UnixMicro() {
			t.Errorf("off by %v: the error is %v, and the log's time is %v", off, got, time.UnixMicro(at))
		}
	}
}
