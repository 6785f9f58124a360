package rules

// nodes holds the rules about processes, disks and replication.
var nodes = []Rule{
	{
		ID: "cluster-down", Alert: "ContrailClusterDown", Severity: Critical, Hold: minute,
		Expr:    `max by (job) (up{job="contrail"}) == 0`,
		Where:   []string{"job"},
		Summary: `No node of job {{ $labels.job }} is responding to Prometheus`,
		Page:    "/",
	},
	{
		ID: "node-down", Alert: "ContrailNodeDown", Severity: Major, Hold: 2 * minute,
		Expr:    `up{job="contrail"} == 0 and on (job) max by (job) (up{job="contrail"}) == 1`,
		Where:   []string{"instance"},
		Summary: `{{ $labels.instance }} is not responding to Prometheus, while other nodes are`,
		Page:    "/",
	},
	{
		ID: "node-restarts", Alert: "ContrailNodeRestarts", Severity: Major,
		Expr:    `max by (cluster, node_id) (changes(contrail_start_time_seconds[1h])) > 2`,
		Where:   []string{"node_id"},
		Summary: `{{ $labels.node_id }} started {{ $value }} times in the last hour (threshold 2)`,
		Page:    "/",
	},
	{
		ID: "log-failed", Alert: "ContrailLogFailed", Severity: Critical,
		Expr:    `max by (cluster, node_id) (contrail_stopped) == 1`,
		Where:   []string{"node_id"},
		Summary: `{{ $labels.node_id }} rejects writes because its log failed`,
		Page:    "/",
	},
	{
		ID: "no-leader", Alert: "ContrailNoLeader", Severity: Critical,
		Hold:    minute,
		Expr:    `max by (cluster, broker_group) (contrail_broker_group_has_leader) == 0`,
		Where:   []string{"broker_group"},
		Summary: `{{ $labels.broker_group }} has no leader and cannot store messages`,
		Page:    "/",
	},
	{
		ID: "leaders-change", Alert: "ContrailLeadersChange",
		Severity: Warning,
		Expr:     `sum by (cluster, broker_group) (changes(contrail_broker_group_leads[30m])) > 6`,
		Where:    []string{"broker_group"},
		Summary:  `Leadership of {{ $labels.broker_group }} was gained or lost {{ $value }} times in 30m (threshold 6)`,
		Page:     "/",
	},
	{
		ID: "member-out-of-sync", Alert: "ContrailMemberOutOfSync",
		Severity: Major, Hold: 5 * minute,
		Expr:    `min by (cluster, broker_group, member) (contrail_broker_group_member_in_sync) == 0`,
		Where:   []string{"broker_group", "member"},
		Summary: `Replica {{ $labels.member }} of {{ $labels.broker_group }} is out of sync with its leader`,
		Page:    "/",
	},
	{
		ID: "disk-nearly-full", Alert: "ContrailDiskNearlyFull", Severity: Critical,
		Hold:      3 * minute,
		Threshold: 0.85,
		Expr:      `max by (cluster, node_id) (1 - contrail_disk_free_bytes / contrail_disk_size_bytes) > LIMIT`,
		Where:     []string{"node_id"},
		Summary:   `The disk of {{ $labels.node_id }} is {{ $value | humanizePercentage }} full (threshold LIMIT)`,
		Page:      "/",
	},
	{
		ID: "disk-filling", Alert: "ContrailDiskFilling", Severity: Major,
		Hold:      15 * minute,
		Threshold: 0.6,
		Expr: `max by (cluster, node_id) (1 - contrail_disk_free_bytes / contrail_disk_size_bytes) > LIMIT
and on (cluster, node_id)
min by (cluster, node_id) (predict_linear(contrail_disk_free_bytes[6h], 24 * 3600)) < 0
and on (cluster, node_id)
max by (cluster, node_id) (contrail_disk_free_bytes offset 2h) >= 0`,
		Where:   []string{"node_id"},
		Summary: `The disk of {{ $labels.node_id }} is {{ $value | humanizePercentage }} full, and will be full within 24h at the rate of the last 6h`,
		Page:    "/",
	},
	{
		ID: "log-store-down", Alert: "ContrailLogStoreDown", Severity: Major,
		Hold:    5 * minute,
		Expr:    `max by (cluster, node_id) (contrail_log_store_failing) == 1`,
		Where:   []string{"node_id"},
		Summary: `{{ $labels.node_id }} cannot write to log.store`,
		Page:    "/",
	},
	{
		ID: "clock-jumped", Alert: "ContrailClockJumped", Severity: Major,
		Threshold: 10,
		Expr:      `max by (cluster, node_id) (contrail_clock_jump_seconds) > LIMIT`,
		Where:     []string{"node_id"},
		Summary:   `The clock of {{ $labels.node_id }} jumped, or is behind its log, by {{ $value | humanizeDuration }}`,
		Page:      "/",
	},
	{
		ID: "certificate-expiring", Alert: "ContrailCertificateExpiring", Severity: Major,
		Hold:      5 * minute,
		Threshold: 14 * 24 * 3600,
		Expr: `clamp_min(min by (cluster, node_id, certificate) (contrail_certificate_expiry_timestamp_seconds) - time(), 0) < LIMIT
and on (cluster, node_id, certificate)
contrail_certificate_expiry_timestamp_seconds - time() < contrail_certificate_lifetime_seconds / 4`,
		Where:   []string{"node_id", "certificate"},
		Summary: `The {{ $labels.certificate }} certificate of {{ $labels.node_id }} has {{ $value | humanizeDuration }} of validity left (threshold LIMIT)`,
		Page:    "/",
	},
	{
		ID: "certificate-reload-failed", Alert: "ContrailCertificateReloadFailed", Severity: Major,
		Hold:    5 * minute,
		Expr:    `max by (cluster, node_id, certificate) (contrail_certificate_reload_failing) == 1`,
		Where:   []string{"node_id", "certificate"},
		Summary: `{{ $labels.node_id }} cannot load the files of its {{ $labels.certificate }} certificate`,
		Page:    "/",
	},
	{
		ID: "limit-near", Alert: "ContrailLimitNear", Severity: Major,
		Hold:      3 * minute,
		Threshold: 0.8,
		Expr:      `max by (cluster, node_id, limit) (contrail_limit_used / contrail_limit_max) > LIMIT`,
		Where:     []string{"node_id", "limit"},
		Summary:   `{{ $labels.node_id }} is at {{ $value | humanizePercentage }} of its limit of {{ $labels.limit }} (threshold LIMIT)`,
		Page:      "/clients",
	},
	{
		ID: "files-near-limit", Alert: "ContrailFilesNearLimit",
		Severity: Major, Hold: 3 * minute,
		Threshold: 0.8,
		Expr:      `process_open_fds{job="contrail"} / process_max_fds{job="contrail"} > LIMIT`,
		Where:     []string{"instance"},
		Summary:   `{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit of open files and connections (threshold LIMIT)`,
		Page:      "/clients",
	},
	{
		ID: "clients-refused", Alert: "ContrailClientsRefused", Severity: Warning,
		Hold:    5 * minute,
		Expr:    `sum by (cluster, node_id) (rate(contrail_connections_total{outcome=~"refused|over_budget|stalled"}[5m])) > 0`,
		Where:   []string{"node_id"},
		Summary: `{{ $labels.node_id }} is closing {{ $value | humanize }} connections per second because a limit is reached or clients do not read responses (threshold 0)`,
		Page:    "/clients",
	},
	{
		ID: "backup-old", Alert: "ContrailBackupOld", Severity: Major,
		Hold:      5 * minute,
		Threshold: 26 * 3600,
		Expr:      `time() - max by (cluster) (contrail_backup_last_success_timestamp_seconds) > LIMIT`,
		Summary:   `The newest backup is {{ $value | humanizeDuration }} old (threshold LIMIT)`,
		Page:      "/",
	},
	{
		ID: "backup-failed", Alert: "ContrailBackupFailed", Severity: Warning,
		Expr: `max by (cluster) (contrail_backup_last_failure_timestamp_seconds)
> max by (cluster) (contrail_backup_last_success_timestamp_seconds)`,
		Summary: `The last backup failed; earlier ones are intact`,
		Page:    "/",
	},
}

