package metrics

import (
	"slices"

	dto "github.com/prometheus/client_model/go"
)

// clusterWide lists the families for which every node reports the whole cluster. Each other family has a node's own share.
var clusterWide = []string{
	"rocketmq_messages_in_total", "rocketmq_throughput_in_total", "rocketmq_message_size", "rocketmq_message_size_bytes",
	"rocketmq_topic_number", "rocketmq_consumer_group_number",

	"contrail_group_unfinished_messages", "contrail_group_unfinished_age_seconds", "contrail_group_work_stopped", "contrail_group_unused",

	"contrail_scheduled_messages", "contrail_scheduled_messages_total", "rocketmq_timing_messages",
	"rocketmq_timer_enqueue_total", "rocketmq_timer_dequeue_total", "rocketmq_timer_message_snapshot",

	"contrail_transactions_open", "contrail_transactions_total", "contrail_transaction_checks_total",
	"rocketmq_half_messages", "rocketmq_commit_messages_total", "rocketmq_rollback_messages_total",
}

// withoutCopies removes the cluster-wide families if another node is in charge of them. That is the leader of the first
// broker group. While that group has no leader, every node keeps them, so that an outage does not hide them.
func (m *Metrics) withoutCopies(all []*dto.MetricFamily) []*dto.MetricFamily {
	groups := m.broker.o.Source.InspectNode().Groups
	if len(groups) == 0 {
		return all
	}
	if first := &groups[0]; first.Leader == 0 || first.Leader == first.Member {
		return all
	}
	return slices.DeleteFunc(all, func(f *dto.MetricFamily) bool { return slices.Contains(clusterWide, f.GetName()) })
}
