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

// AwaitTrailReplica waits until the node's trail replica has everything that the cluster has recorded so far.
func (n *Node) AwaitTrailReplica() {
	n.c.t.Helper()
	c, now := rpc.Client{Addr: n.Broker(), Timeout: testenv.Timeout}, time.Now().UnixMicro()
	defer c.Close()
	testenv.Await(n.c.t, fmt.Sprintf("the trail replica on node %d", n.ID), func() error {
		f, err := c.Do(wire.NodeFlow, nil, nil)
		if err != nil {
			return err
		}
		var flow inspect.NodeFlow
		if err := json.Unmarshal(f.Body, &flow); err != nil {
			return err
		}
		if flow.Trail == nil || flow.Trail.Replica == nil {
			return fmt.Errorf("no replica in %s", f.Body)
		}
		r := *flow.Trail.Replica
		return Unless(r.Up && !r.Refilling && r.ToMicros > now, "%+v", r)
	})
}
