package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// watch prints each delivery and each error until it reads a line. The group g-simple reads PREFIXnormal, g-fifo reads
// PREFIXfifo, and g-lite reads the lite topic "one". A message with the body "poison" is never acknowledged by g-fifo.
func (s *suite) watch() {
	report := func(group string, m *rmq.MessageView) {
		fmt.Printf("%s got %s attempt %d\n", group, m.GetBody(), m.GetDeliveryAttempt())
	}
	s.liteConsumer(func(m *rmq.MessageView) rmq.ConsumerResult { report("g-lite", m); return rmq.SUCCESS }, "one")
	for group, topic := range map[string]string{"g-simple": "normal", "g-fifo": "fifo"} {
		c := s.simple(group, s.prefix+topic, rmq.SUB_ALL)
		go func() {
			for {
				list, err := c.Receive(context.Background(), 1, 10*time.Minute)
				if e := (*rmq.ErrRpcStatus)(nil); err != nil && !(errors.As(err, &e) && e.Code == 40401) {
					fmt.Printf("%s error: %v\n", group, err)
					time.Sleep(100 * time.Millisecond)
				}
				for _, m := range list {
					report(group, m)
					if group != "g-fifo" || string(m.GetBody()) != "poison" {
						await("an ack", func() bool { return c.Ack(context.Background(), m) == nil })
					}
				}
			}
		}()
	}
	_, _ = fmt.Scanln()
}

// emit sends the words of $BODIES to each of the topics in $TOPICS, which are normal, fifo or lite, and prints each result.
func (s *suite) emit() {
	for topic := range strings.FieldsSeq(os.Getenv("TOPICS")) {
		p := s.producer(rmq.WithTopics(s.prefix+topic), rmq.WithMaxAttempts(1))
		for body := range strings.FieldsSeq(os.Getenv("BODIES")) {
			m := message(s.prefix+topic, body)
			switch topic {
			case "fifo":
				m.SetMessageGroup("one")
			case "lite":
				m.SetLiteTopic("one")
			}
			_, err := p.Send(context.Background(), m)
			fmt.Printf("sent %s: %v\n", body, err)
		}
	}
}
