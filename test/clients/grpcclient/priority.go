package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

const (
	priorityMessages = 400 // number of messages sent
	priorities       = 10  // number of distinct priorities sent
	priorityQueues   = 8
)

// priorities sends messages with different priorities and checks that first deliveries arrive in order of descending
// priority. Halfway through, it prints "half" and waits for a line on standard input. The test may kill brokers at
// that point, which causes in-flight messages to be redelivered.
func (s *suite) priorities() {
	topic := s.prefix + "priority"
	p := s.producer(rmq.WithTopics(topic))
	defer p.GracefulStop()
	want := map[string]int32{}
	for i := range priorityMessages {
		m := message(topic, fmt.Sprint(i))
		n := int32(i * 7 % priorities)
		must(m.SetPriority(n), "priority")
		want[fmt.Sprint(i)] = n
		_, err := p.Send(context.Background(), m)
		must(err, "send")
	}
	_, err := p.Send(context.Background(), message(topic, "none"))
	check(err != nil, "a message without a priority was accepted")
	c := s.simple("g-priority", topic, rmq.SUB_ALL)
	defer c.GracefulStop()
	last, paused := int32(priorityQueues), false
	await("all messages", func() bool {
		list, err := c.Receive(context.Background(), 16, 10*time.Second)
		var e *rmq.ErrRpcStatus
		if err != nil {
			if !errors.As(err, &e) || e.Code != 40401 {
				fmt.Println("receive:", err)
			}
			return len(want) == 0
		}
		for _, m := range list {
			n, pending := want[string(m.GetBody())]
			if pending && m.GetDeliveryAttempt() == 1 {
				queue := min(n, priorityQueues-1)
				check(queue <= last, "priority %d was delivered after %d", n, last)
				last = queue
			}
			if c.Ack(context.Background(), m) == nil {
				delete(want, string(m.GetBody()))
			}
		}
		if !paused && len(want) <= priorityMessages/2 {
			paused = true
			fmt.Println("half")
			_, _ = bufio.NewReader(os.Stdin).ReadString('\n')
		}
		return len(want) == 0
	})
}
