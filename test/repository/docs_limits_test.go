package repository

import (
	"fmt"
	"go/constant"
	"go/types"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestLimitsPage checks that docs/limits.md has the current values of the constants in limits.
func TestLimitsPage(t *testing.T) {
	var b strings.Builder
	fmt.Fprintf(&b, "# Limits\n\nThis page is generated from the constants that enforce the limits. To regenerate it, run `%s`.\n\n", regenerate)
	b.WriteString("Each value is a maximum unless it says otherwise. [Settings](configuration.md) have their own ranges, " +
		"and teams have [shares](access.md#team-users) of some limits.\n")
	code := sources{}
	for _, section := range limits {
		fmt.Fprintf(&b, "\n## %s\n\n| Item | Limit | Constant |\n|---|--:|---|\n", section.title)
		for _, l := range section.limits {
			c, _ := code.constant(t, l.constant)
			if c.Val().Kind() == constant.Unknown {
				t.Fatalf("%s depends on another package; list the constant in that package", l.constant)
			}
			fmt.Fprintf(&b, "| %s | %s | [%s](../%s) |\n", l.item, l.unit.format(c), c.Name(), c.Pkg().Path())
		}
	}
	checkPage(t, "docs/limits.md", b.String())
}

// A limit is one row of the page.
type limit struct {
	item     string
	constant string // DIRECTORY.NAME
	unit     unit
}

// A unit says what a constant's number means.
type unit int

const (
	plain unit = iota // a count, or a time.Duration
	inBytes
	inMillis
	inPercent
)

// A scale is a printed unit and its size.
type scale struct {
	name string
	size int64
}

var (
	byteScales = []scale{{" GiB", 1 << 30}, {" MiB", 1 << 20}, {" KiB", 1 << 10}, {" bytes", 1}}
	timeScales = []scale{{" d", int64(24 * time.Hour)}, {" h", int64(time.Hour)}, {" min", int64(time.Minute)},
		{" s", int64(time.Second)}, {" ms", int64(time.Millisecond)}}
)

// format returns the value of c in the largest unit that divides it.
func (u unit) format(c *types.Const) string {
	if constant.ToInt(c.Val()).Kind() != constant.Int {
		return c.Val().String()
	}
	n, _ := constant.Int64Val(constant.ToInt(c.Val()))
	var scales []scale
	switch {
	case u == inBytes:
		scales = byteScales
	case u == inPercent:
		return thousands(n) + "%"
	case u == inMillis:
		n, scales = n*int64(time.Millisecond), timeScales
	case c.Type().String() == "time.Duration":
		scales = timeScales
	}
	for _, s := range scales {
		if n%s.size == 0 {
			return thousands(n/s.size) + s.name
		}
	}
	return thousands(n)
}

func thousands(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
}

// limits lists the limits that a user can reach.
var limits = []struct {
	title  string
	limits []limit
}{
	{"Messages and names", []limit{
		{"Message body, unless `log.maxMessageBytes` is set", "broker/service.MaxMessageDefault", inBytes},
		{"Properties of a message", "broker/state/message.MaxProperties", inBytes},
		{"Properties of a retry that a consumer sends itself", "broker/state/message.MaxRetryProperties", inBytes},
		{"User properties of a gRPC message", "broker/protocol/grpcapi.maxProperties", plain},
		{"Total size of those user properties", "broker/protocol/grpcapi.maxPropertyBytes", inBytes},
		{"Delay of a scheduled message, unless `timers.maxDelay` is set", "broker/service.MaxDelayDefault", plain},
		{"Topic name", "broker/service.TopicMax", inBytes},
		{"Consumer group name, from clients", "broker/service.GroupMax", inBytes},
		{"Consumer group name, from commands and the console", "broker/service/manage.MaxGroupName", inBytes},
		{"Lite topic name", "broker/service/lite.NameMax", inBytes},
		{"Shortest expiry of lite topics", "broker/service/setting.MinLiteExpiry", plain},
		{"Longest expiry of lite topics", "broker/service/setting.MaxLiteExpiry", plain},
		{"Trace ID", "tracing/trail.MaxTraceIDBytes", inBytes},
		{"Tag expression", "broker/service/core.maxExpressionBytes", inBytes},
		{"SQL92 expression", "broker/service/sql92.MaxLength", inBytes},
		{"Characters of a description", "broker/service/manage.maxDescription", plain},
		{"Characters of a team name", "broker/service/manage.MaxTeam", plain},
		{"Characters of a runbook URL", "broker/service/manage.maxRunbook", plain},
	}},
	{"Each broker group", []limit{
		{"Topics", "broker/service.TopicsMax", plain},
		{"Queues of a topic", "broker/state/catalog.MaxQueues", plain},
		{"Consumer groups", "broker/service.GroupsMax", plain},
		{"Offsets, one for each group and queue", "broker/state/offset.Max", plain},
		{"Queue locks of ordered consumers", "broker/state/locks.Max", plain},
		{"Unacknowledged popped messages of a group in one queue", "broker/state/delivery.DefaultMaxInFlight", plain},
		{"Leases", "broker/state/delivery.MaxLeases", plain},
		{"Open transactions", "broker/state/txn.MaxOpen", plain},
		{"Canceled scheduled messages that are not due yet", "broker/state/timer.MaxCanceled", plain},
		{"Lite topics", "broker/service.LiteTopicsMaxDefault", plain},
		{"Subscriptions to lite topics", "broker/service/lite.SubscriptionsMax", plain},
		{"Waiting pulls", "broker/service.PollsMax", plain},
		{"Waiting pops", "broker/service/pop.maxPolls", plain},
	}},
	{"Clients", []limit{
		{"Connections to one port", "broker/protocol/rpc.MaxConns", plain},
		{"Heartbeat and later unregistrations of one external connection", "broker/protocol/remoting.maxMirrorBytes", inBytes},
		{"Hosts that a node tracks to find those that cannot reach a broker", "broker/observe/reach.MaxHosts", plain},
		{"Missing topics that a node remembers", "broker/observe/missing.MaxTopics", plain},
		{"Clients remembered for one missing topic", "broker/observe/missing.MaxClients", plain},
		{"Missing topics with a separate finding", "diagnostics/live.maxMissingFindings", plain},
		{"Connections to a wrong port that a node handles at once", "broker/protocol/wrongport.MaxAnswers", plain},
		{"Remoting frame", "broker/protocol/wire.MaxFrame", inBytes},
		{"List elements in the JSON body of a remoting request", "broker/protocol/wire.maxBodyElements", plain},
		{"Nesting depth of that JSON body", "broker/protocol/wire.maxBodyDepth", plain},
		{"Consumer groups in a heartbeat", "broker/protocol/remoting.maxHeartbeatGroups", plain},
		{"Subscriptions of a consumer", "broker/service/group.MaxSubscriptions", plain},
		{"Messages in a pull, with `log.pullMessages`", "broker/service.PullMessagesMax", plain},
		{"Messages in a pop or gRPC receive", "broker/service/pop.maxPopMessages", plain},
		{"Messages from a query by key", "broker/service.MaxQueryMessages", plain},
		{"Long poll", "broker/service.PollMaxDefault", plain},
		{"gRPC request", "broker/protocol/h2.maxMessage", inBytes},
		{"Nested messages and list elements in a gRPC request", "broker/protocol/h2.maxRequestElements", plain},
		{"Concurrent calls on a gRPC connection", "broker/protocol/h2.MaxStreams", plain},
		{"Messages in a gRPC send", "broker/protocol/grpcapi.maxSendMessages", plain},
		{"Messages in a gRPC ack", "broker/protocol/grpcapi.maxAckEntries", plain},
		{"Renewal of a push consumer's lease, unless its group retries without limit", "broker/protocol/grpcapi.maxRenewTime", plain},
	}},
	{"Memory", []limit{
		{"Live heap (`heap_bytes`), of the broker's [memory](configuration.md#memory). Beyond it, sends and new topics and groups are rejected", "broker/base/memory.heapPercent", inPercent},
		{"Connections (`connection_bytes`), at 32 to 96 KiB each", "broker/base/memory.connectionsPercent", inPercent},
		{"Use of `connection_bytes` above which the external listener rejects new connections", "broker/base/memory.externalPercent", inPercent},
		{"Each of: requests in progress (`call_bytes`), long polls (`poll_bytes`), incomplete requests (`inbound_bytes`), unstored messages (`pending_bytes`), unread responses (`outbound_bytes`)", "broker/base/memory.accountPercent", inPercent},
		{"Each of `inbound_bytes`, `pending_bytes` and `outbound_bytes`, however much memory there is", "broker/base/memory.MaxBuffers", inBytes},
	}},
	{"Cluster", []limit{
		{"Lag of the standby at a planned switch", "broker/operations/site.maxSwitchLag", plain},
		{"Nodes", "cmd/contrail/internal/config.maxNodes", plain},
		{"Broker groups", "broker/replica/topology.GroupsMax", plain},
		{"Listed obstacles to the removal of a broker group; the rest are counted", "broker/cluster/plan.MaxObstacles", plain},
		{"Size of that list when it is compressed", "broker/cluster/plan.maxPackedBytes", inBytes},
		{"Subscriptions that are kept for the verdicts on a removed broker group; beyond it, filtered messages count as discarded or skipped", "broker/replica/topology.maxRemainsBytes", inBytes},
		{"Those of all removed broker groups; the oldest are dropped", "broker/replica/topology.maxAllRemainsBytes", inBytes},
		{"Messages of a topic whose tags a removal checks for one consumer group; the rest count as unconsumed", "broker/service.maxSievedRows", plain},
		{"Dead letters that such a removal counts as not resent; the rest are unknown", "broker/service.maxCountedLetters", plain},
		{"Queues of broadcasting consumers that a retired broker group follows; the rest are unknown", "broker/service.maxBroadcastPositions", plain},
		{"Broker groups at one name server", "broker/protocol/namesrv.MaxBrokers", plain},
		{"Delivery journal, beyond which the trail gets a gap", "broker/storage/journal.defaultTotalBytes", inBytes},
		{"Series of one metric", "broker/observe/metrics.SeriesMax", plain},
		{"Topics with a separate size histogram", "broker/observe/metrics.maxSizedTopics", plain},
	}},
	{"Retention, deduplication and order by key", []limit{
		{"Shortest retention of a topic", "broker/state/catalog.MinKeepFor", plain},
		{"Retention of a topic", "broker/state/catalog.MaxKeepFor", plain},
		{"Deduplication window", "broker/state/catalog.MaxDedupWindow", plain},
		{"Share of the broker's memory for deduplication windows, divided equally among its broker groups", "broker/base/memory.IdentitiesPercent", inPercent},
		{"Messages with one identity in a window; later messages are stored and marked as possibly repeated", "broker/state/dedup.MaxVersions", plain},
		{"Messages with one identity and the same body in a window", "broker/state/dedup.MaxOriginals", plain},
		{"Unacknowledged messages that order by key looks past, for one consumer group and queue", "broker/state/delivery.MaxLookAhead", plain},
		{"Unacknowledged messages that order by key looks past in a whole broker group", "broker/state/delivery.MaxLookAheadTotal", plain},
		{"Messages that order by key still looks past in each queue once the broker group's limit is reached", "broker/state/delivery.MinLookAhead", plain},
	}},
	{"Stored objects", []limit{
		{"Storage budget for each kind of object, once for operators and once for all teams", "broker/state/registry.defaultBudget", inBytes},
		{"Budget of topics' descriptions, and of groups'", "broker/state/registry.descriptionBudget", inBytes},
		{"Budget of daily statements", "broker/state/registry.statementBudget", inBytes},
		{"Budget of schemas", "broker/state/registry.schemaBudget", inBytes},
		{"Budget of pauses", "broker/state/registry.pauseBudget", inBytes},
		{"Equal shares of the teams' budget, of which a team may use one", "broker/state/registry.teamShares", plain},
		{"Charge for each object, in addition to its JSON, name and author", "broker/state/registry.objectOverhead", inBytes},
		{"One object", "broker/state/registry.MaxSpecBytes", inBytes},
	}},
	{"Access control", []limit{
		{"Users", "broker/protocol/access.MaxUsers", plain},
		{"Policies of a user", "broker/protocol/access.MaxPolicies", plain},
		{"All users and policies, encoded", "broker/protocol/access.maxRulesBytes", inBytes},
		{"Teams", "ui/server/admin.maxTeams", plain},
		{"Teams of a user", "broker/protocol/access.MaxTeams", plain},
		{"Topic patterns of a team, and group patterns", "ui/server/admin.maxTeamPatterns", plain},
		{"API tokens", "ui/server/sources.MaxTokens", plain},
		{"API tokens of a user, including recently expired ones", "ui/server/sources.MaxTokensPerUser", plain},
		{"Lifetime of a token", "ui/server/sources.MaxTokenLifetime", plain},
		{"Wrong secrets per minute from one address for one user, at the console", "ui/server/signin.MaxUserFailures", plain},
		{"Wrong secrets per minute from one address for all users", "ui/server/signin.maxAddrFailures", plain},
		{"Wrong signatures per minute from one address for one user, at the client ports", "broker/protocol/access.wrongPerUser", plain},
		{"Wrong signatures per minute from one address for all users", "broker/protocol/access.wrongPerAddress", plain},
		{"Names in each list of a masking rule", "ui/masking.MaxEntries", plain},
		{"Audit record", "broker/state/audit.maxRecordBytes", inBytes},
		{"Audit records of denials", "broker/state/audit.maxDenialBytes", inBytes},
		{"Audit records that a node has not stored yet", "broker/state/audit.MaxQueueBytes", inBytes},
	}},
	{"Alerts", []limit{
		{"Rules and overrides", "alerts/policy.MaxRules", plain},
		{"Rules on the trail", "alerts/policy.MaxTrailRules", plain},
		{"Concurrent queries of rules on the trail", "alerts/engine.maxTrailQueries", plain},
		{"Duration of such a query", "alerts/engine.trailTimeout", plain},
		{"Window of a rule", "alerts/policy.maxWindow", plain},
		{"Hold time", "alerts/policy.MaxHold", plain},
		{"Pending and firing alerts", "alerts/engine.maxActive", plain},
		{"Pending and firing alerts beyond which users' own rules raise no new alerts", "alerts/engine.maxUserActive", plain},
		{"Pending and firing alerts of one rule, worst first", "alerts/engine.maxPerRule", plain},
		{"Alerts that each team still gets from a rule that has reached its limit", "alerts/engine.minPerTeam", plain},
		{"Unhealthy groups that a node checks, worst first", "alerts/engine.maxReportedGroups", plain},
		{"Series for rules on trends", "alerts/engine.maxSeries", plain},
		{"Groups or topics per minute in a rule's preview", "alerts/engine.maxSampled", plain},
		{"Stored receivers", "alerts/policy.MaxReceivers", plain},
		{"Receivers in a node's file", "cmd/contrail/internal/config.maxReceivers", plain},
		{"Silences, including ended ones", "alerts/policy.MaxSilences", plain},
		{"Mutes", "alerts/engine.MaxMutes", plain},
		{"Duration of a mute", "alerts/engine.MaxMuteDuration", plain},
		{"Alerts in a notification", "alerts/engine.MaxBatch", plain},
		{"Findings for each alert in a notification", "alerts/notify.maxFindings", plain},
		{"Time between attempts to send a notification", "alerts/engine.maxBackoff", plain},
		{"Recipients of an e-mail", "alerts/notify.maxRecipients", plain},
		{"Text of an e-mail", "alerts/notify.maxEmailBytes", inBytes},
	}},
	{"Repairs", []limit{
		{"Evictions from a group at a time", "broker/service/manage.maxEvictions", plain},
		{"Pauses of a group at a time", "broker/service/manage.maxActivePauses", plain},
		{"Ended pauses of a group in timelines", "broker/service/manage.MaxEndedPauses", plain},
		{"Length of a timed pause", "broker/service/manage.MaxPauseLength", plain},
		{"Rate limits, topic quotas and user quotas, each", "broker/service/manage.MaxControls", plain},
		{"Lowest rate per second", "broker/service/manage.minPerSecond", plain},
		{"Highest rate per second", "broker/service/manage.maxPerSecond", plain},
		{"Ramp-up", "broker/service/manage.maxRamp", plain},
		{"Messages in a replay", "diagnostics/replay.MaxMessages", plain},
		{"Messages selected by ID", "diagnostics/replay.MaxIDs", plain},
		{"Replayed messages per second", "diagnostics/replay.MaxRate", plain},
		{"Replays in progress", "diagnostics/replay.MaxUnfinished", plain},
		{"Dead letters in an export", "ui/server/messages.MaxExportLetters", plain},
		{"Size of that export", "ui/server/messages.MaxExportBytes", inBytes},
		{"Newest dead letters that are sorted into sets", "ui/server/messages.maxClusteredLetters", plain},
		{"Dead letters that one request marks as handled", "broker/observe/inspect.MaxMarked", plain},
		{"Separate ranges of marked dead letters of a group", "broker/replica/shard.MaxHandledRanges", plain},
	}},
	{"Applications", []limit{
		{"Applications that are remembered without instances", "diagnostics/applications.MaxRemembered", plain},
		{"Time for which they are remembered", "diagnostics/applications.ForgetAfter", plain},
		{"Departed instances that are listed for each", "diagnostics/applications.maxDeparted", plain},
	}},
	{"Flows", []limit{
		{"Messages whose keys are read for a sample", "diagnostics/flows.MaxScanned", plain},
		{"Topics in a sample; the busiest are chosen", "diagnostics/flows.maxTopics", plain},
		{"Messages in the sample of one topic", "diagnostics/flows.perTopic", plain},
		{"Messages in the sample of all topics", "diagnostics/flows.maxSampled", plain},
		{"Tags of a topic that can be steps", "diagnostics/flows.maxTags", plain},
		{"Steps in a funnel", "diagnostics/flows.MaxRows", plain},
		{"Keys in a list of stopped keys", "diagnostics/flows.MaxStopped", plain},
		{"Occurrences of reused keys that a rule `unmatched` compares at once", "diagnostics/followup.maxSightings", plain},
		{"Consumer groups whose outcomes are read for a step without a known group", "diagnostics/flows.maxJudged", plain},
		{"Steps that a key's page can show as missed", "diagnostics/flows.maxWatched", plain},
		{"Changes of a prefix in one step", "tracing/trail.MaxPrefixChanges", plain},
		{"Pairs of sampled values that are compared for such changes", "diagnostics/flows.maxTwins", plain},
		{"Values that resemble the stopped keys of a list or a replay", "diagnostics/flows.maxOtherForms", plain},
		{"Other forms of a key that its page searches", "diagnostics/flows.maxFormsSearched", plain},
		{"Unreached steps that are checked for one key", "diagnostics/journey.MaxUnreached", plain},
		{"Messages that a replay tries first at a step that filters", "diagnostics/replay.wideTrial", plain},
		{"Problems about steps", "diagnostics/flows.maxBroken", plain},
	}},
	{"Diagnosis", []limit{
		{"Groups with traffic, a backlog or a history", "diagnostics/findings.maxGroups", plain},
		{"Applications with a history", "diagnostics/findings.maxApplications", plain},
		{"Consumers in the ledger", "diagnostics/ledger.MaxConsumers", plain},
		{"Pairs of a group and a queue in the ledger", "diagnostics/ledger.MaxQueues", plain},
		{"Topics in the ledger", "diagnostics/ledger.MaxTopics", plain},
		{"Tags of each topic in the ledger, and as many producer groups", "diagnostics/ledger.MaxParts", plain},
		{"Ended warnings that a node keeps, and as many other findings", "diagnostics/findings.maxEnded", plain},
		{"Active findings in a response, and ended ones", "ui/server/consumption.maxFindings", plain},
		{"Shortest deadline", "diagnostics/findings.MinDeadline", plain},
		{"Longest deadline", "ui/server/consumption.maxDeadline", plain},
		{"Consumers that a group check queries", "ui/server/consumption.maxCheckedConsumers", plain},
		{"Check reports that a node keeps", "ui/backend.maxReports", plain},
		{"Check reports that a node keeps for one group", "ui/backend.maxReportsPerGroup", plain},
		{"Range of a list of changes", "ui/server/history.maxChangesRange", plain},
		{"Age of a deployment that you record", "ui/server/history.maxPostedAge", plain},
		{"Filtered messages of one response that the trail lists", "broker/storage/journal.MaxSkipped", plain},
		{"Reply to an AI assistant", "cmd/contrail/internal/mcpserver.maxReplyBytes", inBytes},
	}},
	{"Comparisons", []limit{
		{"Fewest messages", "diagnostics/compare.MinMessages", plain},
		{"Sampled messages", "tracing/clickhouse.maxSampled", plain},
		{"Compared messages on each side", "diagnostics/compare.MaxPerSide", plain},
		{"Compared messages whose properties and bodies are read", "ui/server/messages.maxPropertyReads", plain},
		{"Body whose fields are read", "diagnostics/compare.maxBodyBytes", inBytes},
		{"Values from one body", "diagnostics/compare.maxBodyValues", plain},
		{"Nesting depth of those values", "diagnostics/compare.maxFieldDepth", plain},
		{"Elements of an array", "diagnostics/compare.maxFieldElements", plain},
		{"Compared fields", "diagnostics/compare.maxFields", plain},
	}},
	{"Reviews and reconciliations", []limit{
		{"Range of a review", "diagnostics/review.MaxRange", plain},
		{"Ranges of offsets that a review holds in memory", "diagnostics/review.maxRanges", plain},
		{"Messages among which a review searches for duplicates, unless it is exhaustive", "diagnostics/review.maxRepeatSearch", plain},
		{"Messages above which a review finds only duplicates within 15 s, if the topics are busy", "diagnostics/review.maxDistantSearch", plain},
		{"Late messages beyond which the longest waits that a review reports can be up to 10 s too short", "diagnostics/review.exactLate", plain},
		{"Messages that a review looks up with their keys, unless it is exhaustive", "diagnostics/review.maxLookups", plain},
		{"Findings in a review", "diagnostics/review.maxFindings", plain},
		{"Duration of a review that is not a job", "ui/server/history.reviewTimeout", plain},
		{"Messages in a review's export", "ui/server/history.maxReviewExport", plain},
		{"Duration of a reconciliation that is not a job", "ui/server/history.reconcileTimeout", plain},
		{"Retries and dead letters in a reconciliation that clients stored themselves", "diagnostics/reconcile.MaxCopies", plain},
		{"Messages in a reconciliation's export", "ui/server/history.maxReconcileExport", plain},
		{"Keys in a list", "diagnostics/reconcile.MaxKeys", plain},
		{"Messages with those keys", "diagnostics/reconcile.MaxKeyMessages", plain},
		{"Duration of a job or an export", "ui/server/call.JobTimeout", plain},
		{"Slots for long jobs on each node", "ui/server/call.MaxLongJobs", plain},
		{"Duration of a daily statement", "diagnostics/daily.statementTimeout", plain},
		{"Pairs of a topic and a group with daily statements", "diagnostics/daily.MaxSchedules", plain},
		{"Days for each pair", "diagnostics/daily.MaxKeepDays", plain},
		{"Daily statements in total", "diagnostics/daily.MaxStatements", plain},
	}},
	{"Reports of handlers", []limit{
		{"OTLP request, also when decompressed", "tracing/receiver.maxRequestBytes", inBytes},
		{"Spans or log records in an OTLP request", "tracing/receiver.maxRecords", plain},
		{"Values in an OTLP request in JSON", "tracing/receiver.maxJSONValues", plain},
		{"Spans and log records per second on each node", "tracing/receiver.recordsPerSecond", plain},
		{"Errors per second on each node", "tracing/receiver.errorsPerSecond", plain},
		{"Distinct errors per hour on each node", "tracing/receiver.maxDistinctErrors", plain},
		{"Memory of the receiver; 12% of the broker's if that is less", "tracing/wiring.maxOTLPMemory", inBytes},
		{"Wait of a log record for its handler's span", "tracing/receiver.orphanLife", plain},
		{"Different messages from one stack that get their own error ID, per hour on each node", "tracing/receiver.maxTextsOfStack", plain},
		{"Messages of a batch that one span links to", "tracing/receiver.maxLinks", plain},
		{"Messages that one log record names", "tracing/receiver.maxNamed", plain},
		{"Errors of one attempt", "tracing/trail/attempts.MaxErrors", plain},
		{"An error's message or statement", "tracing/receiver.maxTextBytes", inBytes},
		{"Stack frames of each exception that is kept of an error", "tracing/receiver.maxFrames", plain},
		{"Reports and errors shown for one message", "tracing/clickhouse.maxAttemptRows", plain},
		{"Messages with errors that a search or a replay examines", "tracing/clickhouse.maxErrorMessages", plain},
		{"Retried or acknowledged messages whose errors are counted for a group or a replay", "ui/server/messages.maxCountedMessages", plain},
		{"Recent errors that are checked for a rise among acknowledged messages", "diagnostics/reported.maxRecentErrors", plain},
		{"Earlier reports with which such an error is compared", "diagnostics/reported.maxHistory", plain},
		{"Problems about such errors for one group", "diagnostics/reported.maxOfGroup", plain},
		{"Errors by which dead letters are grouped", "ui/server/messages.maxErrorClusters", plain},
	}},
	{"Bodies", []limit{
		{"Searched text", "ui/server/call.MaxTextBytes", inBytes},
		{"Condition", "ui/bodies/search.MaxConditionBytes", inBytes},
		{"CEL evaluation cost of a condition for each message", "ui/bodies/search.maxCost", plain},
		{"Duration of a search", "ui/server/messages.maxSearchTimeout", plain},
		{"Lite topics searched in each broker group", "broker/observe/inspect.MaxRangeLites", plain},
		{"Decompressed body, for searches and masking", "ui/bodies.MaxBytes", inBytes},
		{"Protobuf body", "ui/bodies.maxProtobufBytes", inBytes},
		{"Nesting depth of a Protobuf body", "ui/bodies.maxProtobufDepth", plain},
		{"Descriptor set", "ui/bodies.MaxDescriptorBytes", inBytes},
		{"Descriptor set, compressed and without comments", "ui/bodies.maxPackedBytes", inBytes},
		{"Tags with a separate message type", "ui/bodies.maxTagTypes", plain},
	}},
	{"Business IDs", []limit{
		{"Scanned part of a body, after decompression", "broker/state/message/businessid.MaxBodyBytes", inBytes},
		{"IDs of one message", "broker/state/message/businessid.MaxIDs", plain},
		{"Of those, values in lists whose names do not suggest orders", "broker/state/message/businessid.MaxListedIDs", plain},
		{"Length of an ID", "broker/state/message/businessid.MaxValueBytes", inBytes},
		{"Nesting depth of a body", "broker/state/message/businessid.maxDepth", plain},
		{"Fields that a topic names", "broker/state/message/businessid.MaxRuleFields", plain},
		{"Changes of a topic's fields or schema by which the trail may lag; older messages are not indexed", "broker/state/message/businessid.MaxChanges", plain},
		{"Field names and types of a Protobuf schema that the index uses; the most deeply nested are left out", "broker/state/message/businessid.MaxLayoutBytes", inBytes},
		{"Messages with one ID in a filter of dead letters, scheduled messages or a comparison", "ui/server/call.maxResolved", plain},
		{"Time for which a page of a list reads IDs from the log", "ui/server/call.PageLabelTime", plain},
		{"Time for which an export does", "ui/server/call.ExportLabelTime", plain},
	}},
	{"API of each node", []limit{
		{"Concurrent requests", "ui/server/call.MaxRequests", plain},
		{"Concurrent requests that query the trail", "ui/server/call.MaxQueries", plain},
		{"Concurrent queries of the trail, unless the node's own engine is [larger](configuration.md#memory); others wait",
			"tracing/clickhouse.defaultQueries", plain},
		{"Additional queries reserved for lookups of a message or a key", "tracing/clickhouse.lookupQueries", plain},
		{"Concurrent searches inside bodies", "ui/server/call.MaxBodySearches", plain},
		{"Requests that wait for the outcome of a key", "ui/server/call.MaxWaits", plain},
		{"Time for which such a request waits", "ui/server/messages.MaxWait", plain},
		{"Live streams", "ui/server/call.MaxSubscribers", plain},
		{"Duration of an ordinary request", "ui/api.RequestTimeout", plain},
		{"Duration of other exports", "ui/server/call.StreamTimeout", plain},
		{"Duration of those that list business IDs", "ui/server/call.LabeledExportTimeout", plain},
		{"Memory of a query of the trail, for each GiB of a larger embedded engine", "tracing/clickhouse.defaultQueryMemory", inBytes},
		{"Newest rows of the trail that one node sends another for a query; with more, it writes them first",
			"tracing/replicas.maxHeldResponse", inBytes},
		{"Ordinary request", "ui/server.maxRequestBytes", inBytes},
		{"All larger requests together", "ui/server.maxLargeBodies", inBytes},
		{"Topics and groups in a batch", "broker/service/manage.MaxBatchEntries", plain},
		{"Size of a batch", "ui/server/call.MaxBatchBytes", inBytes},
		{"Time after which a batch starts no further change", "broker/service/manage.BatchTimeout", plain},
		{"Imported file", "ui/server/call.MaxImportBytes", inBytes},
		{"Decompressed workbook", "ui/xlsx.maxReadBytes", inBytes},
		{"Text in its cells", "ui/xlsx.maxReadText", inBytes},
		{"Its sheets", "ui/xlsx.maxSheets", plain},
		{"Its columns", "ui/xlsx.MaxReadColumns", plain},
	}},
}
