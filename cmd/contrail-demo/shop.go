package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

const (
	orders, payments, shipments = "orders", "payments", "shipments"
	openTimeout                 = 30 * time.Second
)

// A shop holds the producers and consumers of all services. Each service has its own client.
type shop struct {
	nameServer string
	otlp       string          // address of the OTLP receiver; may be empty
	producers  [4]rmq.Producer // web, billing, shipping, accounting

	mu      sync.Mutex
	stops   []func() error
	failed  int
	started time.Time
}

func (s *shop) onStop(f func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stops = append(s.stops, f)
}

// nameServers splits the semicolon-separated name server addresses.
func (s *shop) nameServers() []string { return strings.Split(s.nameServer, ";") }

// open starts the producers and creates the topics. A consumer that starts before its topic exists would wait for its
// next route refresh.
func (s *shop) open() error {
	s.started = time.Now()
	for i, group := range []string{"web-shop", "billing-out", "shipping-out", "accounting-out"} {
		p, err := rmq.NewProducer(producer.WithNameServer(s.nameServers()), producer.WithGroupName(group),
			producer.WithInstanceName(group), producer.WithRetry(2), producer.WithTrace(s.trace()),
			producer.WithQueueSelector(pinnedSelector{producer.NewRoundRobinQueueSelector()}))
		if err != nil {
			return fmt.Errorf("producer %s: %w", group, err)
		}
		if err := p.Start(); err != nil {
			return fmt.Errorf("producer %s: %w", group, err)
		}
		s.producers[i] = p
		s.onStop(p.Shutdown)
	}
	for _, t := range []struct {
		producer int
		topic    string
	}{{0, orders}, {1, payments}, {2, shipments}, {0, reminders}, {0, points}, {3, bookings}} {
		if err := s.first(t.producer, t.topic); err != nil {
			return err
		}
	}
	return nil
}

func (s *shop) trace() *primitive.TraceConfig {
	return &primitive.TraceConfig{
		Access: primitive.Local, TraceTopic: "", NamesrvAddrs: s.nameServers(), GroupName: "shop",
	}
}

// first sends a topic's first message, retrying until a broker accepts it.
func (s *shop) first(producer int, topic string) error {
	var err error
	for end := time.Now().Add(openTimeout); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		err = s.send(producer, topic, "opened", "shop", map[string]any{"shop": "opened"})
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("no broker is available through name server %s: %w", s.nameServer, err)
}

func (s *shop) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := len(s.stops) - 1; i >= 0; i-- {
		if err := s.stops[i](); err != nil {
			fmt.Fprintln(os.Stderr, "contrail-demo: stop:", err)
		}
	}
}

// send sends a message with a JSON body. key may be empty.
func (s *shop) send(producer int, topic, tag, key string, body any) error {
	b, err := json.Marshal(body)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	m := primitive.NewMessage(topic, b).WithTag(tag)
	if key != "" {
		m.WithKeys([]string{key})
	}
	_, err = s.producers[producer].SendSync(ctx, m)
	return err
}

// logFailure prints the first failure and every 50th after it.
func (s *shop) logFailure(what string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed++
	if s.failed%50 == 1 {
		fmt.Fprintf(os.Stderr, "contrail-demo: %s (failure %d): %v\n", what, s.failed, err)
	}
}

// sell sends orders until ctx is done.
func (s *shop) sell(ctx context.Context, every time.Duration) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for n := time.Now().Unix() % 1_000_000 * 10; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		tag := []string{"paid", "new", "paid", "cancelled"}[n%4]
		key := fmt.Sprintf("order-%d", n)
		err := s.send(0, orders, tag, key, map[string]any{
			"order": key, "state": tag, "customer": fmt.Sprintf("customer-%d", number(key)%500),
			"total": float64(rand.IntN(30000)) / 100,
			"items": rand.IntN(5) + 1,
		})
		if err != nil {
			s.logFailure("order not sent", err)
		} else if tag == "new" {
			s.remind(ctx, key)
		}
	}
}

// consumer starts a push consumer that calls f with each message's key and body.
func (s *shop) consumer(group, instance, topic, tags string, f func(key string, body []byte) error) (rmq.PushConsumer,
	error) {
	return s.subscribe(group, instance, topic, tags, func(_ context.Context, m *primitive.MessageExt) error { return f(m.GetKeys(), m.Body) })
}

// subscribe starts a push consumer that calls f with each message, and acknowledges it.
func (s *shop) subscribe(group, instance, topic, tags string, f func(context.Context, *primitive.MessageExt) error) (rmq.PushConsumer, error) {
	c, err := rmq.NewPushConsumer(consumer.WithNameServer(s.nameServers()), consumer.WithGroupName(group),
		consumer.WithInstance(instance), consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset),
		consumer.WithConsumeGoroutineNums(1), consumer.WithPullThresholdForQueue(4), consumer.WithTrace(s.trace()))
	if err != nil {
		return nil, fmt.Errorf("consumer %s: %w", group, err)
	}
	err = c.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: tags},
		func(ctx context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			for _, m := range msgs {
				if err := f(ctx, m); err != nil {
					s.logFailure(group, err)
				}
			}
			return consumer.ConsumeSuccess, nil
		})
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("consumer %s: %w", group, err)
	}
	return c, nil
}

// billing consumes paid orders and sends payments.
func (s *shop) billing() error {
	c, err := s.consumer("billing", "billing-1", orders, "paid || opened", func(key string, body []byte) error {
		time.Sleep(time.Duration(5+rand.IntN(20)) * time.Millisecond)
		return s.send(1, payments, "captured", key, map[string]any{"order": key, "captured": true, "bytes": len(body)})
	})
	if err == nil {
		s.onStop(c.Shutdown)
	}
	return err
}

// shipping is too slow in two minutes out of four.
func (s *shop) shipping() error {
	v, err := s.service("shipping", "2.0.4")
	if err != nil {
		return err
	}
	c, err := s.subscribe("shipping", "shipping-1", payments, "*", func(ctx context.Context, m *primitive.MessageExt) error {
		ctx, span := v.process(ctx, m)
		defer span.End()
		key, pack := m.GetKeys(), 100*time.Millisecond
		if time.Since(s.started)%(4*time.Minute) < 2*time.Minute {
			pack = 900 * time.Millisecond
		}
		_ = v.call(ctx, "POST carrier /labels", pack, nil)
		return s.send(2, shipments, "packed", key, map[string]any{"order": key, "packedIn": pack.String()})
	})
	if err == nil {
		s.onStop(c.Shutdown)
	}
	return err
}

// loyalty repeatedly starts and stops a consumer.
func (s *shop) loyalty(ctx context.Context) {
	for n := 1; ctx.Err() == nil; n++ {
		c, err := s.consumer("loyalty", fmt.Sprintf("loyalty-%d", n), orders,
			"*", func(string, []byte) error { return nil })
		if err != nil {
			s.logFailure("loyalty", err)
		}
		wait(ctx, 25*time.Second)
		if err == nil {
			if err := c.Shutdown(); err != nil {
				s.logFailure("stopping loyalty", err)
			}
		}
		wait(ctx, 20*time.Second)
	}
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
