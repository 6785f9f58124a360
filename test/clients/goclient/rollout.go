package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// A release records what the two versions of one group have handled.
type release struct {
	suite
	topic, group string
	ordered      bool
	handled      *bag

	mu     sync.Mutex
	newest map[string]int64 // the highest offset that was handled, by queue
}

func (r *release) instance(name string, tags ...string) rmq.PushConsumer {
	c, err := rmq.NewPushConsumer(consumer.WithNameServer(r.servers()), consumer.WithGroupName(r.group),
		consumer.WithInstance(r.group+name), consumer.WithConsumerOrder(r.ordered))
	must(err, "new consumer")
	must(c.Subscribe(r.topic, consumer.MessageSelector{Type: consumer.TAG, Expression: strings.Join(tags, " || ")},
		func(_ context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			for _, m := range msgs {
				check(slices.Contains(tags, m.GetTags()), "%s of %s got the tag %s", name, r.group, m.GetTags())
				r.handle(m)
			}
			return consumer.ConsumeSuccess, nil
		}), "subscribe")
	must(c.Start(), "start consumer")
	return c
}

func (r *release) handle(m *primitive.MessageExt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	queue := fmt.Sprint(m.Queue.BrokerName, "/", m.Queue.QueueId)
	isOvertaken := !r.handled.has(string(m.Body)) && m.QueueOffset < r.newest[queue]
	check(!r.ordered || !isOvertaken, "%s handled offset %d of %s after %d", r.group, m.QueueOffset, queue, r.newest[queue])
	r.newest[queue] = max(r.newest[queue], m.QueueOffset)
	r.handled.add(string(m.Body))
}

// rollout replaces a tag in a concurrent and an ordered group. While both versions run, it prints "both versions run", and sends until it
// gets a line of input. The topic PREFIXrollout must exist.
func (s suite) rollout() {
	topic, p := s.prefix+"rollout", s.producer("go-p-rollout")
	defer p.Shutdown()
	var releases []*release
	for _, ordered := range []bool{false, true} {
		releases = append(releases, &release{suite: s, topic: topic, group: fmt.Sprint(s.prefix, "ordered-", ordered), ordered: ordered,
			handled: newBag(), newest: map[string]int64{}})
	}
	var sent []string
	attempts := 0
	sendRounds := func(n int, tags ...string) {
		for range n {
			for _, tag := range tags {
				attempts++
				body := fmt.Sprint(tag, attempts)
				if r, err := p.SendSync(context.Background(), message(topic, tag, body)); err == nil && r.Status == primitive.SendOK {
					sent = append(sent, body)
				}
			}
			time.Sleep(20 * time.Millisecond) // the rate of the traffic
		}
	}
	awaitAll := func(when string) {
		for _, r := range releases {
			isMissing := func(body string) bool { return !r.handled.has(body) }
			for end := time.Now().Add(3 * waitTimeout); slices.ContainsFunc(sent, isMissing); time.Sleep(50 * time.Millisecond) {
				check(time.Now().Before(end), "%s, %s lacks %q", when, r.group, slices.DeleteFunc(slices.Clone(sent), r.handled.has))
			}
		}
	}

	var old []rmq.PushConsumer
	for _, r := range releases {
		old = append(old, r.instance("old", "paid", "packed"))
	}
	sendRounds(30, "paid", "packed")
	awaitAll("before the release")
	for _, r := range releases {
		defer r.instance("new", "paid", "shipped").Shutdown()
	}
	sendRounds(100, "paid", "packed", "shipped")
	fmt.Println("both versions run")
	signaled := make(chan struct{})
	go func() {
		_, _ = bufio.NewReader(os.Stdin).ReadString('\n')
		close(signaled)
	}()
	for waits := true; waits; sendRounds(100, "paid", "packed", "shipped") {
		select {
		case <-signaled:
			waits = false
		default:
		}
	}
	awaitAll("during the release")
	sendRounds(20, "paid", "shipped")
	for _, c := range old {
		must(c.Shutdown(), "stop the old version")
	}
	sendRounds(50, "paid", "shipped")
	awaitAll("after the release")
}
