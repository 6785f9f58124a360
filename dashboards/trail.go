package dashboards

var trailBoard = Board{
	File: "trail.json", UID: "contrail-trail", Title: "Contrail / Trail",
	About: "Whether the trail is current and complete. Trail problems do not affect message delivery.",
	Vars:  []Var{namespaces, releases, clusters, nodes},
	Rows: []Row{
		{"Freshness and completeness", []Panel{
			{Title: "Trail lag",
				About: "Normally below 5 seconds. An alert fires above one minute.", Unit: "s", Bad: 60,
				Queries: one(`max by (cluster, node_id) (contrail_trail_lag_seconds{`+nodeSelector+`})`, "{{node_id}}")},
			{Title: "Lost rows",
				About: "Rows that will never reach the trail, normally 0. Queries that cover that time are marked as incomplete.", Unit: "short", Bad: 1,
				Queries: one(`sum by (cluster, node_id) (increase(contrail_trail_rows_not_recorded_total{`+nodeSelector+
					`}[10m]))`, "{{node_id}}, last 10 minutes")},
			{Title: "Shipping status", About: "Normally 1 for each node. 0 means that its trail is not being written.", Unit: "none",
				Queries: one(`min by (cluster, node_id) (contrail_trail_store_up{`+nodeSelector+
					`}) * (1 - max by (cluster, node_id) (contrail_trail_stopped{`+nodeSelector+`}))`, "{{node_id}}")},
			{Title: "Unshipped log entries", About: "Normally only the entries of the last few seconds.",
				Unit:    "short",
				Queries: one(`max by (cluster, node_id) (contrail_trail_lag_entries{`+nodeSelector+`})`, "{{node_id}}")},
		}},
		{"Cost", []Panel{
			{Title: "Rows written",
				About: "Normally a few rows per message, for storage, delivery and acknowledgment.", Unit: "cps",
				Queries: one(`sum by (cluster, node_id) (rate(contrail_trail_rows_shipped_total{`+nodeSelector+
					`}[$__rate_interval]))`, "{{node_id}}")},
			{Title: "Mean time to write a batch",
				About: "Normally below one second. If it grows, the trail's database is short of memory or CPU.",
				Unit:  "s",
				Queries: one(`sum by (cluster, node_id) (rate(contrail_operation_duration_seconds_sum{`+nodeSelector+`,operation="ship"}[$__rate_interval]))
  / (sum by (cluster, node_id) (rate(contrail_operation_duration_seconds_count{`+nodeSelector+`,operation="ship"}[$__rate_interval])) > 0)`, "{{node_id}}")},
		}},
	},
}
