package metrics

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// durations emits RocketMQ's metrics for delays and execution times. As in RocketMQ itself, the
// unit suffix of a name does not always match the unit of its value.
func (s *scrape) durations(w *Waiting) {
	h := &w.Histograms
	s.emitHistograms(h.Delays, "rocketmq_delay_message_latency", "_seconds",
		"Time from the creation of a delayed or scheduled message to its delivery time, in seconds.", "topic",
		"storage_type", "storage_medium")
	s.emitHistograms(h.Commits, "rocketmq_finish_message_latency", "_milliseconds",
		"Time from the creation of a half message to its commit, in seconds.", "topic")
	s.emitHistograms(h.Topics, "rocketmq_topic_create_execution_time", "_milliseconds",
		"Time taken to create or update a topic, in ms.", "invocation_status", "is_system")
	s.emitHistograms(h.Groups, "rocketmq_consumer_group_create_execution_time", "_milliseconds",
		"Time taken to create or update a consumer group, in ms.", "invocation_status")
	if w.Soon != nil {
		for i, n := range w.Soon {
			s.emit("rocketmq_timer_message_snapshot",
				"Scheduled messages due within timer_bound_s seconds, excluding those within the next lower bound.", gauge,
				float64(n), "timer_bound_s", strconv.FormatInt(inspect.SoonBounds[i], 10), "storage_type", "local",
				"storage_medium", "disk")
		}
	}
	s.emitWithUnit("rocketmq_pop_revive_lag", "_milliseconds",
		"Number of expired leases of popped messages that have not been revived yet.", gauge,
		float64(w.Over.Leases), "queue_id", reviveQueue)
	s.emitWithUnit("rocketmq_pop_revive_latency", "_milliseconds", "Time since the oldest unrevived lease expired, in ms.", gauge,
		1000*s.secondsSince(w.Over.Since), "queue_id", reviveQueue)
}

// emitHistograms emits one series for each histogram in all, under the same metric name. labels lists the label names:
// first those whose values are in Histogram.Of, then optionally storage_type and storage_medium, which have fixed
// values.
func (s *scrape) emitHistograms(all []inspect.Histogram, name, suffix, help string, labels ...string) {
	fixed := map[string]string{"storage_type": "local", "storage_medium": "disk"}
	for i := range all {
		h := &all[i]
		count, buckets := uint64(0), make(map[float64]uint64, len(h.Bounds))
		for at, n := range h.Counts {
			count += n
			if at < len(h.Bounds) {
				buckets[float64(h.Bounds[at])] = count
			}
		}
		var of []string
		for at, label := range labels {
			value, ok := fixed[label]
			if !ok {
				value = h.Of[at]
			}
			of = append(of, label, value)
		}
		for _, n := range s.spellings(name, suffix) {
			s.histogram(n, help, count, float64(h.Sum), buckets, of...)
		}
	}
}

// reviveQueue is the queue_id label of the revive metrics. Contrail has no revive topic: leases are
// log entries, and take effect when they are applied.
const reviveQueue = "0"

// popped emits the pop counters of a group and topic. Leases correspond to RocketMQ's checkpoints (CK).
func (s *scrape) popped(c counts, of seriesKey) {
	leases, acks, revived := c[2], c[3], c[4]
	if leases+acks+revived == 0 {
		return
	}
	for _, m := range []struct {
		kind string
		n    int64
	}{{"CK", leases}, {"ACK", acks}} {
		s.emit("rocketmq_pop_revive_in_message_total",
			"Pop leases (CK) and acknowledgments (ACK) stored.",
			counter, float64(m.n), "consumer_group", of.group, "topic", of.topic, "revive_message_type", m.kind,
			"put_status", "PUT_OK")
		s.emit("rocketmq_pop_revive_out_message_total", "Pop leases (CK) and acknowledgments (ACK) applied. Always equal to the number stored.", counter,
			float64(m.n), "consumer_group", of.group, "topic", of.topic, "revive_message_type", m.kind,
			"queue_id", reviveQueue)
	}
	s.emit("rocketmq_pop_revive_retry_messages_total",
		"Popped messages moved to the retry topic because they were not acknowledged in time.", counter,
		float64(revived), "consumer_group", of.group, "topic", of.topic, "put_status", "PUT_OK")
}
