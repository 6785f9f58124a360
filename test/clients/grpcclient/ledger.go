package main

import (
	"context"
	"fmt"
	"os"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// ledger consumes the paid orders until standard input has data, and prints the key of each one that it acknowledges.
func (s *suite) ledger() {
	c := s.simple("billing", "orders", rmq.NewFilterExpression("paid"))
	fmt.Println("pid", os.Getpid())
	go func() {
		for {
			list, err := c.Receive(context.Background(), 4, 5*time.Minute)
			if err != nil {
				time.Sleep(100 * time.Millisecond)
			}
			for _, m := range list {
				must(c.Ack(context.Background(), m), "ack")
				fmt.Println(m.GetKeys()[0])
			}
		}
	}()
	_, _ = os.Stdin.Read(make([]byte, 1))
}
