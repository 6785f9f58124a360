package rules

// members of a consumer group, as the leaders of its broker groups know them.
const members = `max by (cluster, consumer_group) (contrail_group_members)`

// backlog is what a consumer group has not acknowledged.
const backlog = `sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{is_system="false"})`

// named is the same without those that have no series of their own: which groups these are changes.
const named = `sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{is_system="false",consumer_group!="_other"})`

// groups are alarms about consumer groups.
var groups = []Rule{
	{
		ID: "unread-deleted", Alert: "ContrailUnreadDeleted", Severity: Critical,
		Expr:    `sum by (cluster, consumer_group) (increase(contrail_group_deleted_unread_total[15m])) > 0`,
		Where:   []string{"consumer_group"},
		Summary: `Messages that retention deleted before {{ $labels.consumer_group }} acknowledged them: {{ printf "%.0f" $value }} (alarm above 0 in 15m)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "unread-deleted-soon", Alert: "ContrailUnreadDeletedSoon",
		Severity: Critical, Hold: 2 * minute,
		Threshold: 4 * 3600,
		Expr: `min by (cluster, consumer_group) (contrail_group_deletion_seconds) < LIMIT
and on (cluster, consumer_group)
min by (cluster, consumer_group) (contrail_group_deletion_seconds)
  < max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds) / 1000`,
		Where:   []string{"consumer_group"},
		Summary: `Messages that {{ $labels.consumer_group }} has not acknowledged will be deleted in {{ $value | humanizeDuration }} (alarm below LIMIT)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-offline", Alert: "ContrailGroupOffline",
		Severity: Critical, Hold: 2 * minute,
		Expr:    backlog + " > 0\nand on (cluster, consumer_group)\n" + members + ` == 0`,
		Where:   []string{"consumer_group"},
		Summary: `No consumer of {{ $labels.consumer_group }} is connected; messages that wait for it: {{ printf "%.0f" $value }} (alarm above 0)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-stalled", Alert: "ContrailGroupStalled",
		Severity: Critical, Hold: 5 * minute,
		// Whether messages are taken says nothing: clients take more while they hang, and the same ones again. A
		// message that came a moment ago is no backlog.
		Expr: backlog + ` > 0
and on (cluster, consumer_group)
min by (cluster, consumer_group) (contrail_group_idle_seconds) > 300
and on (cluster, consumer_group)
max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) / 1000 > 300`,
		Where:   []string{"consumer_group"},
		Summary: `The consumers of {{ $labels.consumer_group }} are connected and acknowledged no message for 5m; not acknowledged: {{ printf "%.0f" $value }} (alarm above 0)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-late", Alert: "ContrailGroupLate", Severity: Major,
		Hold:      3 * minute,
		Threshold: 300,
		Expr: `max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) / 1000 > LIMIT
and on (cluster, consumer_group)
` + members + ` > 0`,
		Where:   []string{"consumer_group"},
		Summary: `The oldest message that {{ $labels.consumer_group }} has not acknowledged is {{ $value | humanizeDuration }} old (alarm above LIMIT)`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "group-falls-behind", Alert: "ContrailGroupFallsBehind",
		Severity: Warning, Hold: 10 * minute,
		Threshold: 1,
		Expr:      "deriv(\n  " + named + "[30m:1m]\n) > LIMIT",
		Where:     []string{"consumer_group"},
		Summary:   `The backlog of {{ $labels.consumer_group }} grows by {{ $value | humanize }} messages a second (alarm above LIMIT)`,
		Page:      "/groups/{consumer_group}",
	},
	{
		ID: "ordered-queue-blocked", Alert: "ContrailOrderedQueueBlocked",
		Severity: Critical, Hold: minute,
		Threshold: 60,
		Expr:      `max by (cluster, consumer_group, topic) (contrail_group_blocked_seconds) > LIMIT`,
		Where:     []string{"consumer_group", "topic"},
		Summary:   `A queue of {{ $labels.topic }} stands still for {{ $labels.consumer_group }} since {{ $value | humanizeDuration }} (alarm above LIMIT)`,
		Page:      "/groups/{consumer_group}",
	},
	{
		ID: "subscriptions-differ", Alert: "ContrailSubscriptionsDiffer",
		Severity: Major, Hold: 5 * minute,
		Expr:    `min by (cluster, consumer_group) (contrail_group_subscriptions_consistent) == 0`,
		Where:   []string{"consumer_group"},
		Summary: `Members of {{ $labels.consumer_group }} have not the same subscriptions`,
		Page:    "/groups/{consumer_group}",
	},
	{
		ID: "client-id-shared", Alert: "ContrailClientIdShared",
		Severity: Major, Hold: 2 * minute,
		Expr:    `max by (cluster, consumer_group) (contrail_group_shared_client_ids) > 0`,
		Where:   []string{"consumer_group"},
		Summary: `Client IDs of {{ $labels.consumer_group }} that two processes use: {{ printf "%.0f" $value }}`,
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
		Hold:      15 * minute,
		Threshold: 0.05,
		Expr: `sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total{is_retry="true"}[10m]))
  / sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total[10m])) > LIMIT`,
		Where:   []string{"consumer_group"},
		Summary: `{{ $value | humanizePercentage }} of what {{ $labels.consumer_group }} gets are retries (alarm above LIMIT)`,
		Page:    "/groups/{consumer_group}",
	},
}

// deadLetters are alarms about what groups gave up.
var deadLetters = []Rule{
	{
		ID: "dead-letters", Alert: "ContrailDeadLetters", Severity: Major,
		Expr:    `sum by (cluster, consumer_group) (increase(contrail_group_dead_letters_total[15m])) > 0`,
		Where:   []string{"consumer_group"},
		Summary: `Messages that {{ $labels.consumer_group }} gave up in 15m: {{ printf "%.0f" $value }} (alarm above 0)`,
		Page:    "/dlq/{consumer_group}",
	},
	{
		ID: "many-dead-letters", Alert: "ContrailManyDeadLetters",
		Severity: Critical, Hold: 5 * minute,
		Threshold: 10,
		Expr:      `sum by (cluster, consumer_group) (rate(contrail_group_dead_letters_total[5m])) * 60 > LIMIT`,
		Where:     []string{"consumer_group"},
		Summary:   `{{ $labels.consumer_group }} gives up {{ $value | humanize }} messages a minute (alarm above LIMIT)`,
		Page:      "/dlq/{consumer_group}",
	},
	{
		ID: "dead-letters-expire", Alert: "ContrailDeadLettersExpire",
		Severity:  Warning,
		Threshold: 24 * 3600,
		Expr:      `min by (cluster, consumer_group) (contrail_group_dead_letters_deletion_seconds) < LIMIT`,
		Where:     []string{"consumer_group"},
		Summary:   `The oldest dead letter of {{ $labels.consumer_group }} will be deleted in {{ $value | humanizeDuration }} (alarm below LIMIT)`,
		Page:      "/dlq/{consumer_group}",
	},
}
