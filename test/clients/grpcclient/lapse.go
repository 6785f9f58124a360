package main

import (
	"context"
	"fmt"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// lapse takes a message and does not acknowledge it, until it comes again, and prints its ID as soon as it has it.
func (s *suite) lapse() {
	topic := s.prefix + "normal"
	c := s.simple("g-lapse", topic, rmq.SUB_ALL)
	defer c.GracefulStop()
	p := s.producer(rmq.WithTopics(topic))
	defer p.GracefulStop()
	sent, err := p.Send(context.Background(), message(topic, "lapse"))
	must(err, "send")
	for range 2 {
		got := receive(c, 1, 10*time.Second)
		check(got[0].GetMessageId() == sent[0].MessageID, "another message came: %v", got[0])
		fmt.Println(got[0].GetMessageId())
	}
}
