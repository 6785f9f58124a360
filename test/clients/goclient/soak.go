package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// soak sends messages until it reads a line from standard input. Its consumer fails the first attempt of every
// message. At the end it checks that every acknowledged message was delivered and every failed one was retried.
func (s suite) soak() {
	topic, p := s.prefix+"soak", s.producer("go-p-soak")
	defer p.Shutdown()
	failed, retried := newBag(), newBag()
	c := s.retryingConsumer("go-g-soak", topic, 16, func(m *primitive.MessageExt) consumer.ConsumeResult {
		if m.ReconsumeTimes == 0 {
			failed.add(string(m.Body))
			return consumer.ConsumeRetryLater
		}
		retried.add(string(m.Body))
		return consumer.ConsumeSuccess
	})
	defer c.Shutdown()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	acked, sent := newBag(), 0
	var sender sync.WaitGroup
	sender.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			body := fmt.Sprint("order-", sent)
			sent++
			r, err := p.SendSync(context.Background(), message(topic, "t", body))
			if err == nil && r.Status == primitive.SendOK {
				acked.add(body)
			}
		}
	})
	await("the first retry", func() bool { return retried.size() > 0 })
	fmt.Println("RUNNING")
	bufio.NewScanner(os.Stdin).Scan()
	stop()
	sender.Wait()

	var missing []string
	// After a crash this client waits 33 s for lost pulls and 30 s for a new route, once for each topic.
	for end := time.Now().Add(3 * waitTimeout); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		missing = append(acked.without(retried), failed.without(retried)...)
		if len(missing) == 0 {
			break
		}
	}
	fmt.Printf("ACCOUNTED sent %d, acknowledged %d, failed once %d, retried %d, missing %d\n", sent, acked.size(),
		failed.size(), retried.size(), len(missing))
	check(len(missing) == 0, "never retried: %v", missing[:min(len(missing), 20)])
}

// without returns the bodies in b that are not in other.
func (b *bag) without(other *bag) (bodies []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for body := range b.seen {
		if !other.has(body) {
			bodies = append(bodies, body)
		}
	}
	return bodies
}
