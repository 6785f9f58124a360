package harness

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// Lifecycle summarizes what the console reports about a message that one consumer group reads.
type Lifecycle struct {
	Copies, Deliveries int
	State              string // of the verdict
	Gaps               string // the nodes with a recorded gap since the message was stored, separated by spaces
}

// Lifecycle searches for the only message with a key and returns its lifecycle.
func (n *Node) Lifecycle(key string) (l Lifecycle, err error) {
	var search struct{ Messages []struct{ ID string } }
	if err := API(n.Console, "/messages?key="+key, &search); err != nil {
		return l, err
	}
	if len(search.Messages) != 1 {
		return l, fmt.Errorf("found %d messages with key %s, want 1", len(search.Messages), key)
	}
	var r struct {
		Verdicts []struct{ State string }
		Life     struct {
			Messages, Deliveries []struct{}
			NotRecorded          []struct{ Node string }
		}
	}
	if err := API(n.Console, "/messages/"+search.Messages[0].ID, &r); err != nil {
		return l, err
	}
	if len(r.Verdicts) != 1 {
		return l, fmt.Errorf("got %d verdicts for key %s, want 1", len(r.Verdicts), key)
	}
	var nodes []string
	for _, gap := range r.Life.NotRecorded {
		nodes = append(nodes, gap.Node)
	}
	slices.Sort(nodes)
	return Lifecycle{Copies: len(r.Life.Messages), Deliveries: len(r.Life.Deliveries), State: r.Verdicts[0].State,
		Gaps: strings.Join(slices.Compact(nodes), " ")}, nil
}

// AwaitConsumed waits until the console reports the message with a key as stored, delivered and consumed once, and
// Lifecycle.Gaps equals gaps. It fails the test at once if the message is reported as skipped, or as stored or
// delivered more than once.
func (n *Node) AwaitConsumed(key, gaps string) {
	t, want := n.c.t, Lifecycle{Copies: 1, Deliveries: 1, State: "consumed", Gaps: gaps}
	t.Helper()
	testenv.Await(t, fmt.Sprintf("the lifecycle of %s on node %d", key, n.ID), func() error {
		got, err := n.Lifecycle(key)
		if err != nil {
			return err
		}
		if got.State == "skipped" || got.Copies > 1 || got.Deliveries > 1 {
			t.Fatalf("node %d reports %+v for %s", n.ID, got, key)
		}
		return Unless(got == want, "got %+v, want %+v", got, want)
	})
}

// AwaitLog waits until the node has logged a text.
func (n *Node) AwaitLog(text string) {
	n.c.t.Helper()
	testenv.Await(n.c.t, fmt.Sprintf("node %d to log %q", n.ID, text), func() error {
		return Unless(strings.Contains(n.Log(), text), "not logged")
	})
}

// AwaitTrailReplica has the running nodes write the rows that they hold for the node's trail replica, and waits until that has
// everything that the cluster has recorded so far.
func (n *Node) AwaitTrailReplica() {
	n.c.t.Helper()
	now := time.Now().UnixMicro()
	testenv.Await(n.c.t, fmt.Sprintf("the trail replica on node %d", n.ID), func() error {
		r, err := n.TrailReplica()
		if err == nil && r.Up && !r.Refilling && r.ToMicros > now {
			return nil
		}
		if r.Up {
			n.writeHeldRows()
		}
		return fmt.Errorf("%+v, %v", r, err)
	})
}

func (n *Node) writeHeldRows() {
	for _, holder := range n.c.Nodes {
		c := rpc.Client{Addr: holder.Broker(), Timeout: time.Second}
		_, _ = c.Do(wire.NodeHeldRows, nil, fmt.Appendf(nil, `{"replica": %d, "write": true}`, n.ID)) // the node may be down
		c.Close()
	}
}

// TrailReplica returns the state of the node's trail replica.
func (n *Node) TrailReplica() (inspect.TrailReplica, error) {
	c := rpc.Client{Addr: n.Broker(), Timeout: testenv.Timeout}
	defer c.Close()
	var flow inspect.NodeFlow
	f, err := c.Do(wire.NodeFlow, nil, nil)
	if err == nil {
		err = json.Unmarshal(f.Body, &flow)
	}
	if err != nil {
		return inspect.TrailReplica{}, err
	}
	if flow.Trail == nil || flow.Trail.Replica == nil {
		return inspect.TrailReplica{}, fmt.Errorf("no replica in %s", f.Body)
	}
	return *flow.Trail.Replica, nil
}
