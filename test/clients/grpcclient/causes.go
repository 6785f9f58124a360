package main

import (
	"context"
	"fmt"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

const payments = 300

// causes runs a consumer that does not acknowledge payments in Swiss francs, a third of the total. They are
// redelivered when their invisible time expires.
func (s *suite) causes() {
	topic := s.prefix + "normal"
	p := s.producer(rmq.WithTopics(topic))
	defer p.GracefulStop()
	for i := range payments {
		m := message(topic, fmt.Sprint(i))
		m.SetTag("paid")
		m.AddProperty("currency", []string{"CHF", "EUR", "EUR"}[i%3])
		_, err := p.Send(context.Background(), m)
		must(err, "send")
	}
	c := s.simple("g-causes", topic, rmq.SUB_ALL)
	defer c.GracefulStop()
	for _, m := range receive(c, payments, 10*time.Second) {
		if m.GetProperties()["currency"] != "CHF" {
			must(c.Ack(context.Background(), m), "ack")
		}
	}
	receive(c, payments/3, 10*time.Second) // wait for the redeliveries
}
