package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// processors lists RocketMQ's thread pools. Contrail has none, and reports their watermarks as 0 so
// that existing alerts stay quiet.
var processors = []string{
	"send", "async_put", "pull", "ack", "query_message", "client_manager", "heartbeat", "lite_pull", "transaction",
	"consumer_manager", "admin", "reply",
}

// storageLag emits RocketMQ's metrics for storage lag and retention. The lags are always 0: queue
// indexes are written together with the log, and acknowledged data is durable. With log.ack set to
// page-cache, unflushed bytes are not tracked and that metric is omitted.
func (s *scrape) storageLag() {
	labels := []string{"storage_type", "local", "storage_medium", "disk"}
	s.emit("rocketmq_storage_dispatch_behind_bytes", "Bytes of the log that are not yet indexed in a queue. Always 0.", gauge, 0,
		labels...)
	if s.node.SyncMode == "fdatasync" {
		s.emit("rocketmq_storage_flush_behind_bytes", "Acknowledged bytes that are not yet on disk. Always 0.", gauge, 0,
			labels...)
	}
	if s.node.LogSince > 0 {
		s.emitWithUnit("rocketmq_storage_message_reserve_time", "_milliseconds",
			"Age of the oldest retained messages, in ms.",
			gauge, float64(max(s.node.Now-s.node.LogSince, 0)), labels...)
	}
}

// proxy emits the liveness metric of a RocketMQ proxy if the node serves gRPC.
func (s *scrape) proxy() {
	if !s.o.Proxy {
		return
	}
	broker := s.base
	s.base = nodeLabels(s.node.Cluster, "proxy", s.node.NodeID)
	s.emit("rocketmq_proxy_up", "Always 1. Present if the node serves gRPC clients.", gauge, 1, "proxy_mode", "local")
	s.base = broker
}

// log emits the metrics of the node and its log.
func (s *scrape) log() {
	n := &s.node
	s.emitWithUnit("rocketmq_storage_size", "_bytes", "Size of the log on disk, in bytes.", gauge, float64(n.LogBytes), "storage_type",
		"local", "storage_medium", "disk")
	s.storageLag()
	s.proxy()
	for _, p := range processors {
		s.emit("rocketmq_processor_watermark", "Requests waiting for a thread pool. Always 0.", gauge, 0,
			"processor", p)
	}
	s.emitOwn("stopped", "1 if the broker rejects writes because its log failed.", gauge, boolValue(n.Stopped != ""))
	s.emitOwn("unfit", "1 if the node has run out of a resource or cannot use its disk, unless its log has failed.", gauge,
		boolValue(n.Unfit != "" && n.Unfit != inspect.UnfitLogFailed))
	s.emitOwn("log_store_failing", "1 if old segments cannot be offloaded to log.store.", gauge,
		boolValue(n.StoreFailure != ""))
	s.emitOwn("log_messages_missing", "1 if a file of long-kept messages or dead letters is damaged or missing.", gauge,
		boolValue(n.MissingMessages != ""))
	s.emitOwn("log_deleted_early", "1 if log.keepBytes deleted messages before their time in the last 15 minutes.", gauge,
		boolValue(n.DeletedEarly != ""))
	s.emitOwn("clock_jump_seconds", "Size of a clock jump in the last 15 minutes, or how far the clock is from the log or the other nodes.",
		gauge, float64(n.ClockJump)/1000)
	s.emitOwn("leader", "1 if this node leads its first broker group.", gauge, boolValue(n.Leader))
	s.emitOwn("start_time_seconds", "Start time of the broker, in Unix seconds.", gauge, float64(n.StartedAt)/1000)
	s.emitOwn("raft_term", "Current raft term.", gauge, float64(n.Term))
	s.emitOwn("raft_commit_index", "Index of the last committed log entry.", gauge, float64(n.CommitIndex))
	s.emitOwn("raft_applied_index", "Index of the last applied log entry.", gauge, float64(n.AppliedIndex))
	s.emitOwn("log_first_position_bytes", "Position of the first retained byte of the log.", gauge, float64(n.LogFirstPos))
	s.emitOwn("log_end_position_bytes", "Position after the last byte of the log.", gauge, float64(n.LogEndPos))
	s.emitOwn("log_sync_median_seconds", "Median fsync latency of the log.", gauge, n.FsyncP50/1e6)
	s.emitOwn("log_sync_p99_seconds", "99th percentile of the log's fsync latency.", gauge, n.FsyncP99/1e6)
	s.emitOwn("disk_size_bytes", "Size of the log's file system, excluding blocks reserved for the superuser.", gauge,
		float64(n.DiskTotal))
	s.emitOwn("disk_free_bytes", "Free space on the log's file system.", gauge, float64(n.DiskFree))
}

