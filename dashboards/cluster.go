package dashboards

var clusterBoard = Board{
	File: "cluster.json", UID: "contrail-cluster", Title: "Contrail / Cluster and storage",
	About: "Leadership, replication, disks, connections and processes.",
	Vars:  []Var{namespaces, releases, clusters, nodes},
	Rows: []Row{
		{"Broker groups", []Panel{
			{Title: "Broker groups led, by node",
				About: "Normally each node leads an equal share. A step in the graph is a leader change.", Unit: "none",
				Queries: one(`sum by (cluster, node_id) (contrail_broker_group_leads{`+nodeSelector+`})`, "{{node_id}}")},
			{Title: "Replica lag",
				About: "Log entries behind the leader, normally below 1000. Growing lag means that the node is down or too slow.",
				Unit:  "short", Bad: 1000,
				Queries: one(`max by (cluster, broker_group, member) (contrail_broker_group_member_lag_entries{cluster=~"$cluster"})`, "replica {{member}} of {{broker_group}}")},
		}},
		{"Disks", []Panel{
			{Title: "Fsync latency (p99 and median)",
				About: "Normally below 10 ms on an SSD. A send is acknowledged after a majority of replicas have synced it.",
				Unit:  "s",
				Queries: []Query{{`max by (cluster, node_id) (contrail_log_sync_p99_seconds{` + nodeSelector + `})`,
					"{{node_id}}"}, {`max by (cluster, node_id) (contrail_log_sync_median_seconds{` + nodeSelector + `})`,
					"{{node_id}}, median"}}},
			{Title: "Disk usage",
				About: "Normally levels off once retention starts deleting messages. An alert fires above 85%.",
				Unit:  "percentunit", Bad: float64(limitOf("disk-nearly-full")),
				Queries: one(`max by (cluster, node_id) (1 - contrail_disk_free_bytes{`+nodeSelector+
					`} / contrail_disk_size_bytes{`+nodeSelector+`})`, "{{node_id}}")},
			{Title: "Log size", About: "Normally levels off once retention starts deleting messages.", Unit: "bytes",
				Queries: one(`max by (cluster, node_id) (rocketmq_storage_size_bytes{`+nodeSelector+`})`, "{{node_id}}")},
			{Title: "Log write rate",
				About: "Covers each node's first broker group. Normally the same on all nodes.", Unit: "Bps",
				Queries: one(`max by (cluster, node_id) (rate(contrail_log_end_position_bytes{`+nodeSelector+
					`}[$__rate_interval]))`, "{{node_id}}")},
		}},
		{"Requests and connections", []Panel{
			{Title: "Request rate, by type",
				About: "The ten most frequent requests. Pulls wait for messages, so there are normally few on idle topics.",
				Unit:  "reqps",
				Queries: one(`topk(10, sum by (cluster, request_code) (rate(rocketmq_rpc_latency_milliseconds_count{`+
					nodeSelector+`}[$__rate_interval])))`, "{{request_code}}")},
			{Title: "Rejected sends, by response code", About: "Normally empty.", Unit: "reqps",
				Queries: one(`sum by (cluster, response_code) (rate(rocketmq_rpc_latency_milliseconds_count{`+nodeSelector+
					`,request_code=~"send_.*",response_code!="success"}[$__rate_interval]))`, "{{response_code}}")},
			{Title: "Limit usage",
				About: "Normally well below 80%. Requests beyond a limit are rejected.", Unit: "percentunit", Bad: float64(limitOf("limit-near")),
				Page: "/clients",
				Queries: one(`max by (cluster, node_id, limit) (contrail_limit_used{`+nodeSelector+`} / contrail_limit_max{`+
					nodeSelector+`})`, "{{limit}}, {{node_id}}")},
			{Title: "Connections closed by the node",
				About: "Normally 0, except for clients that disappear (timed_out).", Unit: "cps", Page: "/clients",
				Queries: one(`sum by (cluster, node_id, outcome) (rate(contrail_connections_total{`+nodeSelector+
					`,outcome!="accepted"}[$__rate_interval]))`, "{{outcome}}, {{node_id}}")},
		}},
		{"Processes", []Panel{
			{Title: "CPU usage (cores)", About: "Normally below the machine's number of cores.", Unit: "none",
				Queries: one(`rate(process_cpu_seconds_total{job="contrail"}[$__rate_interval])`, "{{instance}}")},
			{Title: "Memory usage",
				About: "Normally steady. Excludes the trail's database, which runs as a separate process.", Unit: "bytes",
				Queries: one(`process_resident_memory_bytes{job="contrail"}`, "{{instance}}")},
			{Title: "Uptime",
				About: "Normally rises steadily. A drop means that the node restarted.", Unit: "s",
				Queries: one(`time() - max by (cluster, node_id) (contrail_start_time_seconds{`+nodeSelector+`})`,
					"{{node_id}}")},
			{Title: "Open files and connections", About: "Normally steady and well below the operating system's limit.",
				Unit:    "short",
				Queries: one(`process_open_fds{job="contrail"}`, "{{instance}}")},
		}},
	},
}
