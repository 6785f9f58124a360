// Package metrics tells the broker's numbers to Prometheus: under RocketMQ 5's own names, so that dashboards and alerts
// made for it work, and what is ours alone under contrail_.
//
// Words: a source is asked at scrape time; nothing is counted twice. A suffixed name carries its unit
// (rocketmq_rpc_latency_milliseconds), as scrapes of the Java broker really show; the documented name does not: both
// are served unless told otherwise.
//
// A ledger knows from scrape to scrape which topics and consumer groups have series of their own, and sums up all
// others under _other; tally.go says why no counter goes back when a series changes hands.
//
// Invariants: nothing here is on a message's way but RPCLatency, which neither locks nor allocates to count. A scrape
// has at most SeriesMax series per family; what is left out is counted (contrail_metrics_series_dropped_total). The
// names are a promise: testdata/metrics.txt holds them all.
//
// What a consumer group has to do with is told by the process that leads the broker group, so that sums over nodes are
// right; grouplags.go says it.
//
// What the broker does not have is 0 where dashboards expect it (processor watermarks: there are no thread pools), and
// absent elsewhere.
//
// Goroutines: none.
package metrics
