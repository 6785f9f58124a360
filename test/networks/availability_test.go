//go:build exhaustive

package networks

import (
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

func TestExternalClientsLeaveRoomForInternalOnes(t *testing.T) {
	c := startSmallCluster(t)
	fill := func(addr string) (n int) {
		for ; n < 5000; n++ {
			k := &rpc.Client{Addr: addr, Timeout: testenv.Timeout}
			t.Cleanup(k.Close)
			if f, _ := k.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: "TBW102"}}, nil); f == nil {
				break
			}
		}
		return n
	}
	outside, inside := fill(c.Lan.Addr(1)+":9877"), fill(c.Nodes[0].NameServer)
	if inside < 100 || outside < inside {
		t.Errorf("the node admitted %d external connections and then %d internal ones", outside, inside)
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