// front emits the metrics of client connections and their limits.
func (s *scrape) front() {
	if s.o.Front == nil {
		return
	}
	f := s.o.Front()
	for _, l := range f.Limits() {
		s.emitOwn("limit_used", "Current usage of a limited resource.", gauge, float64(l.Used), "limit", l.Name)
		if l.Max > 0 {
			s.emitOwn("limit_max", "Configured maximum of a limited resource.", gauge, float64(l.Max), "limit", l.Name)
		}
	}
	for _, a := range f.Memory {
		s.emitOwn("limit_reached_total", "Times that a limit on memory slowed or rejected a client.", counter,
			float64(a.Reached()), "limit", a.Name)
	}
	for part, bytes := range map[string]int64{"total": f.MemoryBytes, "broker": f.BrokerBytes, "engine": f.EngineBytes} {
		s.emitOwn("memory_budget_bytes", "The node's memory budget, and the parts of the broker and the embedded engine.",
			gauge, float64(bytes), "part", part)
	}
	for _, c := range []struct {
		outcome string
		n       int64
	}{
		{"accepted", f.Accepted}, {"refused", f.Refused}, {"malformed", f.Malformed}, {"timed_out", f.TimedOut},
		{"over_budget", f.OverBudget}, {"stalled", f.Stalled},
	} {
		s.emitOwn("connections_total", "Client connections, by outcome.", counter, float64(c.n), "outcome", c.outcome)
	}
	for _, r := range []struct {
		reason string
		n      int64
	}{{"unknown", f.Unknown}, {"forbidden", f.Forbidden}} {
		s.emitOwn("access_refused_total", "Requests that access control did not allow.", counter, float64(r.n),
			"reason", r.reason)
	}
	s.emitOwn("frames_total", "Protocol frames read from clients.", counter, float64(f.Frames))
	s.emitOwn("received_bytes_total", "Bytes read from client connections.", counter, float64(f.BytesIn))
	s.emitOwn("sent_bytes_total", "Bytes written to client connections.", counter, float64(f.BytesOut))
	s.emitOwn("writes_total", "Writes to client connections. One write may carry several responses.", counter, float64(f.Writes))
}

// trail emits the metrics of the trail.
func (s *scrape) trail() {
	if s.o.Trail == nil {
		return
	}
	t := s.o.Trail()
	s.emitOwn("trail_store_up", "1 if the trail's store is reachable.", gauge, boolValue(t.StoreUp))
	s.emitOwn("trail_replicas_down", "Number of the cluster's embedded trail replicas that are down or unreachable.", gauge,
		float64(t.ReplicasDown))
	s.emitOwn("trail_stopped", "1 if shipping to the trail has stopped. The node's log and the console show why.", gauge,
		boolValue(t.Stopped))
	s.emitOwn("trail_shipped_to_timestamp_seconds", "Time up to which all records are in the trail's store, in Unix seconds.", gauge,
		float64(t.ShippedToMicros)/1e6)
	s.emitOwn("trail_lag_seconds", "Delay until records are searchable in the trail, excluding records that are held back until a query needs them.",
		gauge,
		float64(t.LagMicros)/1e6)
	s.emitOwn("trail_lag_entries", "Log entries that have not been shipped to the trail yet.", gauge, float64(t.LagEntries))
	s.emitOwn("trail_rows_shipped_total", "Rows written to the trail's store.", counter, float64(t.RowsShipped))
	s.emitOwn("trail_rows_not_recorded_total", "Rows that retention or a failure removed before they reached the trail.",
		counter, float64(t.RowsNotRecorded))
}

// audit emits the counters of this node's audit records.
func (s *scrape) audit() {
	if s.o.Audit == nil {
		return
	}
	a := s.o.Audit()
	s.emitOwn("audit_records_stored_total", "Audit records of this node that were stored.", counter, float64(a.Stored))
	s.emitOwn("audit_records_lost_total", "Audit records of this node that were dropped because its queue was full.", counter,
		float64(a.Lost))
	s.emitOwn("audit_records_pending", "Audit records of this node that are not stored yet.", gauge, float64(a.Pending))
}

// backups emits the backup times. They are absent until there is a result, so clusters that do not
// use backups raise no alerts.
func (s *scrape) backups() {
	if s.o.Backups == nil {
		return
	}
	b := s.o.Backups()
	if b.Succeeded > 0 {
		s.emitOwn("backup_last_success_timestamp_seconds", "Start time of the last successful backup known to this node, in Unix seconds.",
			gauge, float64(b.Succeeded)/1000)
	}
	if b.Failed > 0 {
		s.emitOwn("backup_last_failure_timestamp_seconds", "Start time of the last failed backup, in Unix seconds.", gauge,
			float64(b.Failed)/1000)
	}
}

// site emits the state of the standby site, if there is one.
func (s *scrape) site() {
	if site := s.node.Site; site != nil {
		s.emitOwn("site_standby", "1 if this node's site is the standby.", gauge, boolValue(site.Standby))
		s.emitOwn("standby_lag_seconds", "How far a majority of the standby site's nodes is behind the primary.", gauge,
			float64(site.LagMillis)/1000)
	}
}

