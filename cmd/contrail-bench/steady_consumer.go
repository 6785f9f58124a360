package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Settings of a push consumer. Except for the pull interval, they are the Java client's defaults.
const (
	pullInterval   = 20 * time.Millisecond
	pullMessages   = 32
	pullHold       = 15 * time.Second
	commitInterval = 5 * time.Second
	errorBackoff   = 3 * time.Second
)

// Response codes.
const (
	codeBusy          = 2
	codeNotSupported  = 3
	codePullNotFound  = 19
	codePullNoneMatch = 20
	codeOffsetMoved   = 21
)

// A consumerGroup counts the work of its consumers.
type consumerGroup struct {
	name      string
	failShare float64       // the share of messages whose first attempt fails
	received  atomic.Uint64 // first attempts
	failed    atomic.Uint64
	committed atomic.Uint64 // sum of the committed offsets, including that of the retry topic
}

func (g *consumerGroup) retryTopic() string { return "%RETRY%" + g.name }

// A pushConsumer pulls, sends back and commits like the Java push consumer, with a handler that takes no time. It pulls
// each queue once per pullInterval, or immediately if the backlog would fill a response. One goroutine does all the
// work.
type pushConsumer struct {
	*javaClient
	group    *consumerGroup
	recorder *intervalRecorder
	queues   []*pulledQueue
	opaque   int32
	pending  map[int32]func(*wire.Frame) error // response handlers, by opaque
	commitAt time.Time
}

type pulledQueue struct {
	topic           string
	id              int
	next, committed int64
	sendingBack     []int64 // offsets of failed messages whose send-back is unconfirmed, in ascending order
	pullFields      []byte  // the constant fields of a pull request
	pulling         bool
	notBefore       time.Time // earliest time of the next pull, after an error
}

// dialPushConsumer connects consumer i of a group, and assigns it queues as the default allocation strategy would.
func dialPushConsumer(addr string, g *consumerGroup, i int, recorder *intervalRecorder) (*pushConsumer, error) {
	const subscription = `{"topic":%q,"subString":"*","expressionType":"TAG","subVersion":%d}`
	version := time.Now().Truncate(24 * time.Hour).UnixMilli()
	client, err := dialJavaClient(addr, fmt.Sprintf(`{"clientID":"10.0.1.%d@%s","producerDataSet":[],"consumerDataSet":[{`+
		`"groupName":%q,"consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING","consumeFromWhere":"CONSUME_FROM_LAST_OFFSET",`+
		`"subscriptionDataSet":[`+subscription+`,`+subscription+`]}]}`, 10+i, g.name, g.name, steadyTopic, version, g.retryTopic(), version))
	if err != nil {
		return nil, err
	}
	c := &pushConsumer{javaClient: client, group: g, recorder: recorder, pending: map[int32]func(*wire.Frame) error{}}
	const share = steadyQueues / steadyConsumers
	for id := range share {
		c.queues = append(c.queues, &pulledQueue{topic: steadyTopic, id: i*share + id})
	}
	if i == 0 {
		c.queues = append(c.queues, &pulledQueue{topic: g.retryTopic()})
	}
	for _, q := range c.queues {
		q.pullFields = fmt.Appendf(nil, `"consumerGroup":%q,"topic":%q,"queueId":"%d","maxMsgNums":"%d","maxMsgBytes":"262144",`+
			`"suspendTimeoutMillis":"%d","subVersion":"%d","expressionType":"TAG","bname":"broker-a"`,
			g.name, q.topic, q.id, pullMessages, pullHold.Milliseconds(), version)
	}
	return c, nil
}

// run consumes until ctx ends.
func (c *pushConsumer) run(ctx context.Context) error {
	defer c.conn.Close()
	for due := time.Now(); ctx.Err() == nil; {
		if now := time.Now(); !now.Before(due) {
			due = due.Add(now.Sub(due).Truncate(pullInterval) + pullInterval)
			_ = c.conn.SetReadDeadline(due)
			c.tick(now)
		}
		err := c.flush()
		if err == nil {
			if err = c.in.next(c.handle); errors.Is(err, os.ErrDeadlineExceeded) {
				continue
			}
		}
		if err != nil {
			return fmt.Errorf("a consumer of %s: %w", c.group.name, err)
		}
	}
	return nil
}

