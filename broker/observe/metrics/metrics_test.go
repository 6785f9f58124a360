package metrics

import (
	"flag"
	"fmt"
	"math"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
)

var update = flag.Bool("update", false, "write testdata/metrics.txt")

// fakeSource is a Source with fixed values.
type fakeSource struct {
	node    inspect.Node
	topics  []inspect.Topic
	groups  []inspect.GroupLag
	clients []inspect.Client
	out     []inspect.Out
	sizes   map[string]sizes
}

func (f *fakeSource) InspectNode() inspect.Node            { return f.node }
func (f *fakeSource) InspectGroupLags() []inspect.GroupLag { return slices.Clone(f.groups) }
func (f *fakeSource) InspectClients() []inspect.Client     { return f.clients }

func (f *fakeSource) InspectOut() []inspect.Out { return f.out }

func (f *fakeSource) EachTopic(visit func(*inspect.TopicCount)) {
	for i := range f.topics {
		t := &f.topics[i]
		visit(&inspect.TopicCount{Name: t.Name, Type: t.Attributes["message.type"], System: t.System,
			Messages: t.MessagesIn, Bytes: t.BytesIn, Sizes: f.sizes[t.Name], Queues: kept(t.Messages)})
	}
}

type kept int64

func (k kept) MessageCount() int64 { return int64(k) }

