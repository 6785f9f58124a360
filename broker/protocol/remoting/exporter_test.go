package remoting

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/stats"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// runtimeKeys maps the metrics in rocketmq-exporter's Grafana dashboards (rocketmq_exporter.json
// and rocketmq_exporter_overview.json), without their prefix rocketmq_brokeruntime_, to the runtime
// info keys that they are read from.
var runtimeKeys = map[string]string{
	"commitlog_disk_ratio": "commitLogDiskRatio", "consumequeue_disk_ratio": "consumeQueueDiskRatio",
	"commitlog_maxoffset": "commitLogMaxOffset", "commitlog_minoffset": "commitLogMinOffset",
	"dispatch_behind_bytes": "dispatchBehindBytes", "earliest_message_timestamp": "earliestMessageTimeStamp",
	"getfound_tps10": "getFoundTps", "getmiss_tps10": "getMissTps", "gettotal_tps10": "getTotalTps",
	"gettransfered_tps10": "getTransferedTps", "put_tps10": "putTps",
	"msg_put_total_today_now": "msgPutTotalTodayNow", "msg_gettotal_today_now": "msgGetTotalTodayNow",
	"msg_puttotal_todaymorning":                "msgPutTotalTodayMorning",
	"msg_gettotal_todaymorning":                "msgGetTotalTodayMorning",
	"msg_puttotal_yesterdaymorning":            "msgPutTotalYesterdayMorning",
	"msg_gettotal_yesterdaymorning":            "msgGetTotalYesterdayMorning",
	"put_message_size_total":                   "putMessageSizeTotal",
	"put_message_average_size":                 "putMessageAverageSize",
	"pull_threadpoolqueue_headwait_timemills":  "pullThreadPoolQueueHeadWaitTimeMills",
	"send_threadpoolqueue_headwait_timemills":  "sendThreadPoolQueueHeadWaitTimeMills",
	"query_threadpoolqueue_headwait_timemills": "queryThreadPoolQueueHeadWaitTimeMills",
}

// putTimeBuckets maps the exporter's rocketmq_brokeruntime_pmdt_* metrics to the buckets of
// putMessageDistributeTime.
var putTimeBuckets = map[string]string{
	"0ms": "<=0ms", "0to10ms": "0~10ms", "10to50ms": "10~50ms", "50to100ms": "50~100ms", "100to200ms": "100~200ms",
	"200to500ms": "200~500ms", "500to1s": "500ms~1s", "1to2s": "1~2s", "2to3s": "2~3s", "3to4s": "3~4s",
	"4to5s": "4~5s", "5to10s": "5~10s", "10stomore": "10s~",
}

// Every broker-side value in the exporter's dashboards reflects the actual traffic: five messages
// sent to orders, of which billing consumed three.
func TestExporterDashboardData(t *testing.T) {
	b := start(t)
	c := b.client()
	c.ok(wire.UpdateTopic, "", "topic", "orders", "readQueueNums", "1", "writeQueueNums", "1", "perm", "6")
	for range 5 {
		c.ok(wire.SendMessageV2, "twelve bytes", sendFields("orders")...)
	}
	taken := views(t, c.ok(wire.PullMessage, "", pullFields("billing", "orders", 0, "maxMsgNums", "3")...).Body)
	if len(taken) != 3 {
		t.Fatal(len(taken))
	}
	c.ok(wire.UpdateConsumerOffset, "", "topic", "orders", "queueId", "0", "consumerGroup", "billing", "commitOffset",
		"3")
	b.svc.Inspect.SampleStats(time.Now().Add(stats.SampleInterval))

	t.Run("brokeruntime", func(t *testing.T) {
		var info struct{ Table map[string]string }
		if err := json.Unmarshal(c.ok(wire.BrokerRuntimeInfo, "").Body, &info); err != nil {
			t.Fatal(err)
		}
		values := map[string]float64{}
		for metric, key := range runtimeKeys {
			first, _, _ := strings.Cut(info.Table[key], " ")
			n, err := strconv.ParseFloat(first, 64)
			if err != nil {
				t.Errorf("rocketmq_brokeruntime_%s: %s is %q", metric, key, info.Table[key])
			}
			values[metric] = n
		}
		size := float64(5 * len(taken[0]))
		for metric, want := range map[string]float64{"msg_put_total_today_now": 5, "msg_gettotal_today_now": 3,
			"put_message_size_total": size, "put_message_average_size": size / 5, "commitlog_minoffset": 0} {
			if values[metric] != want {
				t.Errorf("rocketmq_brokeruntime_%s is %v, want %v", metric, values[metric], want)
			}
		}
		if age := time.Since(time.UnixMilli(int64(values["earliest_message_timestamp"]))); age < 0 ||
			age > time.Minute ||
			values["commitlog_maxoffset"] < size {
			t.Errorf("%v", values)
		}
		for metric, part := range putTimeBuckets {
			if !strings.Contains(" "+info.Table["putMessageDistributeTime"], " ["+part+"]:") {
				t.Errorf("rocketmq_brokeruntime_pmdt_%s: %s", metric, info.Table["putMessageDistributeTime"])
			}
		}
	})
	t.Run("rates", func(t *testing.T) {
		for metric, want := range map[string]struct {
			name, key string
			sum       int
		}{
			"rocketmq_broker_tps":            {service.StatBrokerPut, "DefaultCluster", 5},
			"rocketmq_broker_qps":            {service.StatBrokerGet, "DefaultCluster", 3},
			"rocketmq_producer_tps":          {service.StatTopicPut, "orders", 5},
			"rocketmq_producer_message_size": {service.StatTopicPutSize, "orders", 5 * len(taken[0])},
			"rocketmq_consumer_tps":          {service.StatGroupGet, "orders@billing", 3},
			"rocketmq_consumer_message_size": {service.StatGroupGetSize, "orders@billing", 3 * len(taken[0])},
		} {
			if got := c.minute(want.name, want.key); got.Sum != int64(want.sum) || got.PerSecond <= 0 {
				t.Errorf("%s: %+v, want the sum %d", metric, got, want.sum)
			}
		}
	})
	t.Run("offsets", func(t *testing.T) {
		produced := string(c.ok(wire.TopicStats, "", "topic", "orders").Body)
		consumed := string(c.ok(wire.ConsumeStats, "", "topic", "orders", "consumerGroup", "billing").Body)
		for metric, part := range map[string]string{"rocketmq_producer_offset": `"maxOffset":5`,
			"rocketmq_consumer_offset": `"consumerOffset":3`, "rocketmq_group_diff": `"brokerOffset":5`} {
			if !strings.Contains(produced+consumed, part) {
				t.Errorf("%s: no %s in %s", metric, part, produced+consumed)
			}
		}
		if strings.Contains(consumed, `"lastTimestamp":0`) {
			t.Errorf("rocketmq_group_get_latency_by_storetime: %s", consumed)
		}
	})
}
