package main

import (
	"context"
	"fmt"
	"strings"
	"sync"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// txnListener commits or rolls back a transaction according to the first word of the message body, either immediately
// or when the broker checks its status.
type txnListener struct {
	mu     sync.Mutex
	checks map[string]int
}

func firstWord(m []byte) string { return strings.Split(string(m), "-")[0] }

// ExecuteLocalTransaction implements primitive.TransactionListener.
func (d *txnListener) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	switch firstWord(m.Body) {
	case "commit":
		return primitive.CommitMessageState
	case "rollback":
		return primitive.RollbackMessageState
	}
	return primitive.UnknowState
}

// CheckLocalTransaction implements primitive.TransactionListener.
func (d *txnListener) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	d.mu.Lock()
	d.checks[string(m.Body)]++
	d.mu.Unlock()
	if firstWord(m.Body) == "later" {
		return primitive.CommitMessageState
	}
	return primitive.RollbackMessageState
}

func (d *txnListener) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.checks)
}

// transactions tests commits and rollbacks, both immediate and in response to a status check.
func (s suite) transactions() {
	topic, d, seen := s.prefix+"go-txn", &txnListener{checks: map[string]int{}}, newBag()
	p, err := rmq.NewTransactionProducer(d, producer.WithNameServer([]string{s.address}),
		producer.WithCredentials(credentials()), producer.WithGroupName(s.prefix+"go-p-txn"),
		producer.WithInstanceName(s.prefix+"go-p-txn"))
	must(err, "new producer")
	must(p.Start(), "start producer")
	defer p.Shutdown()
	for i := range 5 {
		for _, w := range []string{"commit", "rollback", "later", "regret"} {
			_, err := p.SendMessageInTransaction(context.Background(), message(topic, "t", fmt.Sprint(w, "-", i)))
			must(err, "send in transaction")
		}
	}
	c := s.consumer("go-g-txn", "go-g-txn", topic, "*", consumer.Clustering, seen)
	defer c.Shutdown()
	await("committed messages", func() bool { return seen.size() == 10 && d.count() == 10 })
	for i := range 5 {
		check(seen.has(fmt.Sprint("commit-", i)) && seen.has(fmt.Sprint("later-", i)), "seen %v", seen.seen)
	}
	for body, times := range d.checks {
		check(times == 1, "%s was checked %d times, want 1", body, times)
	}
}
