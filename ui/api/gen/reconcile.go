package main

import "github.com/contrailmq/contrail/ui/api"

// reconcileParams returns the parameters that select a reconciliation, followed by extra.
func reconcileParams(extra ...param) params {
	return append(params{{"topic", "Topic name. Required."}, {"group", "Consumer group name. Required."}, from, to}, extra...)
}

var (
	byRow           = param{"row", "Filter by row: once, repeated, filtered, dead, skipped, expired, pending or unknown."}
	byReason        = param{"reason", "Filter by the code of a reason within the row."}
	reconcileFormat = param{"format", "csv, jsonl or xlsx. Required."}
)

var reconcileOperations = []operation{
	{
		path: "/reconciliation", id: "reconcile",
		summary:  "Account for every message that a topic stored in a period, for one consumer group",
		response: api.Reconciliation{}, params: reconcileParams(),
	},
	{
		path: "/reconciliation/messages", id: "reconciledMessages",
		summary:  "List the messages of a reconciliation with their IDs, keys and rows",
		response: api.ReconciledMessages{},
		params: reconcileParams(byRow, byReason, limit,
			param{"after", "Value of next in the previous response, to get the next page."}),
	},
	{
		path: "/reconciliation/export", id: "exportReconciliation",
		summary:  "Download the messages of a reconciliation, or of one of its rows",
		response: "", mediaType: download, params: reconcileParams(byRow, byReason, reconcileFormat),
	},
	{
		path: "/reconciliation/keys", id: "reconcileKeys",
		summary: "Report the fate of each key in a list",
		request: api.KeyList{}, response: api.KeyFates{}, params: reconcileParams(),
	},
	{
		path: "/reconciliation/keys/export", id: "exportKeyFates",
		summary: "Download the fate of each key in a list",
		request: api.KeyList{}, response: "", mediaType: download, params: reconcileParams(reconcileFormat),
	},
	{
		path: "/reconciliation/daily", id: "dailyStatements",
		summary:  "List the daily statements",
		response: api.StatementSchedules{}, params: params{byTopic, byGroup},
	},
	{
		path: "/reconciliation/daily", id: "changeDailyStatements",
		summary: "Start, change or end the daily statements of a topic and a consumer group",
		request: api.ChangeStatements{}, response: api.ChangedStatements{},
	},
	{
		path: "/reconciliation/daily/export", id: "exportDailyStatements",
		summary:  "Download the daily statements of a topic and a consumer group",
		response: "", mediaType: download,
		params: append(reconcileParams()[:2], reconcileFormat),
	},
}