func example() Options {
	latency := &RPCLatency{}
	latency.Observe(310, 0, 500, false)
	latency.Observe(310, 0, 1_500, false)
	latency.Observe(11, 19, 15_000_000, true)
	latency.Observe(9999, 77, 10_000, false)
	latency.Observe(GRPCSend, 50002, 10_000, false)
	return Options{
		Proxy: true,
		Source: &fakeSource{
			node: inspect.Node{Cluster: "c", NodeID: "n1", Now: 10_000, StartedAt: 1000, Leader: true, LogBytes: 4096,
				SyncMode: "fdatasync", LogSince: 4000, Site: &inspect.Site{LagMillis: 1500},
				BytesOut: 77, FsyncP50: 100, FsyncP99: 2000, Term: 3, Groups: []inspect.BrokerGroup{
					{Name: "a", Leads: true,
						Members: []inspect.BrokerMember{{ID: 1, Active: true},
							{ID: 2, Active: true, LagEntries: inspect.InStepEntries + 1}, {ID: 3, LagEntries: -1},
							{ID: 4, Active: true, LagEntries: -1}}},
					{Name: "b", Leader: 2, Members: []inspect.BrokerMember{{ID: 1, Active: true}}},
					{Name: "c", Members: []inspect.BrokerMember{{ID: 1, Active: true}}},
				}},
			topics: []inspect.Topic{
				{Name: "orders", MessagesIn: 10, BytesIn: 1000, Attributes: map[string]string{"message.type": "FIFO"}},
				{Name: "bad\xff", System: true},
			},
			groups: []inspect.GroupLag{
				{Leads: true, Deleted: 3, Dead: []inspect.Dead{{Broker: "a", Total: 9, Kept: 7, DeletesAt: 30_000}},
					Group: inspect.Group{
						Name: "billing", ConsumeType: "CONSUME_PASSIVELY", MessagesOut: 6, OldestWaiting: 4_000,
						OldestReady: 7_500,
						Members:     []inspect.Member{{}, {}}, Queues: []inspect.GroupQueue{
							{Topic: "orders", QueueID: 0, Max: 10, Committed: 4, Lag: 6, InFlight: 4},
							{Topic: "orders", QueueID: 1, Max: 5, Committed: 5}}}},
				{Leads: true, DeletesAt: 70_000, IdleSince: 4_000,
					Group: inspect.Group{Name: "two", OldestWaiting: 9_000, Awaited: 1, Consistent: true,
						Pauses: inspect.Pauses{{}}, PausedMessages: 1, UnpausedAge: 500, RateLimit: &inspect.RateLimitState{Allowed: 20},
						Queues: []inspect.GroupQueue{
							{Broker: "a", Topic: "%RETRY%two", Max: 1, Lag: 1},
							{Broker: "a", Topic: "orders", Max: 10, Committed: -1, Lag: 10,
								Head: &inspect.Head{Since: 9_500}},
							{Broker: "b", Topic: "%RETRY%two"},
							{Broker: "b", Topic: "orders", Max: 4, Lag: 4, Head: &inspect.Head{Since: 3_000}}}}},
				{Deleted: 1, Group: inspect.Group{Name: "idle"}},
				{Leads: true, Group: inspect.Group{Name: "CID_RMQ_SYS_x", System: true}},
			},
			clients: []inspect.Client{
				{ClientID: "a", Language: "JAVA", Version: "V5_3_1", Protocol: "REMOTING", ProducerOf: []string{"p"}},
				{ClientID: "b", Language: "JAVA", Version: "V5_3_1", Protocol: "REMOTING", ProducerOf: []string{"p",
					"q"}, ConsumerOf: []string{"billing"}},
			},
			out: []inspect.Out{
				{Topic: "%RETRY%two", Group: "two", Messages: 1, Bytes: 9},
				{Topic: "orders", Group: "billing", Messages: 6, Bytes: 77, Leases: 4, Acks: 5, Revived: 1},
				{Topic: "orders", Group: "CID_RMQ_SYS_x", System: true},
			},
			sizes: map[string]sizes{"orders": {7, 2, 1}},
		},
		Front: func() Front {
			return Front{Connections: 3, ConnectionsMax: 20_000, Malformed: 1, Frames: 9, MemoryBytes: 1 << 30,
				Memory: memory.NewLimits(1000).Accounts()}
		},
		Trail: func() Trail {
			return Trail{StoreUp: true, ShippedToMicros: 5_000_000, LagMicros: 1_500_000, RowsShipped: 8,
				RowsNotRecorded: 2}
		},
		Waiting: func() Waiting {
			one := func(a, b string) []inspect.Histogram {
				return []inspect.Histogram{{Of: [2]string{a, b}, Bounds: []int64{5, 60}, Counts: []uint64{3, 2, 1},
					Sum: 300}}
			}
			return Waiting{Scheduled: inspect.ScheduledList{Pending: 3, Scheduled: 9, Fired: 5, Cancelled: 1},
				Transactions: inspect.TransactionList{Open: 2, Begun: 7, Committed: 4, RolledBack: 1, Checks: 6},
				NextDue:      11_000, OldestHalf: 2_500, Soon: &inspect.Soon{0, 1, 0, 0, 2},
				Over: inspect.ExpiredLeases{Leases: 7, Since: 9_000}, Histograms: inspect.Histograms{Delays: one("orders", ""),
					Commits: one("orders", ""), Topics: one("success", "false"), Groups: one("failure", "")}}
		},
		Latency: latency, Version: "v1", Revision: "abc",
		Audit:          func() audit.Stats { return audit.Stats{Stored: 5, Lost: 2, Pending: 1} },
		Omitted:        func() []string { return []string{"broker-d"} },
		Backups:        func() inspect.Backups { return inspect.Backups{Succeeded: 7_000, Failed: 9_000} },
		PlaintextPeers: func() int { return 2 },
		Quotas: func() []inspect.QuotaState {
			return []inspect.QuotaState{{User: "shop", Quota: inspect.Quota{PerSecond: 50}, Rejected: 4, Reported: 6}}
		},
		Certificates: func() []inspect.Certificate {
			return []inspect.Certificate{{Use: inspect.UseConsole, ValidFrom: 1_000, ExpiresAt: 9_000}}
		},
	}
}

// scraped scrapes the handler and parses the result.
func scraped(t *testing.T, o Options) map[string]*dto.MetricFamily {
	t.Helper()
	m, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if w.Code != 200 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	if failed := families["promhttp_metric_handler_errors_total"]; failed != nil {
		for _, m := range failed.Metric {
			if m.GetCounter().GetValue() != 0 {
				t.Errorf("gathering failed: %v", m)
			}
		}
	}
	return families
}

