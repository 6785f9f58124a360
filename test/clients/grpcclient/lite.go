package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
)

// heard is what came, by lite topic, in the order in which it was consumed.
type heard struct {
	mu      sync.Mutex
	by      map[string][]string
	slowest time.Duration // from when a message was made until it came
}

func (h *heard) take(m *rmq.MessageView) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.by[m.GetLiteTopic()] = append(h.by[m.GetLiteTopic()], string(m.GetBody()))
	if at := m.GetBornTimestamp(); at != nil {
		h.slowest = max(h.slowest, time.Since(*at))
	}
}

func (h *heard) of(name string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.by[name])
}

// lites is a LitePushConsumer of the group PREFIXg-lite, which is bound to PREFIXlite.
func (s *suite) lites(consume func(*rmq.MessageView) rmq.ConsumerResult, names ...string) rmq.LitePushConsumer {
	c, err := rmq.NewLitePushConsumer(s.config(s.prefix+"g-lite"),
		rmq.NewLitePushConsumerConfig(s.prefix+"lite", 10*time.Second), rmq.WithPushAwaitDuration(5*time.Second),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: consume}))
	must(err, "lite push consumer")
	must(c.Start(), "start of the lite push consumer")
	for _, name := range names {
		must(c.SubscribeLite(name), "subscription to "+name)
	}
	return c
}

func (s *suite) say(p rmq.Producer, name, body string) error {
	m := &rmq.Message{Topic: s.prefix + "lite", Body: []byte(body)}
	m.SetLiteTopic(name)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := p.Send(ctx, m)
	return err
}

// lite has two consumers that subscribe to lite topics of their own, before and after something is there.
func (s *suite) lite() {
	p := s.producer(rmq.WithTopics(s.prefix + "lite"))
	names, want := []string{"anna", "ben", "carl"}, map[string][]string{}
	send := func(from, to int) {
		for i := from; i < to; i++ {
			for _, name := range names {
				body := name + strconv.Itoa(i)
				must(s.say(p, name, body), "send")
				want[name] = append(want[name], body)
			}
		}
	}
	send(0, 10)
	first, second := heard{by: map[string][]string{}}, heard{by: map[string][]string{}}
	failed := false
	one := s.lites(func(m *rmq.MessageView) rmq.ConsumerResult {
		if string(m.GetBody()) == "anna5" && !failed { // it comes again, before those behind it
			failed = true
			return rmq.NewConsumerResultSuspend(time.Second)
		}
		first.take(m)
		return rmq.SUCCESS
	}, "anna")
	two := s.lites(func(m *rmq.MessageView) rmq.ConsumerResult { second.take(m); return rmq.SUCCESS }, "ben", "carl")
	send(10, 20)
	for name, by := range map[string]*heard{"anna": &first, "ben": &second, "carl": &second} {
		await("all messages of "+name, func() bool { return len(by.of(name)) >= len(want[name]) })
		check(slices.Equal(by.of(name), want[name]), "%s was heard as %v", name, by.of(name))
	}
	check(failed && len(first.by) == 1 && len(second.by) == 2, "heard %v and %v", first.by, second.by)
	began := time.Now()
	must(s.say(p, "anna", "now"), "send")
	await("one more", func() bool { return slices.Contains(first.of("anna"), "now") })
	fmt.Println("a message took", time.Since(began).Round(time.Millisecond), "with the test's own steps of 20ms")
	must(two.UnSubscribeLite("ben"), "end of a subscription")
	must(s.say(p, "ben", "late"), "send")
	must(s.say(p, "carl", "last"), "send")
	await("the last one", func() bool { return slices.Contains(second.of("carl"), "last") })
	check(!slices.Contains(second.of("ben"), "late"), "ben was heard after the subscription ended")
	err := two.SubscribeLite("no such name")
	var refused *rmq.ErrRpcStatus
	check(errors.As(err, &refused) && refused.Code == 40020, "a name with blanks: %v", err)
	must(one.GracefulStop(), "stop")
	must(two.GracefulStop(), "stop")
}

const liteTopics = 20

// liteFailover sends to lite topics, and consumes them, until a line comes in, while brokers fail. Nothing that was
// acknowledged may be missing, and each lite topic comes in order.
func (s *suite) liteFailover() {
	var names []string
	for i := range liteTopics {
		names = append(names, "session-"+strconv.Itoa(i))
	}
	got := heard{by: map[string][]string{}}
	s.lites(func(m *rmq.MessageView) rmq.ConsumerResult { got.take(m); return rmq.SUCCESS }, names...)
	p := s.producer(rmq.WithTopics(s.prefix + "lite"))
	stop := make(chan struct{})
	var running sync.WaitGroup
	var sent [liteTopics]int
	var acked atomic.Int64
	for i, name := range names {
		running.Go(func() {
			for ; ; sent[i]++ {
				for s.say(p, name, strconv.Itoa(sent[i])) != nil {
					time.Sleep(sendEvery)
				}
				acked.Add(1)
				select {
				case <-stop:
					sent[i]++
					return
				case <-time.After(5 * sendEvery):
				}
			}
		})
	}
	reportUntilStopped(func() (sent, consumed int) {
		for _, name := range names {
			consumed += len(got.of(name))
		}
		return int(acked.Load()), consumed
	})
	close(stop)
	running.Wait()
	total, again := 0, 0
	for i, name := range names {
		await(fmt.Sprintf("%d messages of %s", sent[i], name), func() bool {
			return firsts(got.of(name)) == sent[i]
		})
		total, again = total+sent[i], again+len(got.of(name))-sent[i]
	}
	fmt.Printf("%d messages in %d lite topics, %d came again, the slowest took %v\n", total, liteTopics, again,
		got.slowest.Round(time.Millisecond))
}

// firsts is how many numbers came, each for the first time only after the one before it.
func firsts(bodies []string) int {
	next := 0
	for _, b := range bodies {
		n, _ := strconv.Atoi(b)
		check(n <= next, "%d came before %d", n, next)
		if n == next {
			next++
		}
	}
	return next
}
