package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// slowListener outlasts two of nginx's default idle timeouts and two unrenewed leases.
const slowListener = 150 * time.Second

// slow sends one message to a push consumer that takes slowListener to process it, and checks that the message is
// delivered only once. It prints the message ID and keeps the consumer running until it reads a line.
func (s *suite) slow() {
	topic := s.prefix + "normal"
	var deliveries atomic.Int32
	done := make(chan struct{})
	c, err := rmq.NewPushConsumer(s.config(s.prefix+"g-slow"),
		rmq.WithPushSubscriptionExpressions(map[string]*rmq.FilterExpression{topic: rmq.SUB_ALL}),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
			check(deliveries.Add(1) == 1, "the message was delivered again, as attempt %d", m.GetDeliveryAttempt())
			time.Sleep(slowListener)
			close(done)
			return rmq.SUCCESS
		}}))
	must(err, "push consumer")
	must(c.Start(), "start push consumer")
	p := s.producer(rmq.WithTopics(topic))
	sent, err := p.Send(context.Background(), message(topic, "slow"))
	must(err, "send")
	must(p.GracefulStop(), "stop producer")
	fmt.Println(sent[0].MessageID)
	<-done
	fmt.Println("processed")
	_, _ = fmt.Scanln()
}
