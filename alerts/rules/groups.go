package rules

// consumers is the number of consumers in each group, as the leaders of its broker groups report it.
const consumers = `max by (cluster, consumer_group) (contrail_group_members)`

// backlog is the number of unacknowledged messages of each group.
const backlog = `sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{is_system="false"})`

// namedBacklog is like backlog, but excludes the series with consumer_group="_other". That series sums the groups
// beyond the metrics limit, and the set of those groups changes over time.
const namedBacklog = `sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{is_system="false",consumer_group!="_other"})`

// groups holds the rules about consumer groups.
var groups = []Rule{
	{
		ID: "unread-deleted", Alert: "ContrailUnreadDeleted", Severity: Critical,
		Unit:    UnitMessages,
		Expr:    `sum by (cluster, consumer_group) (increase(contrail_group_deleted_unread_total[15m])) > 0`,
		Where:   []string{"consumer_group"},
		Summary: `Messages that retention deleted before {{ $labels.consumer_group }} acknowledged them: {{ printf "%.0f" $value }} (threshold 0 in 15m)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "unread-deleted-soon", Alert: "ContrailUnreadDeletedSoon",
		Unit:     UnitSeconds,
		Severity: Critical, Hold: 2 * minute,
		Threshold: 4 * 3600,
		Expr: `min by (cluster, consumer_group) (contrail_group_deletion_seconds) < LIMIT
and on (cluster, consumer_group)
min by (cluster, consumer_group) (contrail_group_deletion_seconds)
  < max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds) / 1000`,
		Where:   []string{"consumer_group"},
		Summary: `Messages that {{ $labels.consumer_group }} has not acknowledged will be deleted in {{ $value | humanizeDuration }} (threshold LIMIT)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-offline", Alert: "ContrailGroupOffline",
		Unit:     UnitMessages,
		Severity: Critical, Hold: 2 * minute,
		Expr:    backlog + " > 0\nand on (cluster, consumer_group)\n" + consumers + ` == 0`,
		Where:   []string{"consumer_group"},
		Summary: `No consumer of {{ $labels.consumer_group }} is connected; backlog: {{ printf "%.0f" $value }} (threshold 0)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-stalled", Alert: "ContrailGroupStalled",
		Unit:     UnitMessages,
		Severity: Critical, Hold: 5 * minute,
		// Deliveries do not show progress, because a hung client keeps fetching messages. The last
		// condition ignores a backlog that has only just arrived.
		Expr: backlog + ` > 0
and on (cluster, consumer_group)
min by (cluster, consumer_group) (contrail_group_idle_seconds) > 300
and on (cluster, consumer_group)
max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) / 1000 > 300`,
		Where:   []string{"consumer_group"},
		Summary: `The consumers of {{ $labels.consumer_group }} are connected but have acknowledged nothing for 5m; backlog: {{ printf "%.0f" $value }} (threshold 0)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-late", Alert: "ContrailGroupLate", Severity: Major,
		Unit:      UnitSeconds,
		Hold:      3 * minute,
		Threshold: 300,
		Expr: `max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) / 1000 > LIMIT
and on (cluster, consumer_group)
` + consumers + ` > 0`,
		Where:   []string{"consumer_group"},
		Summary: `The oldest message that {{ $labels.consumer_group }} has not acknowledged is {{ $value | humanizeDuration }} old (threshold LIMIT)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-falls-behind", Alert: "ContrailGroupFallsBehind",
		Unit:     UnitPerSecond,
		Severity: Warning, Hold: 10 * minute,
		Threshold: 1,
		Expr:      "deriv(\n  " + namedBacklog + "[30m:1m]\n) > LIMIT",
		Where:     []string{"consumer_group"},
		Summary:   `The backlog of {{ $labels.consumer_group }} is growing by {{ $value | humanize }} messages per second (threshold LIMIT)`,
		Page:      "/groups/{consumer_group}",
	},
	{
		ID: "ordered-queue-blocked", Alert: "ContrailOrderedQueueBlocked",
		Unit:     UnitSeconds,
		Severity: Critical, Hold: minute,
		Threshold: 60,
		Expr:      `max by (cluster, consumer_group, topic) (contrail_group_blocked_seconds) > LIMIT`,
		Where:     []string{"consumer_group", "topic"},
		Summary:   `A queue of {{ $labels.topic }} has been blocked for {{ $labels.consumer_group }} for {{ $value | humanizeDuration }} (threshold LIMIT)`,
		Page:      "/groups/{consumer_group}",
	},
	{
		ID: "subscriptions-differ", Alert: "ContrailSubscriptionsDiffer",
		Severity: Major, Hold: 5 * minute,
		Expr:    `min by (cluster, consumer_group) (contrail_group_subscriptions_consistent) == 0`,
		Where:   []string{"consumer_group"},
		Summary: `The consumers of {{ $labels.consumer_group }} have different subscriptions`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "client-id-shared", Alert: "ContrailClientIdShared",
		Severity: Major, Hold: 2 * minute,
		Expr:    `max by (cluster, consumer_group) (contrail_group_shared_client_ids) > 0`,
		Where:   []string{"consumer_group"},
		Summary: `Client IDs of {{ $labels.consumer_group }} that are used by two processes: {{ printf "%.0f" $value }}`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "order-not-kept", Alert: "ContrailOrderNotKept",
		Severity: Warning, Hold: 5 * minute,
		Expr:    `max by (cluster, consumer_group) (contrail_group_unordered_topics) > 0`,
		Where:   []string{"consumer_group"},
		Summary: `FIFO topics that {{ $labels.consumer_group }} does not consume in order: {{ printf "%.0f" $value }}`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "many-retries", Alert: "ContrailManyRetries", Severity: Warning,
		Unit:      UnitShare,
		Hold:      15 * minute,
		Threshold: 0.05,
		Expr: `sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total{is_retry="true"}[10m]))
  / sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total[10m])) > LIMIT`,
		Where:   []string{"consumer_group"},
		Summary: `{{ $value | humanizePercentage }} of the deliveries to {{ $labels.consumer_group }} are retries (threshold LIMIT)`,
		Page:    "/groups/{consumer_group}",
	},
}

// deadLetters holds the rules about dead letters.
var deadLetters = []Rule{
	{
		ID: "dead-letters", Alert: "ContrailDeadLetters", Severity: Major,
		Unit:    UnitMessages,
		Expr:    `sum by (cluster, consumer_group) (increase(contrail_group_dead_letters_total[15m])) > 0`,
		Where:   []string{"consumer_group"},
		Summary: `Messages that {{ $labels.consumer_group }} dead-lettered in the last 15m: {{ printf "%.0f" $value }} (threshold 0)`,
		Page:    "/dlq/{consumer_group}",
	},
	{
		ID: "many-dead-letters", Alert: "ContrailManyDeadLetters",
		Unit:     UnitPerMinute,
		Severity: Critical, Hold: 5 * minute,
		Threshold: 10,
		Expr:      `sum by (cluster, consumer_group) (rate(contrail_group_dead_letters_total[5m])) * 60 > LIMIT`,
		Where:     []string{"consumer_group"},
		Summary:   `{{ $labels.consumer_group }} is dead-lettering {{ $value | humanize }} messages per minute (threshold LIMIT)`,
		Page:      "/dlq/{consumer_group}",
	},
	{
		ID: "dead-letters-expire", Alert: "ContrailDeadLettersExpire",
		Unit:      UnitSeconds,
		Severity:  Warning,
		Threshold: 24 * 3600,
		Expr:      `min by (cluster, consumer_group) (contrail_group_dead_letters_deletion_seconds) < LIMIT`,
		Where:     []string{"consumer_group"},
		Summary:   `The oldest dead letter of {{ $labels.consumer_group }} will be deleted in {{ $value | humanizeDuration }} (threshold LIMIT)`,
		Page:      "/dlq/{consumer_group}",
	},
}
