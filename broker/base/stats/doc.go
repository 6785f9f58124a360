// Package stats tracks counter activity over the last minute, hour and day, and store latency, for RocketMQ's
// VIEW_BROKER_STATS_DATA and GET_BROKER_RUNTIME_INFO requests.
//
// A counter has a name and a key, as in org.apache.rocketmq.common.stats.Stats. A sample records the totals of all
// counters at one time. A counter that has never been incremented is reported as absent, not as zero. A counter that
// first appears between two samples is assumed to have started at zero. If a total decreases, as when a topic is
// deleted and recreated, the counter starts over.
//
// A Stats is safe for concurrent use. The package starts no goroutines.
package stats
