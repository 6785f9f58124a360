package migrate

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// batchSize is the number of messages that a scan reads at a time.
const batchSize = 32

// span returns the offset of a queue's first message, and the offset after its last.
func (s *server) span(topic string, queue int32) (from, to int64, err error) {
	end, err := s.do(wire.MaxOffset, nil, "topic", topic, "queueId", queue)
	if err != nil || end.offset <= 0 {
		return 0, 0, err
	}
	start, err := s.do(wire.MinOffset, nil, "topic", topic, "queueId", queue)
	return max(0, start.offset), end.offset, err
}

// committed returns a group's offset in a queue, or -1 if it has none.
func (s *server) committed(group, topic string, queue int32) (int64, error) {
	r, err := s.do(wire.QueryConsumerOffset, nil, "consumerGroup", group, "topic", topic, "queueId", queue,
		"setZeroIfNotFound", false)
	if rejected(err, service.CodeQueryNotFound) {
		return -1, nil
	}
	return r.offset, err
}

// scan calls each for the messages of a queue, from an offset to the queue's end at the time of the call.
//
// A broker rejects a pull from a queue that its topic's settings do not make readable: a delay level above 18, the timers
// before version 5.3.1, or a write-only topic. Such a queue is read through its index, with a request for each message.
func (s *server) scan(topic string, queue int32, from int64, each func(message.View) error) error {
	first, end, err := s.span(topic, queue)
	if err != nil {
		return err
	}
	pulls := true
	for at := max(from, first); at < end; {
		var r response
		if pulls {
			r, err = s.pull(topic, queue, at)
			// A rejection with a later offset means that retention has deleted the messages.
			pulls = r.offset > at || !errors.As(err, new(*admin.BrokerError))
		}
		if !pulls {
			r, err = s.view(topic, queue, at)
		}
		if r.offset <= at {
			return errors.Join(fmt.Errorf("cannot read %s, queue %d, at offset %d", topic, queue, at), err)
		}
		for len(r.body) > 0 {
			v, err := message.Parse(r.body)
			if err == nil && v.QueueOffset() < end {
				err = each(v)
			}
			if err != nil {
				return err
			}
			r.body = r.body[len(v):]
		}
		at = r.offset
	}
	return nil
}

func (s *server) pull(topic string, queue int32, at int64) (response, error) {
	const withSubscription = 4
	return s.do(wire.PullMessage, nil, "consumerGroup", service.ToolsGroup, "topic", topic, "queueId", queue,
		"queueOffset", at, "maxMsgNums", batchSize, "sysFlag", withSubscription, "commitOffset", 0, "suspendTimeoutMillis", 0,
		"subscription", "*", "subVersion", 0, "expressionType", "TAG")
}

// An indexEntry locates a message in its broker's log.
type indexEntry struct {
	Position int64 `json:"physicOffset"`
	TagsCode int64 `json:"tagsCode"` // in the queue of a delay level, the due time in Unix ms
}

// index returns up to count entries of a queue, starting at an offset.
func (s *server) index(topic string, queue int32, at int64, count int) ([]indexEntry, error) {
	var page struct{ QueueData []indexEntry }
	err := s.get(&page, wire.QueryConsumeQueue, "topic", topic, "queueId", queue, "index", at, "count", count)
	return page.QueueData, err
}

// view returns the same as a successful pull, but fetches the messages by their positions.
func (s *server) view(topic string, queue int32, at int64) (response, error) {
	entries, err := s.index(topic, queue, at, batchSize)
	if err != nil {
		return response{}, err
	}
	bodies := make([][]byte, len(entries))
	var g errgroup.Group
	g.SetLimit(workers)
	for i, e := range entries {
		g.Go(func() error {
			r, err := s.do(wire.ViewMessage, nil, "topic", topic, "offset", e.Position)
			if err != nil {
				return err
			}
			if v, err := message.Parse(r.body); err != nil || string(v.Topic()) != topic || v.QueueID() != queue {
				return errors.Join(fmt.Errorf("%s has another message at position %d", s.name, e.Position), err)
			}
			bodies[i] = r.body
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return response{}, err
	}
	return response{slices.Concat(bodies...), at + int64(len(entries))}, nil
}

// queueCount returns the number of a topic's queues that can hold messages.
func queueCount(t catalog.Topic) int32 { return max(t.ReadQueues, t.WriteQueues) }
