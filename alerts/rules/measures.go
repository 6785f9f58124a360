package rules

import (
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// The labels of each kind of subject. The cluster as a whole has none.
var (
	ofGroup       = []string{"consumer_group"}
	ofGroupTopic  = []string{"consumer_group", "topic"}
	ofNode        = []string{"node_id"}
	ofInstance    = []string{"instance"} // a node, for the series that have no node_id
	ofCertificate = []string{"node_id", "certificate"}
	ofLimit       = []string{"node_id", "limit"}
	ofBrokerGroup = []string{"broker_group"}
	ofReplica     = []string{"broker_group", "member"}
)

// namedLag excludes the series with consumer_group="_other". That series sums the groups beyond the metrics limit, and
// the set of those groups changes over time.
const namedLag = `rocketmq_consumer_lag_messages{is_system="false",consumer_group!="_other"}`

const (
	lag        = `sum BY (rocketmq_consumer_lag_messages{is_system="false"})`
	oldestAge  = `max BY (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) / 1000`
	deliveries = `sum BY (increase(rocketmq_messages_out_total[WINDOW]))`
)

// Measures of a consumer group. Times are in seconds.
var (
	// Backlog is the number of unacknowledged messages in the queues that are not paused.
	Backlog = &Measure{Where: ofGroup, Query: `(` + lag + ` - sum BY (contrail_group_paused_messages)
  or ` + lag + `)`}
	// BacklogGrowth is the trend of the backlog, in messages per second. It has no value if the group was paused within
	// the window.
	BacklogGrowth = &Measure{Where: ofGroup, Window: 30 * minute, History: 450 * time.Second,
		Query: `(deriv(sum BY (` + namedLag + `)[WINDOW:1m]) and ON ` + namedLag + ` offset HISTORY
  unless ON max_over_time(contrail_group_paused_messages[WINDOW]))`}
	// OldestAge is the age of the oldest unacknowledged message.
	OldestAge = &Measure{Where: ofGroup, Query: oldestAge}
	// UnpausedAge is like OldestAge for the queues that are not paused.
	UnpausedAge = &Measure{Where: ofGroup, Query: `(max BY (contrail_group_unpaused_age_seconds)
  or ` + oldestAge + `)`}
	// Connected is positive if the group has a consumer.
	Connected = &Measure{Where: ofGroup, Query: `max BY (contrail_group_members)`}
	// Idle is how long the group has had consumers but no ack.
	Idle = &Measure{Where: ofGroup, Query: `min BY (contrail_group_idle_seconds)`}
	// UntilDeletion is the time until retention deletes the oldest unacknowledged message.
	UntilDeletion = &Measure{Where: ofGroup, Query: `min BY (contrail_group_deletion_seconds)`}
	// DeletedUnread counts the messages that retention deleted before the group acknowledged them.
	DeletedUnread = &Measure{Where: ofGroup, Window: 15 * minute,
		Query: `sum BY (increase(contrail_group_deleted_unread_total[WINDOW]))`}
	// Blocked is the longest time for which an ordered queue of a topic has been blocked. Paused queues do not count.
	Blocked = &Measure{Where: ofGroupTopic, Query: `max BY (contrail_group_blocked_seconds)`}
	// SubscriptionsDiffer is 1 if the consumers have different subscriptions.
	SubscriptionsDiffer = &Measure{Where: ofGroup, YesNo: true,
		Query: `1 - min BY (contrail_group_subscriptions_consistent)`}
	// SharedClientIDs counts the client IDs that two processes use.
	SharedClientIDs = &Measure{Where: ofGroup, Query: `max BY (contrail_group_shared_client_ids)`}
	// UnorderedTopics counts the FIFO topics that the group does not consume in order.
	UnorderedTopics = &Measure{Where: ofGroup, Query: `max BY (contrail_group_unordered_topics)`}
	// Deliveries counts the deliveries, including retries.
	Deliveries = &Measure{Where: ofGroup, Window: 10 * minute, Query: deliveries}
	// RetryShare is the fraction of Deliveries that are retries.
	RetryShare = &Measure{Where: ofGroup, Window: Deliveries.Window,
		Query: `sum BY (increase(rocketmq_messages_out_total{is_retry="true"}[WINDOW])) / ` + deliveries}
	// DeadLetters counts the recent dead letters.
	DeadLetters = &Measure{Where: ofGroup, Window: inspect.DeadRecent,
		Query: `sum BY (increase(contrail_group_dead_letters_total[WINDOW]))`}
	// DeadLetterRate is the number of dead letters per minute.
	DeadLetterRate = &Measure{Where: ofGroup, Window: inspect.DeadLatest,
		Query: `sum BY (rate(contrail_group_dead_letters_total[WINDOW])) * 60`}
	// UntilDeadLetterDeletion is the time until retention deletes the oldest dead letter.
	UntilDeadLetterDeletion = &Measure{Where: ofGroup, Query: `min BY (contrail_group_dead_letters_deletion_seconds)`}
)

// sendWindow must be one of Windows.
const sendWindow = 5 * minute

// Measures of the cluster. Times are in seconds.
var (
	// HalfMessageAge is the age of the oldest open transaction.
	HalfMessageAge = &Measure{Query: `max BY (contrail_transactions_oldest_age_seconds)`}
	// DiscardedTransactions counts the transactions that were never decided. The query uses max because every replica
	// counts the same ones, and a replica's counter may be lower after a restart.
	DiscardedTransactions = &Measure{Window: 15 * minute, Query: `max BY (contrail_transactions_total{outcome="given_up"})
  - max BY (contrail_transactions_total{outcome="given_up"} offset WINDOW)`}
	// ScheduledDelay is how long the next scheduled message is overdue.
	ScheduledDelay = &Measure{Query: `max BY (contrail_scheduled_late_seconds)`}
	// Sends counts the send requests.
	Sends = &Measure{Window: sendWindow,
		Query: `sum BY (increase(rocketmq_rpc_latency_milliseconds_count{` + allSends + `}[WINDOW]))`}
	// FailedShare is the fraction of Sends that failed because of the broker.
	FailedShare = &Measure{Window: sendWindow, Query: ErrorRatio("WINDOW")}
	// SlowShare is the fraction of Sends that took longer than 100 ms.
	SlowShare = &Measure{Window: sendWindow, Query: SlowRatio}
	// BackupAge is the age of the newest successful backup.
	BackupAge = &Measure{Query: `time() - max BY (contrail_backup_last_success_timestamp_seconds)`}
	// BackupFailed is 1 if a backup has failed since the newest successful one.
	BackupFailed = &Measure{YesNo: true, Query: `(max BY (contrail_backup_last_failure_timestamp_seconds)
  > bool max BY (contrail_backup_last_success_timestamp_seconds))`}
)

// Measures of nodes, broker groups and their parts. Times are in seconds.
var (
	// Unreachable is 1 if a node does not respond while another does. The observer is Prometheus or the meta group's
	// leader.
	Unreachable = &Measure{Where: ofInstance, YesNo: true,
		Query: `(1 - ` + NodesUp + `
  and on (job) max by (job) ` + NodesUp + ` == 1)`}
	// LogFailed is 1 if a node rejects writes because its log failed.
	LogFailed = &Measure{Where: ofNode, YesNo: true, Query: `max BY (contrail_stopped)`}
	// LogStoreFailing is 1 if a node cannot write to the object store.
	LogStoreFailing = &Measure{Where: ofNode, YesNo: true, Query: `max BY (contrail_log_store_failing)`}
	// Unfit is 1 if a node runs but cannot work properly, for another reason than a failed log.
	Unfit = &Measure{Where: ofNode, YesNo: true, Query: `max BY (contrail_unfit)`}
	// MessagesMissing is 1 if a node cannot read some messages that outlived their segment.
	MessagesMissing = &Measure{Where: ofNode, YesNo: true, Query: `max BY (contrail_log_messages_missing)`}
	// DeletedEarly is 1 if messages have recently been deleted before their time, for lack of space.
	DeletedEarly = &Measure{Where: ofNode, YesNo: true, Query: `max BY (contrail_log_deleted_early)`}
	// Leaderless is 1 if a broker group has no leader.
	Leaderless = &Measure{Where: ofBrokerGroup, YesNo: true, Query: `1 - max BY (contrail_broker_group_has_leader)`}
	// OutOfSync is 1 if a replica is unreachable or lags behind its leader.
	OutOfSync = &Measure{Where: ofReplica, YesNo: true, Query: `1 - min BY (contrail_broker_group_member_in_sync)`}
	// DiskUsed is the fraction of the disk that is in use.
	DiskUsed = &Measure{Where: ofNode, Query: `max BY (1 - contrail_disk_free_bytes / contrail_disk_size_bytes)`}
	// DiskFreeTomorrow is the free space in 24 hours at the current trend, in bytes.
	DiskFreeTomorrow = &Measure{Where: ofNode, Window: 6 * time.Hour, History: 90 * minute,
		Query: `(min BY (predict_linear(contrail_disk_free_bytes[WINDOW], 24 * 3600))
  and ON contrail_disk_free_bytes offset HISTORY)`}
	// ClockJump is how far a node's clock jumped, or is behind its log.
	ClockJump = &Measure{Where: ofNode, Query: `max BY (contrail_clock_jump_seconds)`}
	// CertificateLeft is the time until a certificate expires.
	CertificateLeft = &Measure{Where: ofCertificate,
		Query: `clamp_min(min BY (contrail_certificate_expiry_timestamp_seconds) - time(), 0)`}
	// CertificateLifetime is the length of a certificate's validity.
	CertificateLifetime = &Measure{Where: ofCertificate, Query: `max BY (contrail_certificate_lifetime_seconds)`}
	// CertificateReloadFailing is 1 if a certificate's files cannot be loaded.
	CertificateReloadFailing = &Measure{Where: ofCertificate, YesNo: true,
		Query: `max BY (contrail_certificate_reload_failing)`}
	// LimitUsed is the fraction of a limit that is in use.
	LimitUsed = &Measure{Where: ofLimit, Query: `max BY (contrail_limit_used / contrail_limit_max)`}
	// FilesUsed is the fraction of the limit on open files that is in use.
	FilesUsed = &Measure{Where: ofInstance, Query: `process_open_fds{job="contrail"} / process_max_fds{job="contrail"}`}
	// ClosedConnections is the number of connections per second that a node closes to protect itself.
	ClosedConnections = &Measure{Where: ofNode, Window: 5 * minute,
		Query: `sum BY (rate(contrail_connections_total{outcome=~"refused|over_budget|stalled"}[WINDOW]))`}
	// TrailDown is 1 if the trail's store is unreachable or shipping has stopped.
	TrailDown = &Measure{Where: ofNode, YesNo: true,
		Query: `(max BY (contrail_trail_stopped) == 1 or max BY (1 - contrail_trail_store_up))`}
	// TrailLag is how late records reach the trail's store.
	TrailLag = &Measure{Where: ofNode, Query: `max BY (contrail_trail_lag_seconds)`}
	// TrailRowsLost counts the rows that will never reach the trail.
	TrailRowsLost = &Measure{Where: ofNode, Window: 15 * minute,
		Query: `sum BY (increase(contrail_trail_rows_not_recorded_total[WINDOW]))`}
)

// StandbyLag is how far the standby site is behind, in seconds.
var StandbyLag = &Measure{Query: `max BY (contrail_standby_lag_seconds)`}
