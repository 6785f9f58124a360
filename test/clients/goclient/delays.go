package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// maxLateness is how late a delayed message may arrive on a busy machine. It must never arrive early.
const maxLateness = 5 * time.Second

// arrivals records the messages that a consumer received and when, keyed by body or by attempt number.
type arrivals struct {
	mu   sync.Mutex
	msgs map[string]*primitive.MessageExt
	at   map[string]time.Time
}

func newArrivals() *arrivals {
	return &arrivals{msgs: map[string]*primitive.MessageExt{}, at: map[string]time.Time{}}
}

func (c *arrivals) add(key string, m *primitive.MessageExt) {
	c.mu.Lock()
	defer c.mu.Unlock()
	check(c.msgs[key] == nil, "%s was delivered twice", key)
	c.msgs[key], c.at[key] = m, time.Now()
}

func (c *arrivals) size() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.msgs)
}

// delayed checks that messages with a delay level or a delivery time are delivered once and never early.
func (s suite) delayed() {
	topic, p := s.prefix+"go-delayed", s.producer("go-p-delayed")
	defer p.Shutdown()
	due, seen := map[string]time.Time{}, newArrivals()
	send(p, message(topic, "t", "now"))
	for level, d := range []time.Duration{0, time.Second, 5 * time.Second} {
		if level == 0 {
			continue
		}
		body := fmt.Sprint("level", level)
		due[body] = time.Now().Add(d)
		send(p, message(topic, "t", body).WithDelayTimeLevel(level))
	}
	for i := range 10 {
		m, at := message(topic, "t", fmt.Sprint("at", i)), time.Now().Add(time.Duration(1500+211*i)*time.Millisecond)
		m.WithProperty("TIMER_DELIVER_MS", fmt.Sprint(at.UnixMilli()))
		due[fmt.Sprint("at", i)] = at
		send(p, m)
	}
	c := s.retryingConsumer("go-g-delayed", topic, 16, func(m *primitive.MessageExt) consumer.ConsumeResult {
		seen.add(string(m.Body), m)
		return consumer.ConsumeSuccess
	})
	defer c.Shutdown()
	await("delayed messages", func() bool { return seen.size() == len(due)+1 })
	for body, at := range due {
		m := seen.msgs[body]
		late := time.Duration(m.StoreTimestamp-at.UnixMilli()) * time.Millisecond
		check(late >= 0 && late < maxLateness, "%s was delivered %s late", body, late)
		check(m.Topic == topic && m.GetKeys() == "key-"+body && m.GetTags() == "t", "unexpected topic, keys or tag: %v", m)
	}
}

// retried checks that a failing message is retried at the delay level that the client requests, and is then
// dead-lettered.
func (s suite) retried() {
	topic, p := s.prefix+"go-poison", s.producer("go-p-poison")
	defer p.Shutdown()
	seen, dead := newArrivals(), newArrivals()
	sent := send(p, message(topic, "t", "poison"))
	c := s.retryingConsumer("go-g-poison", topic, 2, func(m *primitive.MessageExt) consumer.ConsumeResult {
		seen.add(fmt.Sprint(m.ReconsumeTimes), m)
		return consumer.ConsumeRetryLater
	})
	defer c.Shutdown()
	await("attempts", func() bool { return seen.size() == 3 })
	for i := 1; i <= 2; i++ {
		m := seen.msgs[fmt.Sprint(i)]
		waited := time.Duration(m.StoreTimestamp-seen.at[fmt.Sprint(i-1)].UnixMilli()) * time.Millisecond
		check(waited >= time.Second-10*time.Millisecond && waited < time.Second+maxLateness,
			"attempt %d was delivered after %s", i, waited)
		check(m.MsgId == sent.MsgID && m.GetProperty("ORIGIN_MESSAGE_ID") == sent.OffsetMsgID,
			"retry has the wrong message IDs: %v", m)
	}
	time.Sleep(time.Second) // the client only sees topics that exist when it starts
	d := s.retryingConsumer("go-g-dead", "%DLQ%"+s.prefix+"go-g-poison", 16,
		func(m *primitive.MessageExt) consumer.ConsumeResult {
			dead.add(string(m.Body), m)
			return consumer.ConsumeSuccess
		})
	defer d.Shutdown()
	await("the dead letter", func() bool { return dead.size() == 1 })
	m := dead.msgs["poison"]
	check(m != nil && m.ReconsumeTimes == 3 && m.GetProperty("RETRY_TOPIC") == topic &&
		m.GetProperty("CONTRAIL_DEAD_REASON") == "failed", "dead letter %v", m)
}

// retryingConsumer starts a push consumer that asks for failed messages to be retried after one second.
func (s suite) retryingConsumer(group, topic string, retries int32,
	on func(*primitive.MessageExt) consumer.ConsumeResult) rmq.PushConsumer {
	c, err := rmq.NewPushConsumer(consumer.WithNameServer(s.servers()), consumer.WithCredentials(credentials()),
		consumer.WithGroupName(s.prefix+group),
		consumer.WithInstance(s.prefix+group), consumer.WithMaxReconsumeTimes(retries),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	must(err, "new consumer")
	must(c.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: "*"},
		func(ctx context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			if concurrent, ok := primitive.GetConcurrentlyCtx(ctx); ok {
				concurrent.DelayLevelWhenNextConsume = 1
			}
			result := consumer.ConsumeSuccess
			for _, m := range msgs {
				result = on(m)
			}
			return result, nil
		}), "subscribe")
	must(c.Start(), "start consumer")
	return c
}
