package metrics

import "github.com/prometheus/client_golang/prometheus"

// processors are RocketMQ's thread pools. There are none here: a watermark is 0, so that alerts on it stay silent.
var processors = []string{
	"send", "async_put", "pull", "ack", "query_message", "client_manager", "heartbeat", "lite_pull", "transaction",
	"consumer_manager", "admin", "reply",
}

// behind is how far storing is behind, and how long messages are kept. Queues are written with the log, and what is
// acknowledged is on disk; with log.ack: page-cache nobody counts what is not.
func (s *scrape) behind() {
	labels := []string{"storage_type", "local", "storage_medium", "disk"}
	s.emit("rocketmq_storage_dispatch_behind_bytes", "Bytes of the log that no queue has yet: none.", gauge, 0,
		labels...)
	if s.node.SyncMode == "fdatasync" {
		s.emit("rocketmq_storage_flush_behind_bytes", "Acknowledged bytes that are not on disk yet: none.", gauge, 0,
			labels...)
	}
	if s.node.LogSince > 0 {
		s.unit("rocketmq_storage_message_reserve_time", "_milliseconds",
			"Age of the oldest messages that are kept, ms.",
			gauge, float64(max(s.node.Now-s.node.LogSince, 0)), labels...)
	}
}

// proxy tells of the port for gRPC clients what RocketMQ's proxies tell of themselves.
func (s *scrape) proxy() {
	if !s.o.Proxy {
		return
	}
	broker := s.base
	s.base = nodeLabels(s.node.Cluster, "proxy", s.node.NodeID)
	s.emit("rocketmq_proxy_up", "1: the node serves gRPC clients itself.", gauge, 1, "proxy_mode", "local")
	s.base = broker
}

// log is the node and its log.
func (s *scrape) log() {
	n := &s.node
	s.unit("rocketmq_storage_size", "_bytes", "Bytes of the log on disk.", gauge, float64(n.LogBytes), "storage_type",
		"local", "storage_medium", "disk")
	s.behind()
	s.proxy()
	for _, p := range processors {
		s.emit("rocketmq_processor_watermark", "Requests that wait for a thread: none do here.", gauge, 0,
			"processor", p)
	}
	s.own("stopped", "1 when the broker refuses writes because its log failed.", gauge, truth(n.Stopped != ""))
	s.own("log_store_failing", "1 when old segments cannot be offloaded to log.store.", gauge,
		truth(n.StoreFailure != ""))
	s.own("clock_jump_seconds", "Size of a jump of the clock in the last 15 minutes, or how far it is behind the log.",
		gauge, float64(n.ClockJump)/1000)
	s.own("leader", "1 when this node leads its broker group.", gauge, truth(n.Leader))
	s.own("start_time_seconds", "When the broker started.", gauge, float64(n.StartedAt)/1000)
	s.own("raft_term", "Term of the replicated log.", gauge, float64(n.Term))
	s.own("raft_commit_index", "Last committed entry.", gauge, float64(n.CommitIndex))
	s.own("raft_applied_index", "Last applied entry.", gauge, float64(n.AppliedIndex))
	s.own("log_first_position_bytes", "Position of the first byte kept.", gauge, float64(n.LogFirstPos))
	s.own("log_end_position_bytes", "Position behind the last byte.", gauge, float64(n.LogEndPos))
	s.own("log_sync_median_seconds", "Median time of a sync of the log.", gauge, n.FsyncP50/1e6)
	s.own("log_sync_p99_seconds", "Time of a sync of the log that one in a hundred exceeds.", gauge, n.FsyncP99/1e6)
	s.own("disk_size_bytes", "Size of the log's file system, without blocks that only the superuser may use.", gauge,
		float64(n.DiskTotal))
	s.own("disk_free_bytes", "What is free on it.", gauge, float64(n.DiskFree))
}

// front is what a port uses of its limits, and what it refused.
func (s *scrape) front() {
	if s.o.Front == nil {
		return
	}
	f := s.o.Front()
	for _, l := range f.Limits() {
		s.own("limit_used", "What is used of a limit.", gauge, float64(l.Used), "limit", l.Name)
		if l.Max > 0 {
			s.own("limit_max", "A limit.", gauge, float64(l.Max), "limit", l.Name)
		}
	}
	for _, c := range []struct {
		outcome string
		n       int64
	}{
		{"accepted", f.Accepted}, {"refused", f.Refused}, {"malformed", f.Malformed}, {"timed_out", f.TimedOut},
		{"over_budget", f.OverBudget}, {"stalled", f.Stalled},
	} {
		s.own("connections_total", "Connections, by what became of them.", counter, float64(c.n), "outcome", c.outcome)
	}
	for _, r := range []struct {
		reason string
		n      int64
	}{{"unknown", f.Unknown}, {"forbidden", f.Forbidden}} {
		s.own("access_refused_total", "Requests that access control did not allow.", counter, float64(r.n),
			"reason", r.reason)
	}
	s.own("frames_total", "Frames read.", counter, float64(f.Frames))
	s.own("received_bytes_total", "Bytes read from connections.", counter, float64(f.BytesIn))
	s.own("sent_bytes_total", "Bytes written to connections.", counter, float64(f.BytesOut))
	s.own("writes_total", "Writes to connections: several answers may go in one.", counter, float64(f.Writes))
}