// value returns the value of the one series that has all the given labels, each written as name=value.
func value(t *testing.T, families map[string]*dto.MetricFamily, name string, labels ...string) float64 {
	t.Helper()
	f := families[name]
	if f == nil {
		t.Fatalf("no %s", name)
	}
	var found []*dto.Metric
	for _, m := range f.Metric {
		text := ""
		for _, l := range m.Label {
			text += fmt.Sprintf("%s=%s,", l.GetName(), l.GetValue())
		}
		if !slices.ContainsFunc(labels, func(l string) bool { return !strings.Contains(text, l+",") }) {
			found = append(found, m)
		}
	}
	if len(found) != 1 {
		t.Fatalf("%s %v: %d series", name, labels, len(found))
	}
	m := found[0]
	switch {
	case m.Gauge != nil:
		return m.Gauge.GetValue()
	case m.Counter != nil:
		return m.Counter.GetValue()
	}
	return float64(m.Histogram.GetSampleCount())
}

func TestValues(t *testing.T) {
	f := scraped(t, example())
	for _, c := range []struct {
		want   float64
		name   string
		labels []string
	}{
		{10, "rocketmq_messages_in_total", []string{"cluster=c", "node_type=broker", "node_id=n1", "topic=orders",
			"message_type=fifo", "is_system=false"}},
		{1000, "rocketmq_throughput_in_total", []string{"topic=orders"}},
		{0, "rocketmq_messages_in_total", []string{"topic=bad?", "is_system=true", "message_type=normal"}},
		{6, "rocketmq_messages_out_total", []string{"consumer_group=billing", "topic=orders"}},
		{1, "rocketmq_messages_out_total", []string{"consumer_group=two", "topic=%RETRY%two", "is_retry=true",
			"is_system=false"}},
		{0, "rocketmq_messages_out_total", []string{"consumer_group=CID_RMQ_SYS_x", "topic=orders", "is_retry=false",
			"is_system=true"}},
		{77, "rocketmq_throughput_out_total", []string{"consumer_group=billing", "topic=orders", "is_retry=false"}},
		{9, "rocketmq_throughput_out_total", []string{"consumer_group=two"}},
		{10, "rocketmq_message_size", []string{"topic=orders", "message_type=fifo"}},
		{10, "rocketmq_message_size_bytes", []string{"topic=orders", "message_type=fifo"}},
		{2, "rocketmq_topic_number", nil}, {4, "rocketmq_consumer_group_number", nil},
		{6, "rocketmq_broker_permission", nil},
		{6, "rocketmq_consumer_lag_messages", []string{"consumer_group=billing", "topic=orders", "is_retry=false"}},
		{4, "rocketmq_consumer_inflight_messages", []string{"consumer_group=billing", "topic=orders"}},
		{2, "rocketmq_consumer_ready_messages", []string{"consumer_group=billing", "topic=orders"}},
		{1, "rocketmq_consumer_lag_messages", []string{"consumer_group=two", "is_retry=true"}},
		{14, "rocketmq_consumer_ready_messages", []string{"consumer_group=two", "topic=orders"}},
		{6000, "rocketmq_consumer_lag_latency", []string{"consumer_group=billing", "topic=orders"}},
		{6000, "rocketmq_consumer_lag_latency_milliseconds", []string{"consumer_group=billing"}},
		{1000, "rocketmq_consumer_lag_latency", []string{"consumer_group=two", "topic=_all"}},
		{2, "rocketmq_producer_connections", []string{"language=java", "version=v5_3_1", "protocol_type=remoting"}},
		{1, "rocketmq_consumer_connections", []string{"consumer_group=billing", "consume_mode=push",
			"is_system=false"}},
		{4096, "rocketmq_storage_size", []string{"storage_type=local", "storage_medium=disk"}},
		{4096, "rocketmq_storage_size_bytes", nil},
		{6000, "rocketmq_storage_message_reserve_time", []string{"storage_type=local", "storage_medium=disk"}},
		{6000, "rocketmq_storage_message_reserve_time_milliseconds", nil},
		{1, "rocketmq_proxy_up", []string{"proxy_mode=local", "node_type=proxy"}}, {0,
			"rocketmq_storage_dispatch_behind_bytes", nil},
		{0, "rocketmq_storage_flush_behind_bytes", nil},
		{0, "rocketmq_processor_watermark", []string{"processor=send"}},
		{2, "rocketmq_rpc_latency", []string{"request_code=send_message_v2", "response_code=success",
			"is_long_polling=false", "protocol_type=remoting", "result=success"}},
		{1, "rocketmq_rpc_latency_milliseconds", []string{"request_code=pull_message", "response_code=pull_not_found",
			"is_long_polling=true"}},
		{1, "rocketmq_rpc_latency", []string{"request_code=9999", "response_code=77"}},
		{1, "rocketmq_rpc_latency", []string{"protocol_type=grpc", "request_code=send_message",
			"response_code=ha_not_available"}},
		{1 << 30, "contrail_memory_budget_bytes", []string{"part=total"}},
		{120, "contrail_limit_max", []string{"limit=pending_bytes"}},
		{3, "contrail_limit_used", []string{"limit=connections"}},
		{20_000, "contrail_limit_max", []string{"limit=connections"}},
		{1, "contrail_connections_total", []string{"outcome=malformed"}}, {9, "contrail_frames_total", nil},
		{1, "contrail_trail_store_up", nil}, {1.5, "contrail_trail_lag_seconds", nil},
		{5, "contrail_trail_shipped_to_timestamp_seconds", nil},
		{8, "contrail_trail_rows_shipped_total", nil}, {2, "contrail_trail_rows_not_recorded_total", nil},
		{1, "contrail_build_info", []string{"version=v1", "revision=abc"}},
		{1.5, "contrail_standby_lag_seconds", nil},
		{7, "contrail_backup_last_success_timestamp_seconds", nil},
		{9, "contrail_backup_last_failure_timestamp_seconds", nil},
		{0.002, "contrail_log_sync_p99_seconds", nil},
		{2, "contrail_group_members", []string{"consumer_group=billing"}},
		{1, "contrail_group_members", []string{"consumer_group=two"}},
		{0, "contrail_group_subscriptions_consistent", []string{"consumer_group=billing"}},
		{1, "contrail_group_subscriptions_consistent", []string{"consumer_group=two"}},
		{60, "contrail_group_deletion_seconds", nil},
		{6, "contrail_group_idle_seconds", nil},
		{6000, "rocketmq_consumer_lag_latency", []string{"consumer_group=billing"}},
		{2500, "rocketmq_consumer_queueing_latency", []string{"consumer_group=billing"}},
		{0, "rocketmq_consumer_queueing_latency_milliseconds", []string{"consumer_group=two"}},
		{9, "rocketmq_send_to_dlq_messages_total", []string{"consumer_group=billing", "topic=_all"}},
		{2, "rocketmq_half_messages", nil}, {4, "rocketmq_commit_messages_total", nil},
		{1, "rocketmq_rollback_messages_total", nil}, {3, "rocketmq_timing_messages", nil},
		{9, "rocketmq_timer_enqueue_total", nil}, {5, "rocketmq_timer_dequeue_total", nil},
		{0, "rocketmq_timer_dequeue_lag", nil}, {0, "rocketmq_timer_dequeue_latency", nil},
		{1, "rocketmq_timer_message_snapshot", []string{"timer_bound_s=60"}},
		{2, "rocketmq_timer_message_snapshot", []string{"timer_bound_s=3600", "storage_type=local"}},
		{7, "rocketmq_pop_revive_lag", []string{"queue_id=0"}}, {1000, "rocketmq_pop_revive_latency", nil},
		{4, "rocketmq_pop_revive_in_message_total", []string{"revive_message_type=CK", "consumer_group=billing"}},
		{5, "rocketmq_pop_revive_out_message_total", []string{"revive_message_type=ACK", "topic=orders"}},
		{1, "rocketmq_pop_revive_retry_messages_total", []string{"put_status=PUT_OK"}},
		{3, "contrail_group_deleted_unread_total", []string{"consumer_group=billing"}},
		{1, "contrail_group_deleted_unread_total", []string{"consumer_group=idle"}},
		{9, "contrail_group_dead_letters_total", []string{"consumer_group=billing", "broker_group=a"}},
		{7, "contrail_group_dead_letters_kept", []string{"consumer_group=billing"}},
		{20, "contrail_group_dead_letters_deletion_seconds", []string{"consumer_group=billing", "broker_group=a"}},
		{7, "contrail_group_blocked_seconds", []string{"consumer_group=two", "topic=orders"}},
		{1, "contrail_group_paused_messages", []string{"consumer_group=two"}},
		{0.5, "contrail_group_unpaused_age_seconds", []string{"consumer_group=two"}},
		{20, "contrail_group_rate_limit", []string{"consumer_group=two"}},
		{50, "contrail_quota_limit", []string{"kind=user", "name=shop"}},
		{4, "contrail_quota_exceeded_messages_total", []string{"name=shop", "outcome=rejected"}},
		{1, "contrail_broker_group_leads", []string{"broker_group=a"}},
		{0, "contrail_broker_group_leads", []string{"broker_group=b"}},
		{1, "contrail_broker_group_has_leader", []string{"broker_group=a"}},
		{1, "contrail_broker_group_has_leader", []string{"broker_group=b"}},
		{0, "contrail_broker_group_has_leader", []string{"broker_group=c"}},
		{1, "contrail_broker_group_member_in_sync", []string{"broker_group=a", "member=1"}},
		{0, "contrail_broker_group_member_in_sync", []string{"member=2"}},
		{0, "contrail_broker_group_member_in_sync", []string{"member=3"}},
		{0, "contrail_broker_group_member_in_sync", []string{"member=4"}},
		{inspect.InStepEntries + 1, "contrail_broker_group_member_lag_entries", []string{"member=2"}},
		{0, "contrail_scheduled_late_seconds", nil}, {7.5, "contrail_transactions_oldest_age_seconds", nil},
		{0, "contrail_metrics_series_dropped_total", nil}, {1, "contrail_leader", nil}, {0, "contrail_stopped", nil},
	} {
		if got := value(t, f, c.name, c.labels...); got != c.want {
			t.Errorf("%s %v is %v, want %v", c.name, c.labels, got, c.want)
		}
	}
	if n := len(f["contrail_broker_group_member_lag_entries"].Metric); n != 2 {
		t.Errorf("%d replicas have a lag series, want the 2 whose lag is known", n)
	}
	o := example()
	o.Source.(*fakeSource).node.Stopped = "sync failed"
	if f := scraped(t, o); value(t, f, "rocketmq_broker_permission") != 4 || value(t, f, "contrail_stopped") != 1 {
		t.Error("a stopped broker is reported as writable")
	}
}