// trail holds the rules about the trail and the metrics themselves.
var trail = []Rule{
	{
		ID: "trail-down", Alert: "ContrailTrailDown", Severity: Warning,
		Hold: 5 * minute,
		Expr: `max by (cluster, node_id) (contrail_trail_stopped) == 1
or max by (cluster, node_id) (1 - contrail_trail_store_up) == 1`,
		Where:   []string{"node_id"},
		Summary: `The trail of {{ $labels.node_id }} is not being written, because its store is unreachable or shipping stopped`,
		Page:    "/",
	},
	{
		ID: "trail-behind", Alert: "ContrailTrailBehind", Severity: Warning,
		Hold:      5 * minute,
		Threshold: 60,
		Expr:      `max by (cluster, node_id) (contrail_trail_lag_seconds) > LIMIT`,
		Where:     []string{"node_id"},
		Summary:   `Records of {{ $labels.node_id }} reach the trail's store {{ $value | humanizeDuration }} late (threshold LIMIT)`,
		Page:      "/",
	},
	{
		ID: "trail-lossy", Alert: "ContrailTrailLossy", Severity: Warning,
		Expr:    `sum by (cluster, node_id) (increase(contrail_trail_rows_not_recorded_total[15m])) > 0`,
		Where:   []string{"node_id"},
		Summary: `Rows of {{ $labels.node_id }} that will never reach the trail: {{ printf "%.0f" $value }} (threshold 0 in 15m)`,
		Page:    "/",
	},
	{
		ID: "metrics-cut", Alert: "ContrailMetricsCut", Severity: Warning,
		Expr:    `sum by (cluster, node_id) (increase(contrail_metrics_series_dropped_total[15m])) > 0`,
		Where:   []string{"node_id"},
		Summary: `Series that {{ $labels.node_id }} dropped from scrapes in the last 15m: {{ printf "%.0f" $value }} (threshold 0)`,
		Page:    "/topics",
	},
}
