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

// liteLog records the bodies consumed from each lite topic, in order.
type liteLog struct {
	mu      sync.Mutex
	byTopic map[string][]string
	slowest time.Duration // longest time from a message's creation to its delivery
}

func (h *liteLog) add(m *rmq.MessageView) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.byTopic[m.GetLiteTopic()] = append(h.byTopic[m.GetLiteTopic()], string(m.GetBody()))
	if at := m.GetBornTimestamp(); at != nil {
		h.slowest = max(h.slowest, time.Since(*at))
	}
}

func (h *liteLog) of(name string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.byTopic[name])
}

// liteConsumer starts a LitePushConsumer that subscribes to the named lite topics. Its group is PREFIXg-lite, which is
// bound to the parent topic PREFIXlite.
func (s *suite) liteConsumer(consume func(*rmq.MessageView) rmq.ConsumerResult, names ...string) rmq.LitePushConsumer {
	c, err := rmq.NewLitePushConsumer(s.config(s.prefix+"g-lite"),
		rmq.NewLitePushConsumerConfig(s.prefix+"lite", 10*time.Second), rmq.WithPushAwaitDuration(5*time.Second),
		rmq.WithPushMessageListener(&rmq.FuncMessageListener{Consume: consume}))
	must(err, "lite push consumer")
	must(c.Start(), "start lite push consumer")
	for _, name := range names {
		must(c.SubscribeLite(name), "subscribe to "+name)
	}
	return c
}

func (s *suite) sendLite(p rmq.Producer, name, body string) error {
	m := &rmq.Message{Topic: s.prefix + "lite", Body: []byte(body)}
	m.SetLiteTopic(name)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := p.Send(ctx, m)
	return err
}

// lite checks that two consumers each receive only their own lite topics, in order, including messages that were sent
// before they subscribed.
func (s *suite) lite() {
	p := s.producer(rmq.WithTopics(s.prefix + "lite"))
	names, want := []string{"anna", "ben", "carl"}, map[string][]string{}
	send := func(from, to int) {
		for i := from; i < to; i++ {
			for _, name := range names {
				body := name + strconv.Itoa(i)
				must(s.sendLite(p, name, body), "send")
				want[name] = append(want[name], body)
			}
		}
	}
	send(0, 10)
	first, second := liteLog{byTopic: map[string][]string{}}, liteLog{byTopic: map[string][]string{}}
	failed := false
	one := s.liteConsumer(func(m *rmq.MessageView) rmq.ConsumerResult {
		if string(m.GetBody()) == "anna5" && !failed { // it must be redelivered before any later message
			failed = true
			return rmq.NewConsumerResultSuspend(time.Second)
		}
		first.add(m)
		return rmq.SUCCESS
	}, "anna")
	two := s.liteConsumer(func(m *rmq.MessageView) rmq.ConsumerResult { second.add(m); return rmq.SUCCESS }, "ben", "carl")
	send(10, 20)
	for name, by := range map[string]*liteLog{"anna": &first, "ben": &second, "carl": &second} {
		await("all messages of "+name, func() bool { return len(by.of(name)) >= len(want[name]) })
		check(slices.Equal(by.of(name), want[name]), "%s: received %v", name, by.of(name))
	}
	check(failed && len(first.byTopic) == 1 && len(second.byTopic) == 2,
		"unexpected deliveries: %v and %v", first.byTopic, second.byTopic)
	start := time.Now()
	must(s.sendLite(p, "anna", "now"), "send")
	await("a new message", func() bool { return slices.Contains(first.of("anna"), "now") })
	fmt.Println("a message took", time.Since(start).Round(time.Millisecond), "(polled every 20ms)")
	must(two.UnSubscribeLite("ben"), "unsubscribe")
	must(s.sendLite(p, "ben", "late"), "send")
	must(s.sendLite(p, "carl", "last"), "send")
	await("the last message", func() bool { return slices.Contains(second.of("carl"), "last") })
	check(!slices.Contains(second.of("ben"), "late"), "received a message of ben after unsubscribing")
	err := two.SubscribeLite("no such name")
	var status *rmq.ErrRpcStatus
	check(errors.As(err, &status) && status.Code == 40020,
		"subscribing to a name with spaces: got %v, want code 40020", err)
	must(one.GracefulStop(), "stop")
	must(two.GracefulStop(), "stop")
}

const liteTopics = 20

// liteFailover sends to lite topics and consumes them until it reads a line from standard input, while the test kills
// brokers. It checks that every acknowledged message is consumed, in order within its lite topic.
func (s *suite) liteFailover() {
	var names []string
	for i := range liteTopics {
		names = append(names, "session-"+strconv.Itoa(i))
	}
	got := liteLog{byTopic: map[string][]string{}}
	s.liteConsumer(func(m *rmq.MessageView) rmq.ConsumerResult { got.add(m); return rmq.SUCCESS }, names...)
	p := s.producer(rmq.WithTopics(s.prefix + "lite"))
	stop := make(chan struct{})
	var running sync.WaitGroup
	var sent [liteTopics]int
	var acked atomic.Int64
	for i, name := range names {
		running.Go(func() {
			for ; ; sent[i]++ {
				for s.sendLite(p, name, strconv.Itoa(sent[i])) != nil {
					time.Sleep(sendInterval)
				}
				acked.Add(1)
				select {
				case <-stop:
					sent[i]++
					return
				case <-time.After(5 * sendInterval):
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
			return countInOrder(got.of(name)) == sent[i]
		})
		total, again = total+sent[i], again+len(got.of(name))-sent[i]
	}
	fmt.Printf("%d messages in %d lite topics, %d redelivered, the slowest took %v\n", total, liteTopics, again,
		got.slowest.Round(time.Millisecond))
}

// countInOrder returns the number of distinct sequence numbers in bodies. It fails if a number first appears before
// its predecessor.
func countInOrder(bodies []string) int {
	next := 0
	for _, b := range bodies {
		n, _ := strconv.Atoi(b)
		check(n <= next, "%d was delivered before %d", n, next)
		if n == next {
			next++
		}
	}
	return next
}
