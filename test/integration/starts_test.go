package integration

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// TestConsumersThatStartSlowly: on a slow machine Java's client leaves its first rebalance out, because another
// heartbeat of its own is under way. It looks for its queues when the broker tells it to, and by itself only every ten
// minutes here. That holds for one that is alone, for one that joins it, and for one that broadcasts.
func TestConsumersThatStartSlowly(t *testing.T) {
	if testing.Short() {
		t.Skip("needs Maven")
	}
	t.Parallel()
	p, classpath := Start(t, Options{}), buildJava(t, "5.5.0")
	c := rpc.Client{Addr: p.Broker, Timeout: 10 * time.Second}
	defer c.Close()
	topic := []rpc.Field{
		{Name: "topic", Value: "t-starts"}, {Name: "readQueueNums", Value: "4"}, {Name: "writeQueueNums", Value: "4"},
		{Name: "perm", Value: "6"},
	}
	if f, err := c.Do(wire.UpdateTopic, topic, nil); err != nil || f.Code != 0 {
		t.Fatal(f, err)
	}
	var all []*official
	for _, scenario := range []string{"starts", "starts", "starts-broadcasting"} {
		o := startOfficial(t, "java", "-Xint", "-Drocketmq.client.rebalance.waitInterval=600000", "-Xmx256m",
			"-Duser.home="+t.TempDir(), "-cp", classpath, "contrail.Suite", p.NameServer, scenario, "t-")
		o.awaitEvents(t, 1)
		all = append(all, o)
	}
	for _, o := range all {
		o.end(t)
	}
}
