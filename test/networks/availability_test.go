//go:build exhaustive

package networks

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

func startSmallCluster(t *testing.T) *harness.Cluster {
	c := harness.StartCluster(t, harness.ClusterOptions{Namespaces: true, Extra: "memoryBytes: 256MiB\nexternal: {listen: ':9877'}\n"})
	c.AwaitBalanced()
	return c
}

// fill opens connections to addr until it has n, or one is rejected.
func fill(t *testing.T, addr string, n int) (all []*rpc.Client) {
	for range n {
		k := &rpc.Client{Addr: addr, Timeout: testenv.Timeout}
		t.Cleanup(k.Close)
		if _, err := k.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: "TBW102"}}, nil); err != nil {
			break
		}
		all = append(all, k)
	}
	return all
}

func TestExternalClientsLeaveRoomForInternalOnes(t *testing.T) {
	c := startSmallCluster(t)
	outside, inside := len(fill(t, c.Lan.Addr(1)+":9877", 5000)), len(fill(t, c.Nodes[0].NameServer, 5000))
	if inside < 100 || outside < inside {
		t.Errorf("the node admitted %d external connections and then %d internal ones", outside, inside)
	}
}

// A client's first heartbeat multiplies its memory, after its connection has been admitted.
func TestExternalHeartbeatsLeaveRoomForInternalClients(t *testing.T) {
	t.Run("first request", func(t *testing.T) { testExternalHeartbeats(t, false) })
	t.Run("after unregistering", func(t *testing.T) { testExternalHeartbeats(t, true) })
}

func testExternalHeartbeats(t *testing.T, unregisterFirst bool) {
	c := startSmallCluster(t)
	registered := 0
	for i, k := range fill(t, c.Lan.Addr(1)+":9877", 600) {
		if unregisterFirst { // this request is mirrored too, and is rejected at the limit like the heartbeat
			_, _ = k.Do(wire.Unregister, []rpc.Field{{Name: "clientID", Value: fmt.Sprint("c", i)}, {Name: "producerGroup", Value: "q"}}, nil)
		}
		heartbeat := fmt.Appendf(nil, `{"clientID":"c%d","producerDataSet":[{"groupName":"p"}]}`, i)
		if f, err := k.Do(wire.Heartbeat, nil, heartbeat); err == nil && f.Code == 0 {
			registered++
		}
	}
	if registered < 100 || registered == 600 {
		t.Errorf("%d of 600 clients were registered, want to reach the limit", registered)
	}
	for _, n := range c.Nodes {
		if got := len(fill(t, n.NameServer, 50)); got != 50 {
			t.Errorf("node %d admitted %d of 50 internal connections", n.ID, got)
		}
	}
}

// Each node leads one broker group, so only node 3 can serve all of them while the other two are cut off from each other.
func TestReadinessWithABrokenLink(t *testing.T) {
	c := startSmallCluster(t)
	await := func(want [3]bool) {
		testenv.Await(t, "readiness", func() error {
			var got [3]bool
			for i, n := range c.Nodes {
				_, err := harness.Get(n.Console, "/readyz?external")
				got[i] = err == nil
			}
			return harness.Unless(got == want, "got %v, want %v", got, want)
		})
	}
	c.Lan.Cut(1, 2)
	await([3]bool{false, false, true})
	c.Lan.Heal()
	await([3]bool{true, true, true})
}
