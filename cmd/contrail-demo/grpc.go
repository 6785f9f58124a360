package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	rmq5 "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

// The services in this file use RocketMQ 5's gRPC protocol. Topic returns is ordered per customer, and group refunds
// always fails on some of its messages. Topic vouchers holds scheduled messages for group mailing, some of which are
// recalled. Topic gifts is transactional, and the broker must check some of its transactions. Group partners reads the
// orders that are sent over remoting.
const (
	returns, vouchers, gifts = "returns", "vouchers", "gifts"

	startTimeout = 60 * time.Second
)

// grpcServices runs the services that use gRPC.
type grpcServices struct {
	shop     *shop
	endpoint string
}

func (n *grpcServices) config(group string) *rmq5.Config {
	return &rmq5.Config{Endpoint: n.endpoint, ConsumerGroup: group, Credentials: &credentials.SessionCredentials{}}
}

// open starts all services. They run until ctx is done.
func (n *grpcServices) open(ctx context.Context) error {
	_ = os.Setenv(rmq5.CLIENT_LOG_LEVEL, "error")
	rmq5.ResetLogger()
	checker := &rmq5.TransactionChecker{Check: func(
		*rmq5.MessageView) rmq5.TransactionResolution {
		return rmq5.COMMIT
	}}
	p, err := rmq5.NewProducer(n.config(""), rmq5.WithTopics(returns, vouchers, gifts),
		rmq5.WithTransactionChecker(checker))
	if err != nil {
		return fmt.Errorf("gRPC producer: %w", err)
	}
	if err := p.Start(); err != nil {
		return fmt.Errorf("gRPC producer: %w", err)
	}
	n.shop.onStop(p.GracefulStop)
	for _, c := range []struct {
		group, topic string
		took         time.Duration
		failsAt      int // one message in this many always fails; 0 for none
	}{{"refunds", returns, 30 * time.Millisecond, 25}, {"mailing", vouchers, 10 * time.Millisecond, 0},
		{"gifts", gifts, 10 * time.Millisecond, 0}, {"partners", orders, time.Millisecond, 0}} {
		if err := n.consumer(c.group, c.topic, c.took, c.failsAt); err != nil {
			return err
		}
	}
	for _, f := range []func(context.Context, rmq5.Producer, int) error{n.sendReturn, n.sendVoucher, n.sendGift} {
		go n.repeat(ctx, p, f)
	}
	return nil
}

// repeat calls f at random intervals until ctx is done.
func (n *grpcServices) repeat(ctx context.Context, p rmq5.Producer, f func(context.Context, rmq5.Producer, int) error) {
	for i := int(time.Now().Unix() % 1_000_000 * 10); ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(500+rand.IntN(1500)) * time.Millisecond):
		}
		if err := f(ctx, p, i); err != nil && ctx.Err() == nil {
			n.shop.logFailure("gRPC send", err)
		}
	}
}

func messageOf(topic, key string, body map[string]any) (*rmq5.Message, error) {
	b, err := json.Marshal(body)
	m := &rmq5.Message{Topic: topic, Body: b}
	m.SetKeys(key)
	m.SetTag("shop")
	return m, err
}

// sendReturn sends a customer's return. The returns of one customer are ordered.
func (n *grpcServices) sendReturn(ctx context.Context, p rmq5.Producer, i int) error {
	customer := fmt.Sprintf("customer-%d", i%20)
	m, err := messageOf(returns, fmt.Sprintf("return-%d", i), map[string]any{"return": i, "customer": customer})
	if err == nil {
		m.SetMessageGroup(customer)
		_, err = p.Send(ctx, m)
	}
	return err
}

// sendVoucher schedules a voucher, and recalls one in four.
func (n *grpcServices) sendVoucher(ctx context.Context, p rmq5.Producer, i int) error {
	m, err := messageOf(vouchers, fmt.Sprintf("voucher-%d", i), map[string]any{"voucher": i})
	if err != nil {
		return err
	}
	m.SetDelayTimestamp(time.Now().Add(time.Duration(20+rand.IntN(100)) * time.Second))
	sent, err := p.Send(ctx, m)
	if err == nil && i%4 == 0 {
		_, err = p.Recall(ctx, vouchers, sent[0].RecallHandle)
	}
	return err
}

// sendGift sends a gift in a transaction. Most are committed, some are rolled back, and some are left for the broker
// to check.
func (n *grpcServices) sendGift(ctx context.Context, p rmq5.Producer, i int) error {
	m, err := messageOf(gifts, fmt.Sprintf("gift-%d", i), map[string]any{"gift": i})
	if err != nil {
		return err
	}
	tx := p.BeginTransaction()
	_, err = p.SendWithTransaction(ctx, m, tx)
	if err != nil {
		return err
	}
	switch i % 10 {
	case 0:
		return tx.RollBack()
	case 1: // leave it open
		return nil
	}
	return tx.Commit()
}

// consumer starts a push consumer with a fixed processing time that always fails on some messages.
func (n *grpcServices) consumer(group, topic string, took time.Duration, failsAt int) error {
	c, err := rmq5.NewPushConsumer(n.config(group), rmq5.WithPushAwaitDuration(10*time.Second),
		rmq5.WithPushConsumptionThreadCount(2),
		rmq5.WithPushSubscriptionExpressions(map[string]*rmq5.FilterExpression{topic: rmq5.SUB_ALL}),
		rmq5.WithPushMessageListener(&rmq5.FuncMessageListener{Consume: func(m *rmq5.MessageView) rmq5.ConsumerResult {
			time.Sleep(took)
			if failsAt > 0 && len(m.GetBody()) > 0 && hash(m.GetKeys())%failsAt == 0 {
				return rmq5.FAILURE
			}
			return rmq5.SUCCESS
		}}))
	if err != nil {
		return fmt.Errorf("gRPC consumer %s: %w", group, err)
	}
	for end := time.Now().Add(startTimeout); ; time.Sleep(time.Second) { // the remoting producer creates topic orders
		err = c.Start()
		if err == nil {
			n.shop.onStop(c.GracefulStop)
			return nil
		}
		if time.Now().After(end) {
			return errors.Join(fmt.Errorf("gRPC consumer %s", group), err)
		}
	}
}

func hash(keys []string) (h int) {
	for _, k := range keys {
		for _, b := range []byte(k) {
			h = (h*31 + int(b)) & 0xFFFF
		}
	}
	return h
}