func TestLatencyBuckets(t *testing.T) {
	h := scraped(t, example())["rocketmq_rpc_latency"]
	for _, m := range h.Metric {
		if m.Histogram.GetSampleCount() != 2 {
			continue
		}
		want := map[float64]uint64{1: 1, 3: 2, 5: 2, 7: 2, 10: 2, 100: 2, 1000: 2, 2000: 2, 3000: 2}
		for _, b := range m.Histogram.Bucket {
			if w, ok := want[b.GetUpperBound()]; ok && w != b.GetCumulativeCount() {
				t.Errorf("le %v: %d, want %d", b.GetUpperBound(), b.GetCumulativeCount(), w)
			}
			delete(want, b.GetUpperBound())
		}
		if len(want) != 0 || m.Histogram.GetSampleSum() != 2 {
			t.Errorf("no bucket %v; sum %v", want, m.Histogram.GetSampleSum())
		}
	}
}

func TestSizeBuckets(t *testing.T) {
	h := scraped(t, example())["rocketmq_message_size_bytes"].Metric[0].Histogram
	for i, want := range []struct {
		le    float64
		count uint64
	}{{1 << 10, 7}, {4 << 10, 9}, {512 << 10, 10}, {1 << 20, 10}, {2 << 20, 10}, {4 << 20, 10}, {math.Inf(1), 10}} {
		if b := h.Bucket[i]; b.GetUpperBound() != want.le || b.GetCumulativeCount() != want.count {
			t.Errorf("le %v: %d, want %v", b.GetUpperBound(), b.GetCumulativeCount(), want)
		}
	}
	if h.GetSampleSum() != 1000 {
		t.Errorf("sum %v", h.GetSampleSum())
	}
}

