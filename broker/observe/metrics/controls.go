package metrics

import "github.com/contrailmq/contrail/broker/observe/inspect"

// groupControls emits the metrics of a group's pauses and rate limit, if it has any.
func (s *scrape) groupControls(g *inspect.GroupLag) {
	group := []string{"consumer_group", g.Name}
	if len(g.Pauses) > 0 {
		s.emitOwn("group_paused_messages", "Unacknowledged messages in the group's paused queues. Absent without a pause.",
			gauge, float64(g.PausedMessages), group...)
		s.emitOwn("group_unpaused_age_seconds",
			"Age of the oldest unacknowledged message in the queues that are not paused. Absent without a pause.", gauge,
			float64(g.UnpausedAge)/1000, group...)
	}
	if g.RateLimit != nil {
		s.emitOwn("group_rate_limit", "Messages per second that the whole cluster may currently deliver to the group.", gauge,
			g.RateLimit.Allowed, group...)
	}
}

// quotas emits the send quotas, and the messages over them that this node received.
func (s *scrape) quotas() {
	if s.o.Quotas == nil {
		return
	}
	for _, q := range s.o.Quotas() {
		kind, name := "topic", q.Topic
		if q.User != "" {
			kind, name = "user", q.User
		}
		s.emitOwn("quota_limit", "Messages per second that the whole cluster accepts for the topic or from the user.", gauge,
			q.PerSecond, "kind", kind, "name", name)
		const help = "Messages over a send quota, which were rejected or, by a report-only quota, only reported."
		s.emitOwn("quota_exceeded_messages_total", help, counter, float64(q.Rejected), "kind", kind, "name", name, "outcome", "rejected")
		s.emitOwn("quota_exceeded_messages_total", help, counter, float64(q.Reported), "kind", kind, "name", name, "outcome", "reported")
	}
}
