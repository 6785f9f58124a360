package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// Dashboards take the maximum of a stored-message counter over the nodes, so every node counts the messages of all broker
// groups. Each replica's counters start with its own process, and copying them would look like a burst or a reset whenever
// another replica responds. A node without a replica therefore adds up their increases.

// replicaCounts is one reading of a replica's counters.
type replicaCounts struct {
	Opened int64         // identifies the run of a replica
	Age    time.Duration // of that run
	Topics map[string]inspect.TopicCount
}

func countsOf(b *broker) replicaCounts {
	c := replicaCounts{Opened: b.opened.UnixNano(), Age: time.Since(b.opened), Topics: map[string]inspect.TopicCount{}}
	b.svc.Inspect.EachTopic(func(t *inspect.TopicCount) {
		copied := *t
		copied.Queues = nil
		c.Topics[t.Name] = copied
	})
	return c
}

// remoteCounts holds the metrics of a broker group that this node has read from other nodes.
type remoteCounts struct {
	waiting atomic.Pointer[waitingCounts] // the last reading

	mu     sync.Mutex
	totals map[string]inspect.TopicCount // nil before the first reading
	last   []replicaCounts               // the previous readings, without the topics that have no messages
}

func (c *remoteCounts) started() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.totals != nil
}

// add adds the increases of the first replica that was also read last time. readings must not be empty.
func (c *remoteCounts) add(readings []replicaCounts) {
	now, then := readings[0].Topics, readings[0].Topics // if all have restarted, the increase is unknown
	for _, r := range readings {
		if i := slices.IndexFunc(c.last, func(l replicaCounts) bool { return l.Opened == r.Opened }); i >= 0 {
			now, then = r.Topics, c.last[i].Topics
			break
		}
	}
	totals := make(map[string]inspect.TopicCount, len(now))
	for name, t := range now {
		total, before := c.totals[name], then[name]
		if recreated := t.Messages < before.Messages; !recreated {
			t.Messages += total.Messages - before.Messages
			t.Bytes += total.Bytes - before.Bytes
			for i := range t.Sizes {
				t.Sizes[i] += total.Sizes[i] - min(before.Sizes[i], t.Sizes[i])
			}
		}
		totals[name] = t
	}
	c.totals, c.last = totals, nil
	for _, r := range readings {
		used := map[string]inspect.TopicCount{}
		for name, t := range r.Topics {
			if t.Messages > 0 {
				used[name] = t
			}
		}
		c.last = append(c.last, replicaCounts{Opened: r.Opened, Topics: used})
	}
}

// countRemotely updates the totals of b's group from its replicas, and visits them. They stand still while no replica responds.
func (n *node) countRemotely(b *broker, visit func(*inspect.TopicCount)) {
	c := &b.counts
	c.mu.Lock()
	defer c.mu.Unlock()
	if readings := n.readAllCounts(b); len(readings) > 0 {
		if c.totals == nil {
			c.totals = countsOf(b).Topics // this node may have had a replica until now
			if len(c.totals) == 0 && readings[0].Age < time.Since(n.metaBroker().opened) {
				c.last = []replicaCounts{{Opened: readings[0].Opened}} // all that it has counted is newer than this process
			}
		}
		c.add(readings)
	}
	if c.totals == nil {
		b.svc.Inspect.EachTopic(visit)
	}
	for _, t := range c.totals {
		visit(&t)
	}
}

// readAllCounts reads the counters of every replica that responds, so that any of them can continue the count next time.
func (n *node) readAllCounts(b *broker) []replicaCounts {
	ids := n.readableReplicas(b)
	if n.hasVoter(b) {
		ids = append(ids, n.conf.Replication.ID)
	}
	readings := make([]replicaCounts, len(ids))
	var reading sync.WaitGroup
	for i, id := range ids {
		reading.Go(func() { readings[i], _ = readCounts.onNode(context.Background(), n, b, id, readArgs{}) })
	}
	reading.Wait()
	return slices.DeleteFunc(readings, func(r replicaCounts) bool { return len(r.Topics) == 0 })
}

// EachTopic implements metrics.Source. A node that gets a replica later keeps counting as before, because the new replica
// counts old messages again while it catches up.
func (c consoleBroker) EachTopic(visit func(*inspect.TopicCount)) {
	for _, b := range c.brokers() {
		if _, elsewhere := c.n.remoteGroup(b); elsewhere || b.counts.started() {
			c.n.countRemotely(b, visit)
		} else {
			b.svc.Inspect.EachTopic(visit)
		}
	}
}

// waitingCounts holds a broker group's totals of scheduled messages and transactions, which are the same in all replicas.
type waitingCounts struct {
	Scheduled    inspect.ScheduledList
	Transactions inspect.TransactionList
	Soon         *inspect.Soon // nil if unknown
}

func waitingOf(b *broker) waitingCounts {
	w := waitingCounts{Transactions: b.svc.Transactions.List("", 0)}
	w.Scheduled, _ = b.svc.Schedule.List(0) // cannot fail: the counts are in memory
	if soon, err := b.svc.Inspect.DueSoon(time.Now().UnixMilli()); err == nil {
		w.Soon = &soon
	}
	return w
}

// waitingIn returns the totals of b's group. While no replica responds, it repeats the last ones, so that no counter falls.
func (n *node) waitingIn(b *broker) waitingCounts {
	w, err := readWaiting.from(context.Background(), n, b, readArgs{})
	if err == nil {
		b.counts.waiting.Store(&w)
	} else if last := b.counts.waiting.Load(); last != nil {
		w.Scheduled, w.Transactions = last.Scheduled, last.Transactions
	}
	return w
}
