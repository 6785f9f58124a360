package remoting

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/stats"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// minute returns a statistic for the last minute.
func (c *client) minute(name, key string) (item statsItem) {
	c.t.Helper()
	var body struct {
		Minute statsItem `json:"statsMinute"`
	}
	if err := json.Unmarshal(c.ok(wire.BrokerStats, "", "statsName", name, "statsKey", key).Body, &body); err != nil {
		c.t.Fatal(err)
	}
	return body.Minute
}

// The statistics that mqadmin statsAll, the dashboard and the exporter read reflect the traffic. A
// statistic that was never recorded is an error, not zero.
func TestBrokerStats(t *testing.T) {
	b := start(t)
	c := b.client()
	c.ok(wire.UpdateTopic, "", "topic", "orders", "readQueueNums", "1", "writeQueueNums", "1", "perm", "6")
	for range 5 {
		c.ok(wire.SendMessageV2, "twelve bytes", sendFields("orders")...)
	}
	pulled := views(t, c.ok(wire.PullMessage, "", pullFields("billing", "orders", 0)...).Body)
	if len(pulled) != 5 {
		t.Fatalf("%d messages", len(pulled))
	}
	c.ok(wire.UpdateConsumerOffset, "", "topic", "orders", "queueId", "0", "consumerGroup", "billing", "commitOffset",
		"5")
	b.svc.Inspect.SampleStats(time.Now().Add(stats.SampleInterval))

	for _, want := range []struct {
		name, key string
		sum       int64
	}{
		{"TOPIC_PUT_NUMS", "orders", 5}, {"GROUP_GET_NUMS", "orders@billing", 5},
		{"BROKER_PUT_NUMS", "DefaultCluster", 5},
		{"BROKER_GET_NUMS", "DefaultCluster", 5},
	} {
		if got := c.minute(want.name, want.key); got.Sum != want.sum || got.PerSecond <= 0 {
			t.Errorf("%s of %s: %+v, expected the sum %d", want.name, want.key, got, want.sum)
		}
	}
	if size := c.minute("TOPIC_PUT_SIZE", "orders"); size.Average < 12 || size.Sum != int64(5*size.Average) {
		t.Errorf("five messages of one size: %+v", size)
	}
	for _, never := range [][2]string{{"SNDBCK_PUT_NUMS", "orders@billing"}, {"TOPIC_PUT_NUMS", "unknown"},
		{"DLQ_PUT_NUMS", "x"}} {
		if f := c.do(wire.BrokerStats, "", "statsName", never[0],
			"statsKey", never[1]); f.Code != service.CodeSystemError {
			t.Errorf("%v was never recorded, but got %s", never, f.Body)
		}
	}
	for code, field := range map[int32]string{wire.TopicStats: `"topicPutTps":`, wire.ConsumeStats: `"consumeTps":`} {
		body := string(c.ok(code, "", "topic", "orders", "consumerGroup", "billing").Body)
		if !strings.Contains(body, field) || strings.Contains(body, field+"0.00") {
			t.Errorf("request %d: %s", code, body)
		}
	}

	var info struct{ Table map[string]string }
	if err := json.Unmarshal(c.ok(wire.BrokerRuntimeInfo, "").Body, &info); err != nil {
		t.Fatal(err)
	}
	var puts int
	for part := range strings.FieldsSeq(info.Table["putMessageDistributeTime"]) {
		_, n, _ := strings.Cut(part, "]:")
		puts += int(n[0] - '0')
	}
	if puts != 5 {
		t.Errorf("the latency histogram does not count 5 sends: %s", info.Table["putMessageDistributeTime"])
	}
	if zeros := strings.Fields(info.Table["getMissTps"]); len(zeros) != 3 {
		t.Errorf("getMissTps: %q", zeros)
	}
	if capacity := info.Table["commitLogDirCapacity"]; !strings.Contains(capacity, " GiB,") {
		t.Errorf("%q: the exporter needs a space before the unit", capacity)
	}
}

// The rates on the dashboard's cluster page are nonzero when there is traffic.
func TestRuntimeRatesAreCounted(t *testing.T) {
	t.Parallel()
	b := start(t)
	c := b.client()
	c.ok(wire.UpdateTopic, "", "topic", "orders", "readQueueNums", "1", "writeQueueNums", "1", "perm", "6")
	c.ok(wire.UpdateTopic, "", "topic", "idle", "readQueueNums", "1", "writeQueueNums", "1", "perm", "6")
	want := []string{"putTps", "getFoundTps", "getTotalTps", "getMissTps", "timerEnqueueTps", "timerDequeueTps"}
	for end := time.Now().Add(30 * time.Second); ; {
		c.ok(wire.SendMessageV2, "x", sendFields("orders", "i", "TIMER_DELAY_MS\x0150\x02")...)
		c.ok(wire.SendMessageV2, "x", sendFields("orders")...)
		c.ok(wire.PullMessage, "", pullFields("billing", "orders", 0)...)
		c.do(wire.PullMessage, "", pullFields("billing", "idle", 0)...)
		var info struct{ Table map[string]string }
		if err := json.Unmarshal(c.ok(wire.BrokerRuntimeInfo, "").Body, &info); err != nil {
			t.Fatal(err)
		}
		missing := slices.DeleteFunc(slices.Clone(want), func(k string) bool {
			return strings.ContainsAny(info.Table[k], "123456789")
		})
		if len(missing) == 0 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("still zero: %v of %v", missing, info.Table)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// The producers of all groups are listed, for mqadmin and the exporter.
func TestProducersOfAllGroups(t *testing.T) {
	b := start(t)
	c := b.client()
	c.ok(wire.Heartbeat, `{"clientID":"10.0.0.9@1","producerDataSet":[{"groupName":"shop"}],"consumerDataSet":[]}`)
	var all struct{ Data map[string][]producerInfo }
	if err := json.Unmarshal(c.ok(wire.AllProducers, "").Body, &all); err != nil {
		t.Fatal(err)
	}
	if p := all.Data["shop"]; len(all.Data) != 1 || len(p) != 1 || p[0].ClientID != "10.0.0.9@1" ||
		p[0].LastUpdate == 0 {
		t.Errorf("%+v", all.Data)
	}
}