// Duration histograms have RocketMQ's buckets and cumulative counts.
func TestDurationHistograms(t *testing.T) {
	f := scraped(t, example())
	for name, labels := range map[string]string{"rocketmq_delay_message_latency_seconds": "topic=orders",
		"rocketmq_finish_message_latency":                            "topic=orders",
		"rocketmq_topic_create_execution_time":                       "invocation_status=success",
		"rocketmq_consumer_group_create_execution_time_milliseconds": "invocation_status=failure"} {
		if f[name] == nil || len(f[name].Metric) != 1 {
			t.Fatalf("%s: %v", name, f[name])
		}
		m := f[name].Metric[0]
		h, has := m.Histogram, slices.ContainsFunc(m.Label,
			func(l *dto.LabelPair) bool { return l.GetName()+"="+l.GetValue() == labels })
		if !has || h.GetSampleCount() != 6 || h.GetSampleSum() != 300 || len(h.Bucket) != 3 ||
			h.Bucket[0].GetCumulativeCount() != 3 || h.Bucket[1].GetCumulativeCount() != 5 ||
			h.Bucket[1].GetUpperBound() != 60 {
			t.Errorf("%s: %v", name, m)
		}
	}
}

// Dashboards and alerts depend on the metric names, so any change must show up in review.
func TestNamesDoNotChange(t *testing.T) {
	var names []string
	for name, f := range scraped(t, example()) {
		if strings.HasPrefix(name, "rocketmq_") || strings.HasPrefix(name, "contrail_") {
			labels := map[string]bool{}
			for _, m := range f.Metric {
				for _, l := range m.Label {
					labels[l.GetName()] = true
				}
			}
			var all []string
			for l := range labels {
				if !slices.Contains(baseLabels, l) {
					all = append(all, l)
				}
			}
			slices.Sort(all)
			names = append(names,
				strings.TrimSpace(fmt.Sprintf("%s %s %s", name, strings.ToLower(f.GetType().String()),
					strings.Join(all, ","))))
		}
	}
	slices.Sort(names)
	got := strings.Join(names, "\n") + "\n"
	const golden = "testdata/metrics.txt"
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("names changed (go test -update writes them):\n%s", got)
	}
}