// trail is how the trail does.
func (s *scrape) trail() {
	if s.o.Trail == nil {
		return
	}
	t := s.o.Trail()
	s.own("trail_store_up", "1 when the trail's store answers.", gauge, truth(t.StoreUp))
	s.own("trail_replicas_down", "Embedded engines of the cluster that are down or unreachable.", gauge,
		float64(t.ReplicasDown))
	s.own("trail_stopped", "1 when nothing is shipped for a reason that the log and the overview name.", gauge,
		truth(t.Stopped))
	s.own("trail_shipped_to_timestamp_seconds", "All that was recorded before is in the store.", gauge,
		float64(t.ShippedToMicros)/1e6)
	s.own("trail_lag_seconds", "How old what can be found is. Records that wait until somebody looks do not count.",
		gauge,
		float64(t.LagMicros)/1e6)
	s.own("trail_lag_entries", "Log entries that are not in the store yet.", gauge, float64(t.LagEntries))
	s.own("trail_rows_shipped_total", "Rows written to the store.", counter, float64(t.RowsShipped))
	s.own("trail_rows_not_recorded_total", "Rows that will never be in the store: retention or a failure was faster.",
		counter, float64(t.RowsNotRecorded))
}

// backups are told once there is one: who makes none is not to be warned.
func (s *scrape) backups() {
	if s.o.Backups == nil {
		return
	}
	b := s.o.Backups()
	if b.Succeeded > 0 {
		s.own("backup_last_success_timestamp_seconds", "When the newest whole backup that this node knows was begun.",
			gauge, float64(b.Succeeded)/1000)
	}
	if b.Failed > 0 {
		s.own("backup_last_failure_timestamp_seconds", "When the newest backup that failed was begun.", gauge,
			float64(b.Failed)/1000)
	}
}

// waiting is scheduled messages and transactions.
func (s *scrape) waiting() {
	if s.o.Waiting == nil {
		return
	}
	w := s.o.Waiting()
	s.own("scheduled_messages", "Delayed and scheduled messages that wait for their time.", gauge,
		float64(w.Scheduled.Pending))
	for _, c := range []struct {
		outcome string
		n       int64
	}{{"scheduled", w.Scheduled.Scheduled}, {"fired", w.Scheduled.Fired}, {"cancelled", w.Scheduled.Cancelled}} {
		s.own("scheduled_messages_total", "Delayed and scheduled messages, by what became of them.", counter,
			float64(c.n), "outcome", c.outcome)
	}
	t := &w.Transactions
	s.own("transactions_open", "Half messages that nobody decided yet.", gauge, float64(t.Open))
	for _, c := range []struct {
		outcome string
		n       int64
	}{{"begun", t.Begun}, {"committed", t.Committed}, {"rolled_back", t.RolledBack}, {"given_up", t.GivenUp}} {
		s.own("transactions_total", "Transactions, by what became of them.", counter, float64(c.n),
			"outcome", c.outcome)
	}
	s.own("transaction_checks_total", "Questions to producers about undecided transactions.", counter,
		float64(t.Checks))
	s.native(&w)
	s.own("scheduled_late_seconds", "How long the next scheduled message is overdue.", gauge, s.ago(w.NextDue))
	s.own("transactions_oldest_age_seconds", "Age of the oldest half message that nobody decided.", gauge,
		s.ago(w.OldestHalf))
}

// native tells the same under RocketMQ's names. A message is in the timers once it is stored: nothing waits to get in.
func (s *scrape) native(w *Waiting) {
	late := s.ago(w.NextDue)
	for _, m := range []struct {
		name, help string
		kind       prometheus.ValueType
		value      float64
	}{
		{"rocketmq_half_messages", "Half messages that nobody decided yet.", gauge, float64(w.Transactions.Open)},
		{"rocketmq_commit_messages_total", "Transactions that were committed.", counter,
			float64(w.Transactions.Committed)},
		{"rocketmq_rollback_messages_total", "Transactions that were rolled back.", counter,
			float64(w.Transactions.RolledBack)},
		{"rocketmq_timing_messages", "Delayed and scheduled messages that wait for their time.", gauge,
			float64(w.Scheduled.Pending)},
		{"rocketmq_timer_enqueue_total", "Delayed and scheduled messages.", counter, float64(w.Scheduled.Scheduled)},
		{"rocketmq_timer_dequeue_total", "Delayed and scheduled messages that came to their topic.", counter,
			float64(w.Scheduled.Fired)},
	} {
		s.emit(m.name, m.help, m.kind, m.value, "topic", anyTopic)
	}
	s.spans(w)
	s.emit("rocketmq_timer_enqueue_lag", "Messages that wait to get into the timers: none do here.", gauge, 0)
	s.unit("rocketmq_timer_enqueue_latency", "_milliseconds", "How long they wait, in ms.", gauge, 0)
	s.emit("rocketmq_timer_dequeue_lag", "1 when the next scheduled message is overdue.", gauge, truth(late > 0))
	s.unit("rocketmq_timer_dequeue_latency", "_milliseconds", "How long the next scheduled message is overdue, in ms.",
		gauge, 1000*late)
}
