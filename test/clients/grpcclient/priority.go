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
	urgent         = 400 // messages
	priorities     = 10  // that are sent
	priorityQueues = 8
)

// priorities sends messages with priorities, then consumes them: of those that come for the first time none may have a
// higher priority than one before it. When half of them are consumed it tells so, and goes on with a line from standard
// input: brokers may fail meanwhile, and what they had handed out comes again.
func (s *suite) priorities() {
	topic := s.prefix + "priority"
	p := s.producer(rmq.WithTopics(topic))
	defer p.GracefulStop()
	want := map[string]int32{}
	for i := range urgent {
		m := message(topic, fmt.Sprint(i))
		n := int32(i * 7 % priorities)
		must(m.SetPriority(n), "priority")
		want[fmt.Sprint(i)] = n
		_, err := p.Send(context.Background(), m)
		must(err, "send")
	}
	_, err := p.Send(context.Background(), message(topic, "none"))
	check(err != nil, "a message without a priority was taken")
	c := s.simple("g-priority", topic, rmq.SUB_ALL)
	defer c.GracefulStop()
	last, told := int32(priorityQueues), false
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
			n, there := want[string(m.GetBody())]
			if there && m.GetDeliveryAttempt() == 1 {
				queue := min(n, priorityQueues-1)
				check(queue <= last, "priority %d comes after %d", n, last)
				last = queue
			}
			if c.Ack(context.Background(), m) == nil {
				delete(want, string(m.GetBody()))
			}
		}
		if !told && len(want) <= urgent/2 {
			told = true
			fmt.Println("half")
			_, _ = bufio.NewReader(os.Stdin).ReadString('\n')
		}
		return len(want) == 0
	})
}
