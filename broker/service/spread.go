package service

import (
	"context"
	"errors"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

// A send creates its topic in the broker group that receives it. Once the producer has that route, it sends to no other group. The
// leader therefore creates the topic in the other groups too. It keeps a note of those that it cannot reach, and it or its
// successor tries them again for as long as the topic exists.

const (
	spreadWait  = 500 * time.Millisecond // how long a send waits for the other broker groups
	spreadRetry = time.Second
)

// SiblingTopics is an optional interface of Options.Siblings.
type SiblingTopics interface {
	// Names returns the other broker groups.
	Names() []string
	// EnsureTopic creates a topic in a broker group, unless the group has it, is retired or has been removed.
	EnsureTopic(broker string, t catalog.Topic) error
}

// spread creates a new topic in the other broker groups. It returns after spreadWait at the latest.
func (s *Admin) spread(topic string) {
	others, ok := s.store.Opts.Siblings.(SiblingTopics)
	if !ok || len(others.Names()) == 0 {
		return
	}
	ctx, done := context.WithTimeout(context.Background(), spreadWait)
	go func() {
		defer done()
		if left, err := s.createIn(others, others.Names(), topic); err != nil {
			s.store.Opts.Log.Warn("cannot create a new topic in all broker groups yet; will retry", "topic", topic, "brokers", left, "err", err)
			s.noteUnreached(topic, left)
			s.resumeSpreading()
		}
	}()
	<-ctx.Done()
}

// createIn creates a topic in some broker groups, and returns those in which that has failed.
func (s *Admin) createIn(others SiblingTopics, brokers []string, topic string) (left []string, failures error) {
	for _, broker := range brokers {
		t, exists := s.Topic(topic)
		if !exists { // deleted in the meantime
			return nil, nil
		}
		if err := others.EnsureTopic(broker, t); err != nil {
			left, failures = append(left, broker), errors.Join(failures, err)
		}
	}
	return left, failures
}

// noteUnreached stores the broker groups that still lack a topic.
func (s *Admin) noteUnreached(topic string, brokers []string) {
	ctx, cancel := context.WithTimeout(context.Background(), createTimeout)
	defer cancel()
	if len(brokers) == 0 {
		_ = s.unreached.remove(ctx, topic) // otherwise the next round does it
		return
	}
	if err := s.unreached.put(ctx, topic, note{AtMillis: time.Now().UnixMilli(), Names: brokers}); err != nil {
		s.store.Opts.Log.Warn("a new topic may stay missing from some broker groups", "topic", topic, "brokers", brokers, "err", err)
	}
}

func (s *Admin) resumeSpreading() {
	select {
	case s.spreadKick <- struct{}{}:
	default:
	}
}

// spreadLater works off the notes while this replica leads. It runs until the service stops.
func (s *Admin) spreadLater(others SiblingTopics) {
	var retry <-chan time.Time
	for {
		select {
		case <-s.spreadKick:
		case <-retry:
		case <-s.store.Stop:
			return
		}
		retry = nil
		if s.store.Leads() && len(s.unreached.all()) > 0 {
			s.spreadOnce(others)
			retry = time.After(spreadRetry)
		}
	}
}

// spreadOnce tries each noted topic, and ends early if that has taken long.
func (s *Admin) spreadOnce(others SiblingTopics) {
	end := time.Now().Add(spreadRetry)
	for topic, n := range s.unreached.all() {
		if left, _ := s.createIn(others, n.Names, topic); len(left) < len(n.Names) {
			s.noteUnreached(topic, left)
		}
		if time.Now().After(end) {
			return
		}
	}
}
