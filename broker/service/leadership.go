package service

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

const (
	systemTopicsTimeout = 10 * time.Second       // per attempt to create the system topics
	systemTopicsRetry   = 200 * time.Millisecond // delay between attempts
)

// leadership is the state of the goroutine that reacts to changes of leader. The work needs its own
// goroutine because the shard's loop, which reports the changes, must not block. It is not started
// for an unreplicated broker group.
type leadership struct {
	kick chan struct{}
	led  bool   // this replica was the leader at the last check
	made uint64 // last term in which the system topics were ensured
}

// Leads reports whether this replica may serve requests as the leader of its broker group.
func (s *Service) Leads() bool { return s.store.Leads() }

// Leader returns the ID of the leader as known to this replica, or 0 if there is none.
func (s *Service) Leader() uint64 { return s.store.Leader() }

// Term returns the raft term as known to this replica.
func (s *Service) Term() uint64 { return s.store.Shard.Status().Term }

// BrokerID returns this replica's RocketMQ broker ID: 0 for the leader, and otherwise its replica ID.
func (s *Service) BrokerID() int64 {
	if !s.store.Replicated() || s.store.Shard.Leads() {
		return 0
	}
	return int64(s.store.Opts.MemberID)
}

// led is the shard's callback for changes of leader.
func (s *Service) led(st shard.Status) {
	select {
	case s.leads.kick <- struct{}{}:
	default:
	}
	if s.store.Opts.OnLeaderChange != nil {
		s.store.Opts.OnLeaderChange(st)
	}
}

func (s *Service) followLeader() {
	l := &s.leads
	s.store.Workers.Go(func() {
		retry := time.NewTimer(0) // the shard may have reported a change before this goroutine started
		defer retry.Stop()
		for {
			select {
			case <-l.kick:
			case <-retry.C:
			case <-s.store.Stop:
				return
			}
			if !s.handleLeaderChange() {
				retry.Reset(systemTopicsRetry)
			}
		}
	})
}

// handleLeaderChange releases long polls on a follower and creates the system topics on the leader.
// It returns false if the creation has to be retried.
func (s *Service) handleLeaderChange() bool {
	l, st := &s.leads, s.store.Shard.Status()
	if !st.Leads {
		if l.led || st.Lead != 0 {
			s.polls.release() // the clients will retry with the leader
		}
		l.led = false
		return true
	}
	l.led = true
	s.Admin.resumeSpreading()
	if l.made == st.Term {
		return true
	}
	if err := s.createSystemTopics(); err != nil {
		if s.store.Shard.Leads() {
			s.store.Opts.Log.Warn("cannot create the system topics; will retry", "err", err)
		}
		return false
	}
	l.made = st.Term
	return true
}

// createSystemTopics creates the missing system topics and notifies the name servers.
func (s *Service) createSystemTopics() error {
	ctx, cancel := context.WithTimeout(context.Background(), systemTopicsTimeout)
	defer cancel()
	go func() { // on shutdown, stop waiting for a majority that may never return
		select {
		case <-s.store.Stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	return s.Admin.systemTopics(ctx)
}