// The contrail_ metrics follow Prometheus's naming conventions. RocketMQ's names are exempt.
func TestOwnNamesPassLint(t *testing.T) {
	m, err := New(example())
	if err != nil {
		t.Fatal(err)
	}
	families, err := m.gathered(maxSizedTopics)()
	if err != nil {
		t.Fatal(err)
	}
	var own []*dto.MetricFamily
	for _, f := range families {
		if strings.HasPrefix(f.GetName(), "contrail_") {
			own = append(own, f)
		}
	}
	problems, err := promlint.NewWithMetricFamilies(own).Lint()
	if err != nil || len(problems) > 0 || len(own) < 10 {
		t.Errorf("%v %v, %d families", problems, err, len(own))
	}
}

func TestSpellings(t *testing.T) {
	for names, want := range map[Names][2]bool{NamesBoth: {true, true}, NamesDocs: {true, false},
		NamesSuffixed: {false, true}} {
		o := example()
		o.Names = names
		f := scraped(t, o)
		for _, pair := range [][2]string{{"rocketmq_rpc_latency", "_milliseconds"},
			{"rocketmq_consumer_lag_latency", "_milliseconds"}, {"rocketmq_storage_size", "_bytes"},
			{"rocketmq_message_size", "_bytes"}} {
			if got := [2]bool{f[pair[0]] != nil, f[pair[0]+pair[1]] != nil}; got != want {
				t.Errorf("%s: %s %v", names, pair[0], got)
			}
		}
	}
	if _, err := New(Options{}); err == nil {
		t.Error("New accepted a nil Source")
	}
	if _, err := New(Options{Source: &fakeSource{}, Names: "x"}); err == nil {
		t.Error("New accepted invalid Names")
	}
}

