// Package metrics exports the broker's metrics to Prometheus. Metrics that RocketMQ 5 also has use
// its names, so that existing dashboards and alerts work. All others start with contrail_. Metric
// names must not change; testdata/metrics.txt lists them.
//
// Values are read from a [Source] at scrape time. Only [RPCLatency] is on the message path, and it
// neither locks nor allocates.
//
// RocketMQ's documentation names some metrics without a unit (rocketmq_rpc_latency), while its
// broker exports them with one (rocketmq_rpc_latency_milliseconds). By default both spellings are
// served. A RocketMQ metric that does not apply to Contrail is 0 if dashboards expect it, as with
// thread pool watermarks, and absent otherwise.
//
// To bound cardinality, only a limited number of topics and consumer groups get their own series,
// and the rest are summed under the name _other. tally.go explains how counters stay monotonic when
// that selection changes. In addition, a family has at most [SeriesMax] series, and
// contrail_metrics_series_dropped_total counts the excess.
//
// The state of a consumer group is reported only by the leader of each broker group, so that sums
// across nodes are correct.
package metrics
