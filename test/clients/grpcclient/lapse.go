package main

import (
	"context"
	"fmt"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// lapse sends a message and receives it twice without acknowledging it, so that its lease expires in between. It
// prints the message ID on each delivery.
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
		check(got[0].GetMessageId() == sent[0].MessageID, "received an unexpected message: %v", got[0])
		fmt.Println(got[0].GetMessageId())
	}
}