func (c *pushConsumer) tick(now time.Time) {
	c.beat(now)
	if now.Sub(c.commitAt) >= commitInterval {
		c.commitAt = now
		for _, q := range c.queues {
			c.add(wire.UpdateConsumerOffset, heartbeatOpaque, wire.FlagOneway, fmt.Appendf(nil,
				`"consumerGroup":%q,"topic":%q,"queueId":"%d","commitOffset":"%d"`, c.group.name, q.topic, q.id, c.commit(q)), nil)
		}
	}
	for _, q := range c.queues {
		if !q.pulling && !now.Before(q.notBefore) {
			c.pull(q)
		}
	}
}

// commit returns the offset to commit, which must not pass a message that is still being sent back.
func (c *pushConsumer) commit(q *pulledQueue) int64 {
	offset := q.next
	if len(q.sendingBack) > 0 {
		offset = q.sendingBack[0]
	}
	c.group.committed.Add(uint64(offset - q.committed))
	q.committed = offset
	return offset
}

// expect registers a response handler, and returns the opaque to use for the request.
func (c *pushConsumer) expect(handler func(*wire.Frame) error) int32 {
	c.opaque = (c.opaque + 1) & opaqueMask
	c.pending[c.opaque] = handler
	return c.opaque
}

func (c *pushConsumer) handle(f *wire.Frame) error {
	switch {
	case f.Response() && f.Opaque != heartbeatOpaque:
		handler := c.pending[f.Opaque]
		if handler == nil {
			return fmt.Errorf("response to unknown request %d", f.Opaque)
		}
		delete(c.pending, f.Opaque)
		return handler(f)
	case !f.Response() && !f.Oneway():
		c.add(codeNotSupported, f.Opaque, wire.FlagResponse, nil, nil)
	}
	return nil
}

func (c *pushConsumer) pull(q *pulledQueue) {
	q.pulling = true
	sysFlag, commit := int64(2), c.commit(q) // flag 2 allows a long poll, and flag 1 commits the offset
	if commit > 0 {
		sysFlag |= 1
	}
	b := appendNumber(append(c.fields[:0], q.pullFields...), `,"queueOffset":"`, q.next)
	b = appendNumber(b, `","sysFlag":"`, sysFlag)
	c.fields = append(appendNumber(b, `","commitOffset":"`, commit), '"')
	c.add(wire.PullMessage, c.expect(func(f *wire.Frame) error { return c.pulled(q, f) }), 0, c.fields, nil)
}

func (c *pushConsumer) pulled(q *pulledQueue, f *wire.Frame) (err error) {
	q.pulling = false
	switch f.Code {
	case 0, codePullNotFound, codePullNoneMatch:
	case codeOffsetMoved:
		c.recorder.rejected("pulls", f)
	default:
		c.recorder.rejected("pulls", f)
		q.notBefore = time.Now().Add(errorBackoff)
		return nil
	}
	if q.topic == steadyTopic {
		n, err := eachMessage(f.Body, func(m message.View) {
			if rand.Float64() < c.group.failShare {
				c.group.failed.Add(1)
				q.sendingBack = append(q.sendingBack, m.QueueOffset())
				c.sendBack(q, m.QueueOffset(), m.Position(), string(message.Property(m.Properties(), "UNIQ_KEY")))
			}
		})
		if err != nil {
			return err
		}
		c.group.received.Add(n)
	}
	if q.next, err = f.Int("nextBeginOffset", q.next); err != nil {
		return err
	}
	end, err := f.Int("maxOffset", 0)
	if end-q.next >= pullMessages {
		c.pull(q)
	}
	return err
}

// sendBack asks the broker to redeliver a message. It retries for as long as the broker responds that it is busy.
func (c *pushConsumer) sendBack(q *pulledQueue, offset, position int64, id string) {
	c.add(wire.SendMessageBack, c.expect(func(f *wire.Frame) error {
		switch f.Code {
		case 0:
			q.sendingBack = slices.DeleteFunc(q.sendingBack, func(o int64) bool { return o == offset })
		case codeBusy:
			c.recorder.rejected("send-backs", f)
			c.sendBack(q, offset, position, id)
		default:
			return fmt.Errorf("send-back: code %d %s", f.Code, f.Remark)
		}
		return nil
	}), 0, fmt.Appendf(nil, `"group":%q,"offset":"%d","delayLevel":"0","originMsgId":%q,"originTopic":%q,"maxReconsumeTimes":"16",`+
		`"unitMode":"false","bname":"broker-a"`, c.group.name, position, id, q.topic), nil)
}
