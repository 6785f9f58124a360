package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

const (
	senders      = 8
	sendInterval = 20 * time.Millisecond // per sender
)

// ledger records which sends were acknowledged and which messages were consumed.
type ledger struct {
	mu        sync.Mutex
	acked     map[string]bool
	consumed  map[string]int
	failed    int
	lastError string
	last      time.Time
	gap       time.Duration // longest interval between two acknowledged sends
}

// failover sends from several goroutines and consumes until it reads a line from standard input, while the test kills
// brokers. It then checks that every acknowledged message is consumed.
func (s *suite) failover() {
	topic := s.prefix + "normal"
	l := &ledger{acked: map[string]bool{}, consumed: map[string]int{}}
	c, err := rmq.NewPushConsumer(s.config(s.prefix+"g-failover"), rmq.WithPushAwaitDuration(5*time.Second),
		rmq.WithPushSubscriptionExpressions(map[string]*rmq.FilterExpression{topic: rmq.SUB_ALL}),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: func(m *rmq.MessageView) rmq.ConsumerResult {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.consumed[string(m.GetBody())]++
			return rmq.SUCCESS
		}}))
	must(err, "push consumer")
	must(c.Start(), "start push consumer")
	p := s.producer(rmq.WithTopics(topic))
	stop := make(chan struct{})
	var running sync.WaitGroup
	for sender := range senders {
		running.Go(func() { l.send(p, topic, sender, stop) })
	}
	reportUntilStopped(func() (sent, consumed int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.acked), len(l.consumed)
	})
	close(stop)
	running.Wait()
	await("all acknowledged messages", func() bool { return len(l.missing()) == 0 })
	l.mu.Lock()
	defer l.mu.Unlock()
	again := 0
	for _, n := range l.consumed {
		again += n - 1
	}
	fmt.Printf("%d acknowledged, %d sends failed despite the client's retries (%s), %d redelivered, longest gap %v\n",
		len(l.acked), l.failed, l.lastError, again, l.gap.Round(time.Millisecond))
}

// reportUntilStopped prints "progress SENT CONSUMED" five times a second until a line arrives on standard input.
func reportUntilStopped(progress func() (sent, consumed int)) {
	stopped := make(chan struct{})
	go func() {
		_, _ = bufio.NewReader(os.Stdin).ReadString('\n')
		close(stopped)
	}()
	for tick := time.Tick(200 * time.Millisecond); ; {
		select {
		case <-stopped:
			return
		case <-tick:
			sent, consumed := progress()
			fmt.Println("progress", sent, consumed)
		}
	}
}

// send sends messages one at a time until stop is closed, retrying each until it succeeds.
func (l *ledger) send(p rmq.Producer, topic string, sender int, stop chan struct{}) {
	for n := 0; ; n++ {
		body := fmt.Sprintf("%d-%d", sender, n)
		for {
			select {
			case <-stop:
				return
			case <-time.After(sendInterval):
			}
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			start := time.Now()
			_, err := p.Send(ctx, message(topic, body))
			cancel()
			if os.Getenv("VERBOSE") != "" && time.Since(start) > time.Second {
				fmt.Fprintf(os.Stderr, "%s sender %d: %v after %v\n", time.Now().Format("05.000"), sender, err,
					time.Since(start))
			}
			if l.record(body, err) {
				break
			}
		}
	}
}

func (l *ledger) record(body string, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failed++
		l.lastError = err.Error()
		return false
	}
	if now := time.Now(); !l.last.IsZero() {
		l.gap, l.last = max(l.gap, now.Sub(l.last)), now
	} else {
		l.last = now
	}
	l.acked[body] = true
	return true
}

func (l *ledger) missing() (bodies []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for body := range l.acked {
		if l.consumed[body] == 0 {
			bodies = append(bodies, body)
		}
	}
	return bodies
}
