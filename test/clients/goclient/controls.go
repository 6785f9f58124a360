package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// watch prints each delivery from PREFIXnormal to the groups g-pull and g-ordered until it reads a line. A message with
// the body "poison" always fails in g-ordered.
func (s suite) watch() {
	for _, group := range []string{"g-pull", "g-ordered"} {
		ordered := group == "g-ordered"
		c, err := rmq.NewPushConsumer(consumer.WithNameServer(s.servers()), consumer.WithGroupName(s.prefix+group),
			consumer.WithInstance(s.prefix+group), consumer.WithConsumerOrder(ordered), consumer.WithMaxReconsumeTimes(1<<20),
			consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset), consumer.WithPullThresholdForQueue(20))
		must(err, "new consumer")
		must(c.Subscribe(s.prefix+"normal", consumer.MessageSelector{Type: consumer.TAG, Expression: "*"},
			func(ctx context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
				m := msgs[0]
				fmt.Printf("%s got %s attempt %d\n", group, m.Body, m.ReconsumeTimes+1)
				if ordered && string(m.Body) == "poison" {
					// The client ignores WithSuspendCurrentQueueTimeMillis here, and would use up its retries within seconds.
					orderly, _ := primitive.GetOrderlyCtx(ctx)
					orderly.SuspendCurrentQueueTimeMillis = 1000
					return consumer.SuspendCurrentQueueAMoment, nil
				}
				return consumer.ConsumeSuccess, nil
			}), "subscribe")
		must(c.Start(), "start consumer")
	}
	_, _ = fmt.Scanln()
}

// emit sends the words of $BODIES to PREFIXnormal and prints each result. If $BROKER is set, they all go to queue 0 of
// that broker group.
func (s suite) emit() {
	options := []producer.Option{producer.WithNameServer(s.servers()), producer.WithCredentials(credentials()),
		producer.WithSendMsgTimeout(10 * time.Second)}
	broker := os.Getenv("BROKER")
	if broker != "" {
		options = append(options, producer.WithQueueSelector(producer.NewManualQueueSelector()))
	}
	p, err := rmq.NewProducer(options...)
	must(err, "new producer")
	must(p.Start(), "start producer")
	for body := range strings.FieldsSeq(os.Getenv("BODIES")) {
		m := message(s.prefix+"normal", "t", body)
		if broker != "" {
			m.Queue = &primitive.MessageQueue{Topic: m.Topic, BrokerName: broker}
		}
		_, err := p.SendSync(context.Background(), m)
		fmt.Printf("sent %s: %v\n", body, err)
	}
}
