package main

import (
	"context"
	"os"
	"strconv"
	"strings"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// workers runs push consumers of one group until standard input has data or is closed. It is configured through the
// environment:
//   - MILLIS is a comma-separated list with each consumer's processing time per message, in milliseconds. A value such
//     as 20>3000 changes from 20 to 3000 at the time THEN (Unix milliseconds).
//   - SENDS, if set, is a topic to which consumed messages are forwarded.
func (s *suite) workers() {
	send := func(*rmq.MessageView) {}
	if to := os.Getenv("SENDS"); to != "" {
		p := s.producer(rmq.WithTopics(to))
		send = func(m *rmq.MessageView) {
			_, err := p.Send(context.Background(), &rmq.Message{Topic: to, Body: m.GetBody()})
			must(err, "forward")
		}
	}
	var all []rmq.PushConsumer
	for part := range strings.SplitSeq(os.Getenv("MILLIS"), ",") {
		first, later, changes := strings.Cut(part, ">")
		millis := func() int {
			text := first
			if then, _ := strconv.ParseInt(os.Getenv("THEN"), 10, 64); changes && time.Now().UnixMilli() >= then {
				text = later
			}
			n, err := strconv.Atoi(text)
			must(err, "MILLIS")
			return n
		}
		c, err := rmq.NewPushConsumer(s.config(s.prefix+"invoicing"), rmq.WithPushAwaitDuration(5*time.Second),
			rmq.WithPushSubscriptionExpressions(map[string]*rmq.FilterExpression{s.prefix + "invoices": rmq.SUB_ALL}),
			rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
				time.Sleep(time.Duration(millis()) * time.Millisecond)
				send(m)
				return rmq.SUCCESS
			}}), rmq.WithPushConsumptionThreadCount(20))
		must(err, "push consumer")
		must(c.Start(), "start push consumer")
		all = append(all, c)
	}
	_, _ = os.Stdin.Read(make([]byte, 1))
	for _, c := range all {
		_ = c.GracefulStop()
	}
}
