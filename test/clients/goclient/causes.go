package main

import (
	"context"
	"fmt"

	"github.com/apache/rocketmq-client-go/v2/admin"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	rmq "github.com/apache/rocketmq-client-go/v2"
)

const payments = 300

// causes runs a consumer that fails every payment in Swiss francs, a third of the total. Failed messages are
// dead-lettered without a retry.
func (s suite) causes() {
	topic, p := s.prefix+"causes", s.producer("p-causes")
	defer p.Shutdown()
	for i := range payments {
		m := message(topic, "paid", fmt.Sprint(i))
		m.WithProperty("currency", []string{"CHF", "EUR", "EUR"}[i%3])
		send(p, m)
	}
	seen := newBag()
	c, err := rmq.NewPushConsumer(consumer.WithNameServer([]string{s.address}), consumer.WithCredentials(credentials()),
		consumer.WithGroupName(s.prefix+"g-causes"), consumer.WithInstance(s.prefix+"c-causes"),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	must(err, "new consumer")
	must(c.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: "*"},
		func(ctx context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			if x, ok := primitive.GetConcurrentlyCtx(ctx); ok {
				x.DelayLevelWhenNextConsume = -1
			}
			result := consumer.ConsumeSuccess
			for _, m := range msgs {
				seen.add(string(m.Body))
				if m.GetProperty("currency") == "CHF" {
					result = consumer.ConsumeRetryLater
				}
			}
			return result, nil
		}), "subscribe")
	must(c.Start(), "start consumer")
	defer c.Shutdown()
	await("all payments", func() bool { return seen.size() == payments })
	// The client reports a failure after the listener has returned, and a shutdown drops the reports that it has not sent yet.
	s.awaitDeadLetters("g-causes", payments/3)
}

// awaitDeadLetters waits until a group has n dead letters with different bodies.
func (s suite) awaitDeadLetters(group string, n int) {
	topic := "%DLQ%" + s.prefix + group
	a, err := admin.NewAdmin(admin.WithResolver(primitive.NewPassthroughResolver(s.servers())), admin.WithCredentials(credentials()))
	must(err, "new admin")
	defer a.Close()
	await("the dead-letter topic", func() bool { // a consumer sees only the topics that exist when it starts
		_, err := a.FetchPublishMessageQueues(context.Background(), topic)
		return err == nil
	})
	dead := newBag()
	c := s.consumer(group+"-dead", group+"-dead", topic, "*", consumer.Clustering, dead)
	defer c.Shutdown()
	await("the dead letters", func() bool { return dead.size() == n })
}
