package main

import (
	"context"
	"strings"
	"sync"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// shell reads what `contrail produce` sent, and sends a compressed message for `contrail consume`.
func (s suite) shell() {
	var mu sync.Mutex
	got := map[string]*primitive.MessageExt{}
	c, err := rmq.NewPushConsumer(consumer.WithNameServer([]string{s.address}), consumer.WithGroupName("shell"),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	must(err, "new consumer")
	must(c.Subscribe("shipments", consumer.MessageSelector{Type: consumer.TAG, Expression: "fragile || ordered"},
		func(_ context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			mu.Lock()
			defer mu.Unlock()
			for _, m := range msgs {
				got[string(m.Body)] = m
			}
			return consumer.ConsumeSuccess, nil
		}), "subscribe")
	must(c.Start(), "start consumer")
	defer func() { _ = c.Shutdown() }()
	await("the messages from contrail produce", func() bool { mu.Lock(); defer mu.Unlock(); return len(got) == 5 })
	m := got["three boxes"]
	check(m != nil && m.GetTags() == "fragile" && m.GetKeys() == "s-1 s-2" && m.GetProperty("to") == "Zürich" &&
		len(m.MsgId) == 32, "three boxes: %v", m)
	late := got["later"]
	check(late != nil && late.StoreTimestamp-late.BornTimestamp >= 1000, "later: %v", late)
	check(got["1"].Queue.QueueId == got["2"].Queue.QueueId && got["2"].QueueOffset == got["1"].QueueOffset+1 &&
		got["3"].QueueOffset == got["2"].QueueOffset+1, "ordered messages are not consecutive in one queue: %v", got)
	p := s.producer("shell")
	defer func() { _ = p.Shutdown() }()
	send(p, message("shipments", "long", strings.Repeat("a long letter ", 1000)))
}
