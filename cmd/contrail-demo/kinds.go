package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"go.opentelemetry.io/otel/trace"
)

const (
	reminders = "reminders"
	points    = "points"
)

// number returns the number after the last dash of a key, or -1.
func number(key string) int {
	n, err := strconv.Atoi(key[strings.LastIndexByte(key, '-')+1:])
	if err != nil {
		return -1
	}
	return n
}

// remind schedules a reminder for an unpaid order, 10 to 90 seconds from now. Every third customer pays first, which
// cancels the reminder.
func (s *shop) remind(ctx context.Context, key string) {
	due := time.Now().Add(10*time.Second + rand.N(80*time.Second)).UnixMilli()
	b, err := json.Marshal(map[string]any{"order": key, "text": "you forgot something"})
	if err != nil {
		s.logFailure("reminder", err)
		return
	}
	m := primitive.NewMessage(reminders, b).WithTag("reminder").WithKeys([]string{key})
	m.WithProperty("TIMER_DELIVER_MS", strconv.FormatInt(due, 10))
	r, err := s.producers[0].SendSync(ctx, m)
	if err != nil {
		s.logFailure("reminder", err)
		return
	}
	if number(key)%3 == 0 {
		time.AfterFunc(5*time.Second, func() { s.cancelReminder(r, due) })
	}
}

// cancelReminder cancels a scheduled reminder.
func (s *shop) cancelReminder(sent *primitive.SendResult, due int64) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if _, err := s.producers[0].SendSync(ctx, cancelOf(sent, due)); err != nil {
		s.logFailure("canceling a reminder", err)
	}
}

// cancelOf returns the message that cancels a reminder. It must go to the reminder's queue, because no other broker
// group has the reminder.
func cancelOf(sent *primitive.SendResult, due int64) *primitive.Message {
	m := primitive.NewMessage(reminders, []byte("0"))
	m.WithProperty("TIMER_DELIVER_MS", strconv.FormatInt(due, 10))
	m.WithProperty("TIMER_DEL_UNIQKEY", reminders+"+"+sent.MsgID)
	m.Queue = sent.MessageQueue
	return m
}

// pinnedSelector sends a message to the queue that it names, and otherwise uses the embedded selector.
type pinnedSelector struct{ producer.QueueSelector }

// Select implements producer.QueueSelector.
func (a pinnedSelector) Select(m *primitive.Message, queues []*primitive.MessageQueue,
	lastBroker string) *primitive.MessageQueue {
	if m.Queue != nil {
		return m.Queue
	}
	return a.QueueSelector.Select(m, queues, lastBroker)
}

// crm reads the reminders.
func (s *shop) crm() error {
	c, err := s.consumer("crm", "crm-1", reminders, "*", func(string, []byte) error { return nil })
	if err == nil {
		s.onStop(c.Shutdown)
	}
	return err
}

// invoice handles one paid order.
func invoice(ctx context.Context, v *service, m *primitive.MessageExt) error {
	ctx, span := v.process(ctx, m)
	defer span.End()
	var err error
	switch n := number(m.GetKeys()); {
	case m.GetProperty("CONTRAIL_RESENT_FROM") != "":
	case n%300 == 250:
		err = fmt.Errorf("customer-%d has no address", n%500)
		span.RecordError(err, trace.WithStackTrace(true))
	case n%100 == 50:
		err = errors.New("no exchange rate for CHF")
		span.RecordError(err, trace.WithStackTrace(true))
	case n%20 == 0 && m.ReconsumeTimes == 0:
		err = v.call(ctx, "POST tax-service /rates", 20*time.Millisecond, errors.New("the tax service is busy"))
	case n%200 == 6:
		_ = v.call(ctx, "INSERT archive", time.Millisecond, errors.New("value too long for column reference"))
	}
	return err
}

// invoicing writes invoices for paid orders. One in twenty succeeds on the second attempt. One in a hundred always
// fails, and becomes a dead letter after two retries. It succeeds if it is resent. One in a hundred is acknowledged although
// it could not be archived.
func (s *shop) invoicing() error {
	v, err := s.service("invoicing", "5.3.1")
	if err != nil {
		return err
	}
	c, err := rmq.NewPushConsumer(consumer.WithNameServer(s.nameServers()), consumer.WithGroupName("invoicing"),
		consumer.WithInstance("invoicing-1"),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset), consumer.WithMaxReconsumeTimes(2),
		consumer.WithTrace(s.trace()))
	if err != nil {
		return fmt.Errorf("consumer invoicing: %w", err)
	}
	err = c.Subscribe(orders, consumer.MessageSelector{Type: consumer.TAG, Expression: "paid"},
		func(ctx context.Context, msgs ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			if concurrent, ok := primitive.GetConcurrentlyCtx(ctx); ok {
				concurrent.DelayLevelWhenNextConsume = 1
			}
			for _, m := range msgs {
				if err := invoice(ctx, v, m); err != nil {
					return consumer.ConsumeRetryLater, err
				}
			}
			return consumer.ConsumeSuccess, nil
		})
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return fmt.Errorf("consumer invoicing: %w", err)
	}
	s.onStop(c.Shutdown)
	return nil
}

// bank decides whether points are credited: usually at once, and sometimes only when the broker checks the
// transaction.
type bank struct{}

// ExecuteLocalTransaction implements primitive.TransactionListener.
func (bank) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	switch number(m.GetKeys()) % 5 {
	case 0:
		return primitive.UnknowState
	case 1:
		return primitive.RollbackMessageState
	}
	return primitive.CommitMessageState
}

// CheckLocalTransaction implements primitive.TransactionListener.
func (bank) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	if number(m.GetKeys())%2 == 0 {
		return primitive.CommitMessageState
	}
	return primitive.RollbackMessageState
}

// credit sends loyalty points in a transaction every three seconds, and consumes them.
func (s *shop) credit(ctx context.Context) error {
	p, err := rmq.NewTransactionProducer(bank{}, producer.WithNameServer(s.nameServers()),
		producer.WithGroupName("points-bank"),
		producer.WithInstanceName("points-bank"), producer.WithRetry(2))
	if err == nil {
		err = p.Start()
	}
	if err != nil {
		return fmt.Errorf("producer points-bank: %w", err)
	}
	s.onStop(p.Shutdown)
	c, err := s.consumer("points", "points-1", points, "*", func(string, []byte) error { return nil })
	if err != nil {
		return err
	}
	s.onStop(c.Shutdown)
	go func() {
		for n := 0; ctx.Err() == nil; n++ {
			key := fmt.Sprintf("points-%d", n)
			m := primitive.NewMessage(points,
				fmt.Appendf(nil, `{"points":%d}`, rand.IntN(200))).WithTag("credit").WithKeys([]string{key})
			if _, err := p.SendMessageInTransaction(ctx, m); err != nil && ctx.Err() == nil {
				s.logFailure("points", err)
			}
			wait(ctx, 3*time.Second)
		}
	}()
	return nil
}
