package core

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// Replicated reports whether the broker group has, or may later have, more than one replica.
func (s *Store) Replicated() bool { return s.Opts.Send != nil }

// Leads reports whether this replica may serve requests as the leader of its broker group.
func (s *Store) Leads() bool {
	if s.Replicated() {
		return s.Shard.Leads()
	}
	return s.Shard.Failed() == nil
}

// Leader returns the ID of the leader as known to this replica, or 0 if there is none. It also
// returns 0 if this replica has been elected but is not yet ready to serve.
func (s *Store) Leader() uint64 {
	st := s.Shard.Status()
	if st.Lead == st.ID && !st.Leads {
		return 0
	}
	return st.Lead
}

// LeaderOnly guards operations that only the leader may perform. It returns nil on the leader, and
// otherwise the error for the client.
func (s *Store) LeaderOnly() *Error {
	if !s.Replicated() || s.Shard.Leads() {
		return nil
	}
	return s.Reject(shard.ErrNotLeader)
}

// readBarrierTimeout is how long a read waits for a majority to confirm that this replica is still
// the leader.
const readBarrierTimeout = 2 * time.Second

// AsLeader performs a linearizable read. It calls read only after a majority has confirmed that
// this replica is still the leader, so no newer leader can have served later data. A single replica
// needs no confirmation.
func (s *Store) AsLeader(read func() (int64, *Error)) (int64, *Error) {
	if !s.Replicated() {
		return read()
	}
	ctx, cancel := context.WithTimeout(context.Background(), readBarrierTimeout)
	defer cancel()
	if err := s.Shard.Barrier(ctx); err != nil {
		return 0, s.Reject(err)
	}
	n, refused := read()
	if err := s.LeaderOnly(); err != nil {
		return 0, err
	}
	return n, refused
}