// Optional sources that are not set produce no metrics.
func TestEmptyBroker(t *testing.T) {
	f := scraped(t, Options{Source: &fakeSource{}})
	if value(t, f, "rocketmq_topic_number") != 0 || f["contrail_trail_store_up"] != nil ||
		f["contrail_limit_used"] != nil || f["rocketmq_rpc_latency"] != nil {
		t.Error("got metrics for a source that is not set")
	}
}

// Series beyond the limit are dropped and counted, and the rest of the scrape succeeds.
func TestSeriesAreBounded(t *testing.T) {
	o := example()
	s := o.Source.(*fakeSource)
	for i := range SeriesMax + 5 {
		s.topics = append(s.topics, inspect.Topic{Name: fmt.Sprintf("x%06d", i)})
	}
	m, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	families := m.broker.gather(maxSizedTopics)
	counts := map[string]int{}
	for _, f := range families {
		counts[f.GetName()] = len(f.Metric)
	}
	if counts["rocketmq_messages_in_total"] != SeriesMax || counts["rocketmq_broker_permission"] != 1 ||
		m.broker.dropped.Load() != 2*7 {
		t.Errorf("%d series, %d dropped", counts["rocketmq_messages_in_total"], m.broker.dropped.Load())
	}
}

func TestObserveDoesNotAllocate(t *testing.T) {
	var l RPCLatency
	l.Observe(310, 0, 1, false)
	if n := testing.AllocsPerRun(1000, func() { l.Observe(310, 0, 1234, false) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// Concurrent observations are counted exactly once. Once the table holds maxLatencyKinds label combinations, further
// ones go to the overflow histogram.
func TestObserveFromManyGoroutines(t *testing.T) {
	var l RPCLatency
	var all sync.WaitGroup
	const goroutines, kinds, each = 8, maxLatencyKinds + 50, 20
	for g := range goroutines {
		all.Go(func() {
			for i := range kinds * each {
				l.Observe(int32((i+g*37)%kinds), int32(i%3), 10, i%2 == 0)
			}
		})
	}
	all.Wait()
	var total uint64
	seen := map[[3]int32]bool{}
	l.each(func(h *latency, rest bool) {
		count, sum, _ := h.cumulative()
		total += count
		if math.Abs(sum-float64(count)*0.01) > 1e-6 { // allow for rounding
			t.Errorf("%d of %v ms", count, sum)
		}
		key := [3]int32{h.code, h.response, int32(boolValue(h.longPolling))}
		if !rest && seen[key] {
			t.Errorf("%v has two histograms", key)
		}
		seen[key] = true
	})
	if total != goroutines*kinds*each || l.used.Load() > maxLatencyKinds || l.overflow.buckets[0].Load() == 0 {
		t.Errorf("%d counted, %d kinds, %d in the overflow histogram", total, l.used.Load(), l.overflow.buckets[0].Load())
	}
}

func BenchmarkObserve(b *testing.B) {
	var l RPCLatency
	b.RunParallel(func(p *testing.PB) {
		for p.Next() {
			l.Observe(310, 0, 1234, false)
		}
	})
}
