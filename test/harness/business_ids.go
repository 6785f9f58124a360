package harness

import (
	"fmt"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// OrderBody returns a JSON body with an order number, and with a memo that only a rule that names it indexes.
func OrderBody(number string) string {
	return fmt.Sprintf(`{"orderSn":"SN-%s","memo":"M-%[1]s"}`, number)
}

// StartOrders sends a few hundred messages with an OrderBody per second, through all nodes and to all broker groups. Their
// numbers are the messages' IDs. stop may be called more than once, and returns the number of acknowledged sends.
func (c *Cluster) StartOrders(topic string) (stop func() int) {
	var running sync.WaitGroup
	var loads []*Load
	done := make(chan struct{})
	for i, group := range Groups {
		l := &Load{Addr: c.Nodes[i%len(c.Nodes)].Brokers[group], Topic: topic, Conns: 1, Body: OrderBody, Pause: 10 * time.Millisecond}
		l.number.Store(time.Now().UnixMicro()<<8 + int64(i)<<60)
		loads = append(loads, l)
		running.Go(func() { l.Run(done) })
	}
	stop = sync.OnceValue(func() (acked int) {
		close(done)
		running.Wait()
		for _, l := range loads {
			acked += len(l.Acked())
		}
		return acked
	})
	c.t.Cleanup(func() { stop() })
	return stop
}

// Send stores a message without a key in the first queue of a broker group. It retries during an election.
func (n *Node) Send(group, topic, body string) {
	n.c.t.Helper()
	c := rpc.Client{Addr: n.Brokers[group], Timeout: testenv.Timeout}
	defer c.Close()
	testenv.Await(n.c.t, "a send to "+topic, func() error {
		f, err := c.Do(wire.SendMessageV2, []rpc.Field{{Name: "a", Value: "shop"}, {Name: "b", Value: topic}, {Name: "c", Value: "TBW102"},
			{Name: "d", Value: "4"}, {Name: "e", Value: "0"}, {Name: "f", Value: "0"}, {Name: "h", Value: "0"},
			{Name: "g", Value: fmt.Sprint(time.Now().UnixMilli())},
			{Name: "i", Value: fmt.Sprintf("UNIQ_KEY\x017F00000100002A9F%016X\x02", time.Now().UnixNano())}}, []byte(body))
		if err != nil {
			return err
		}
		return Unless(f.Code == 0, "code %d: %s", f.Code, f.Remark)
	})
}

// SearchID returns the number of messages that have a business ID, and the answer of the search.
func (n *Node) SearchID(value string) (messages int, answer string, err error) {
	var found struct {
		Answer   string
		Messages []struct{}
	}
	err = API(n.Console, "/messages?field=*&key="+url.QueryEscape(value), &found)
	return len(found.Messages), found.Answer, err
}

// AwaitID waits until the node finds exactly one message by a business ID.
func (n *Node) AwaitID(value string) {
	n.c.t.Helper()
	testenv.Await(n.c.t, fmt.Sprintf("node %d to find %s", n.ID, value), func() error {
		found, answer, err := n.SearchID(value)
		return Unless(found == 1, "%s: %d messages, %v", answer, found, err)
	})
}

// EditConfig replaces a text in the configuration for the node's next Start.
func (n *Node) EditConfig(from, to string) {
	n.c.t.Helper()
	text, err := os.ReadFile(n.Config)
	if err == nil {
		err = Unless(strings.Contains(string(text), from), "the configuration lacks %q", from)
	}
	if err == nil {
		err = os.WriteFile(n.Config, []byte(strings.Replace(string(text), from, to, 1)), 0o644)
	}
	if err != nil {
		n.c.t.Fatal(err)
	}
}