// tls emits the metrics of certificates and of encryption between nodes. A generated certificate is omitted, because it
// needs no renewal.
func (s *scrape) tls() {
	if s.o.PlaintextPeers != nil {
		s.emitOwn("replication_plaintext_peers", "Other nodes with which a replication connection is up without TLS.", gauge,
			float64(s.o.PlaintextPeers()))
	}
	if s.o.Certificates == nil {
		return
	}
	for _, c := range s.o.Certificates() {
		if c.Generated {
			continue
		}
		s.emitOwn("certificate_expiry_timestamp_seconds",
			"Time at which the certificate in use, or a CA that it depends on, expires, in Unix seconds.", gauge,
			float64(c.ExpiresAt)/1000, "certificate", c.Use)
		s.emitOwn("certificate_lifetime_seconds", "Length of the validity period that ends at the expiry time.", gauge,
			float64(c.ExpiresAt-c.ValidFrom)/1000, "certificate", c.Use)
		s.emitOwn("certificate_reload_failing", "1 if the certificate's files cannot be loaded, so an earlier one is in use.",
			gauge, boolValue(c.ReloadError != ""), "certificate", c.Use)
	}
}

// waiting emits the metrics of scheduled messages and transactions.
func (s *scrape) waiting() {
	if s.o.Waiting == nil {
		return
	}
	w := s.o.Waiting()
	s.emitOwn("scheduled_messages", "Delayed and scheduled messages waiting for their delivery time.", gauge,
		float64(w.Scheduled.Pending))
	for _, c := range []struct {
		outcome string
		n       int64
	}{{"scheduled", w.Scheduled.Scheduled}, {"fired", w.Scheduled.Fired}, {"cancelled", w.Scheduled.Cancelled}} {
		s.emitOwn("scheduled_messages_total", "Delayed and scheduled messages, by outcome.", counter,
			float64(c.n), "outcome", c.outcome)
	}
	t := &w.Transactions
	s.emitOwn("transactions_open", "Half messages that are neither committed nor rolled back.", gauge, float64(t.Open))
	for _, c := range []struct {
		outcome string
		n       int64
	}{{"begun", t.Begun}, {"committed", t.Committed}, {"rolled_back", t.RolledBack}, {"given_up", t.GivenUp}} {
		s.emitOwn("transactions_total", "Transactions, by outcome.", counter, float64(c.n),
			"outcome", c.outcome)
	}
	s.emitOwn("transaction_checks_total", "Transaction checks sent to producers.", counter,
		float64(t.Checks))
	s.rocketmqWaiting(&w)
	s.emitOwn("scheduled_late_seconds", "Time by which the next scheduled message is overdue.", gauge, s.secondsSince(w.NextDue))
	s.emitOwn("transactions_oldest_age_seconds", "Age of the oldest undecided half message.", gauge,
		s.secondsSince(w.OldestHalf))
}

// rocketmqWaiting emits the metrics of scheduled messages and transactions under RocketMQ's names. A message enters
// the timer as soon as it is stored, so the enqueue lag is always 0.
func (s *scrape) rocketmqWaiting(w *Waiting) {
	late := s.secondsSince(w.NextDue)
	for _, m := range []struct {
		name, help string
		kind       prometheus.ValueType
		value      float64
	}{
		{"rocketmq_half_messages", "Half messages that are neither committed nor rolled back.", gauge, float64(w.Transactions.Open)},
		{"rocketmq_commit_messages_total", "Transactions that were committed.", counter,
			float64(w.Transactions.Committed)},
		{"rocketmq_rollback_messages_total", "Transactions that were rolled back.", counter,
			float64(w.Transactions.RolledBack)},
		{"rocketmq_timing_messages", "Delayed and scheduled messages waiting for their delivery time.", gauge,
			float64(w.Scheduled.Pending)},
		{"rocketmq_timer_enqueue_total", "Delayed and scheduled messages accepted.", counter, float64(w.Scheduled.Scheduled)},
		{"rocketmq_timer_dequeue_total", "Delayed and scheduled messages that became due and reached their topic.", counter,
			float64(w.Scheduled.Fired)},
	} {
		s.emit(m.name, m.help, m.kind, m.value, "topic", anyTopic)
	}
	s.durations(w)
	s.emit("rocketmq_timer_enqueue_lag", "Messages waiting to enter the timer. Always 0.", gauge, 0)
	s.emitWithUnit("rocketmq_timer_enqueue_latency", "_milliseconds", "Time that messages wait to enter the timer, in ms. Always 0.", gauge, 0)
	s.emit("rocketmq_timer_dequeue_lag", "1 if the next scheduled message is overdue.", gauge, boolValue(late > 0))
	s.emitWithUnit("rocketmq_timer_dequeue_latency", "_milliseconds", "Time by which the next scheduled message is overdue, in ms.",
		gauge, 1000*late)
}
