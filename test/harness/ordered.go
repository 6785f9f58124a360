package harness

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// Place is the position of a message in a cluster.
type Place struct {
	Group         string
	Queue, Offset int64
}

// Event is one line of the output of the Java class contrail.Chaos.
type Event struct {
	Kind   string // "A" for an acknowledged send, "F" for a failed send, "C" for a consumed message
	Millis int64
	ID     MessageID
	At     Place
	Line   string
}

// MessageID identifies a message of an OrderedLoad. Each lane sends its messages one after the other.
type MessageID struct{ Lane, Number int64 }

// Events returns the events that the program has reported so far.
func (c *Client) Events() (events []Event) {
	for line := range strings.Lines(c.Output()) {
		e := Event{Line: strings.TrimSpace(line)}
		n, _ := fmt.Sscan(line, &e.Kind, &e.Millis, &e.ID.Lane, &e.ID.Number, &e.At.Group, &e.At.Queue, &e.At.Offset)
		if n >= 4 && strings.HasSuffix(line, "\n") {
			events = append(events, e)
		}
	}
	return events
}

// AwaitEvents waits until the program has reported n events that satisfy match.
func (c *Client) AwaitEvents(what string, n int, match func(Event) bool) {
	c.t.Helper()
	c.Await(what, func() error {
		got := len(slices.DeleteFunc(c.Events(), func(e Event) bool { return !match(e) }))
		return Unless(got >= n, "%d of %d events", got, n)
	})
}

// OrderedTopic and OrderedGroup are the topic and the consumer group of an OrderedLoad.
const (
	OrderedTopic = "t-chaos"
	OrderedGroup = "t-g-chaos"
)

// FastRebalance holds the JVM options that make the Java client notice a change of the cluster within RouteInterval.
// By default it takes 20 to 30 seconds.
var FastRebalance = []string{"-Drocketmq.client.rebalance.waitInterval=2000",
	"-Drocketmq.client.rebalance.lockInterval=2000", fmt.Sprint("-Droute=", RouteInterval.Milliseconds())}

// RouteInterval is how often a client with FastRebalance queries its routes.
const RouteInterval = 5 * time.Second

// OrderedLoad is a producer and an orderly consumer of the Java client 5.5.0 that run while a test disturbs a cluster.
type OrderedLoad struct {
	Producer, Consumer *Client

	t     testing.TB
	ready time.Time
}

// StartOrderedLoad starts sending rate messages a second, and returns when the consumer reads every queue.
func StartOrderedLoad(t testing.TB, nameServers []string, rate int, jvmOptions ...string) *OrderedLoad {
	t.Helper()
	start := func(scenario string) *Client {
		return StartClient(t, Java(t, "java", "5.5.0").Command(t, slices.Concat(jvmOptions, []string{
			fmt.Sprint("-Drate=", rate), "contrail.Suite", strings.Join(nameServers, ";"), scenario, "t-"})...)...)
	}
	l := &OrderedLoad{t: t, Producer: start("chaos-produce")}
	l.Producer.AwaitEvents("the first sends", max(rate, 500), func(e Event) bool { return e.Kind == "A" })
	l.Consumer = start("chaos-consume")
	l.AwaitProgress()
	l.ready = time.Now()
	return l
}

// AwaitProgress waits until the producer has sent more messages, and the consumer has received all messages so far.
func (l *OrderedLoad) AwaitProgress() {
	l.t.Helper()
	now := time.Now().UnixMilli()
	l.Producer.AwaitEvents("more sends", 200, func(e Event) bool { return e.Kind == "A" && e.Millis > now })
	l.AwaitConsumed(l.Producer.Events())
}

// AwaitConsumed waits until the consumer has received every acknowledged message in sent, and returns its events.
func (l *OrderedLoad) AwaitConsumed(sent []Event) (consumed []Event) {
	l.t.Helper()
	l.Consumer.Await("all acknowledged messages to be consumed", func() error {
		consumed = l.Consumer.Events()
		seen := map[MessageID]bool{}
		for _, e := range consumed {
			seen[e.ID] = true
		}
		missing := slices.DeleteFunc(slices.Clone(sent), func(e Event) bool { return e.Kind != "A" || seen[e.ID] })
		return Unless(len(missing) == 0, "%d are missing, such as %v", len(missing), missing[:min(len(missing), 5)])
	})
	return consumed
}

// Finish stops both clients and returns their events. It checks that every acknowledged message was consumed, that
// each queue kept its order, and that the consumer skipped no offset.
func (l *OrderedLoad) Finish() (sent, consumed []Event) {
	l.t.Helper()
	l.Producer.Stop()
	sent = l.Producer.Events()
	consumed = l.AwaitConsumed(sent)
	l.Consumer.Stop()

	last := map[Place]int64{} // last offset, keyed by queue with the lane in place of the offset
	for _, e := range sent {
		if e.Kind != "A" {
			continue
		}
		key := Place{e.At.Group, e.At.Queue, e.ID.Lane}
		if before, ok := last[key]; ok && e.At.Offset <= before {
			l.t.Errorf("message %v is at %v, but its predecessor is at offset %d", e.ID, e.At, before)
		}
		last[key] = e.At.Offset
	}
	next := map[Place]int64{} // by queue
	for _, e := range consumed {
		queue := Place{Group: e.At.Group, Queue: e.At.Queue}
		if e.At.Offset > next[queue] {
			l.t.Errorf("%v: offset %d was consumed when %d was next", queue, e.At.Offset, next[queue])
		}
		next[queue] = max(next[queue], e.At.Offset+1)
	}
	l.t.Logf("%d sends, %d deliveries", len(sent), len(consumed))
	return sent, consumed
}

// CheckNoFailedSends reports each send that failed after the clients had started.
func (l *OrderedLoad) CheckNoFailedSends() {
	l.t.Helper()
	for _, e := range l.Producer.Events() {
		if e.Kind == "F" && e.Millis >= l.ready.UnixMilli() {
			l.t.Errorf("send failed: %s", e.Line)
		}
	}
}

// CreateOrderedTopic creates the topic of an OrderedLoad in every broker group. Left to automatic creation, a client's first
// route could lack a group.
func (c *Cluster) CreateOrderedTopic() {
	c.t.Helper()
	c.Nodes[0].Contrail("topic", "create", "t-chaos", "--queues", "4")
}
