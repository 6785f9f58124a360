package rules

// deferred holds the rules about transactions and scheduled messages.
var deferred = []Rule{
	{
		ID: "half-message-old", Alert: "ContrailHalfMessageOld",
		Unit:     UnitSeconds,
		Severity: Major, Hold: minute,
		Threshold: 180, // by default, a producer that cannot decide uses up the checks in 7.5 minutes
		Value:     HalfMessageAge,
		Summary:   `The oldest half message has waited {{ $value | humanizeDuration }} for its producer's decision (threshold LIMIT)`,
		Page:      "/transactions",
	},
	{
		ID: "transaction-given-up", Alert: "ContrailTransactionGivenUp",
		Unit:     UnitMessages,
		Severity: Major,
		Value:    DiscardedTransactions,
		Summary:  `Half messages discarded in the last 15m: {{ printf "%.0f" $value }} (threshold 0)`,
		Page:     "/transactions?tab=parked",
	},
	{
		ID: "scheduled-late", Alert: "ContrailScheduledLate", Severity: Major,
		Unit:      UnitSeconds,
		Hold:      2 * minute,
		Threshold: 5,
		Value:     ScheduledDelay,
		Summary:   `The next scheduled message is {{ $value | humanizeDuration }} overdue (threshold LIMIT)`,
		Page:      "/scheduled",
	},
}

// enoughSends keeps the rules about a share of the sends from matching when that share is meaningless.
var enoughSends = []Comparison{{Measure: Sends, Op: AtLeast, Number: 100}}

// sends holds the rules about sending messages.
var sends = []Rule{
	{
		ID: "sends-fail", Alert: "ContrailSendsFail", Severity: Critical, Hold: 3 * minute,
		Unit:      UnitShare,
		Threshold: 0.005,
		Value:     FailedShare,
		If:        enoughSends,
		Summary:   `{{ $value | humanizePercentage }} of all sends in the last 5m failed (threshold LIMIT)`,
		Page:      "/",
	},
	{
		ID: "sends-slow", Alert: "ContrailSendsSlow", Severity: Major, Hold: 5 * minute,
		Unit:      UnitShare,
		Threshold: 0.05,
		Value:     SlowShare,
		If:        enoughSends,
		Summary:   `{{ $value | humanizePercentage }} of all sends in the last 5m took longer than 100ms (threshold LIMIT)`,
		Page:      "/",
	},
	{
		ID: "send-objective-burns", Alert: "ContrailSendObjectiveBurns",
		PrometheusOnly: true,
		Severity:       Critical,
		Expr:           burns("1h", "5m", 14.4) + "\nor\n" + burns("6h", "30m", 6),
		Summary:        `{{ $value | humanizePercentage }} of all sends failed; at this rate the 30-day error budget will be spent within 5 days (objective 99.9%)`,
		Page:           "/",
	},
	{
		ID: "send-objective-leaks", Alert: "ContrailSendObjectiveLeaks",
		PrometheusOnly: true,
		Severity:       Warning,
		Expr:           burns("1d", "2h", 3) + "\nor\n" + burns("3d", "6h", 1),
		Summary:        `{{ $value | humanizePercentage }} of all sends failed; at this rate the 30-day error budget will run out early (objective 99.9%)`,
		Page:           "/",
	},
	{
		ID: "topic-quiet", Alert: "ContrailTopicQuiet",
		PrometheusOnly: true,
		Severity:       Major, Hold: 10 * minute,
		Expr: `max by (cluster, topic) (rate(rocketmq_messages_in_total{is_system="false",topic!~"%.*|_other"}[30m]))
  / (max by (cluster, topic) (rate(rocketmq_messages_in_total{is_system="false",topic!~"%.*|_other"}[30m] offset 1w)) > 1)
  < 0.3`,
		Where:   []string{"topic"},
		Summary: `{{ $labels.topic }} is receiving {{ $value | humanizePercentage }} of its traffic at this time last week (threshold 30%)`,
		Page:    "/topics/{topic}",
	},
}
