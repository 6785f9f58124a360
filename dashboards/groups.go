package dashboards

const groupSelector = `cluster=~"$cluster",consumer_group=~"$group"`

var groupBoard = Board{
	File: "groups.json", UID: "contrail-groups", Title: "Contrail / Consumer groups",
	About: "Whether consumer groups are keeping up, and what is slowing them down.",
	Vars:  []Var{namespaces, releases, clusters, groups},
	Rows: []Row{
		{"Progress", []Panel{
			{Title: "Backlog",
				About: "Unacknowledged messages. Normally near 0, with short peaks.",
				Unit:  "short", Page: "/groups/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{`+groupSelector+`})`,
					"{{consumer_group}}")},
			{Title: "Age of the oldest unacknowledged message",
				About: "Normally a few seconds. The group-late alert fires above " + late.minutes() + ".", Unit: "s",
				Bad:  float64(late),
				Page: "/groups/{consumer_group}",
				Queries: one(`max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{`+groupSelector+
					`}) / 1000`, "{{consumer_group}}")},
			{Title: "Delivery rate",
				About: "Normally matches the incoming rate. A rate of 0 with a backlog means that consumers are stuck or offline.",
				Unit:  "cps", Page: "/groups/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total{`+groupSelector+
					`}[$__rate_interval]))`, "{{consumer_group}}")},
			{Title: "Connected consumers",
				About: "Normally the number that you started. Unless they pop, consumers beyond the number of queues are idle.",
				Unit:  "none", Page: "/groups/{consumer_group}",
				Queries: one(`max by (cluster, consumer_group) (contrail_group_members{`+groupSelector+`})`,
					"{{consumer_group}}")},
		}},
		{"Bottlenecks", []Panel{
			{Title: "In-flight messages",
				About: "Delivered but not yet acknowledged; normally just the work in progress. A high count with a low delivery rate means that consumers are slow or stuck.",
				Unit:  "short", Page: "/groups/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group) (rocketmq_consumer_inflight_messages{`+groupSelector+`})`,
					"{{consumer_group}}")},
			{Title: "Blocked time of ordered queues",
				About: "Normally a few seconds at most. Empty for groups that do not consume in order.",
				Unit:  "s", Bad: 60, Page: "/groups/{consumer_group}",
				Queries: one(`max by (cluster, consumer_group, topic) (contrail_group_blocked_seconds{`+groupSelector+`})`,
					"{{consumer_group}}, {{topic}}")},
			{Title: "Retry ratio",
				About: "Share of deliveries that are retries, normally 0. The many-retries alert fires above 5%.", Unit: "percentunit", Bad: 0.05,
				Page: "/groups/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total{`+groupSelector+`,is_retry="true"}[10m]))
  / (sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total{`+groupSelector+`}[10m])) > 0)`, "{{consumer_group}}")},
			{Title: "Dead-lettered messages",
				About: "Normally 0. Dead letters are not delivered again unless you resend them.",
				Unit:  "short", Page: "/dlq/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group) (increase(contrail_group_dead_letters_total{`+groupSelector+
					`}[10m]))`, "{{consumer_group}}, last 10 minutes")},
		}},
		{"Retention", []Panel{
			{Title: "Time until unread messages are deleted",
				About: "Normally close to the retention period, or empty. An alert fires below 4 hours.",
				Unit:  "s", Page: "/groups/{consumer_group}",
				Queries: one(`min by (cluster, consumer_group) (contrail_group_deletion_seconds{`+groupSelector+`})`,
					"{{consumer_group}}")},
			{Title: "Messages deleted unread", About: "Normally 0.",
				Unit: "short", Page: "/groups/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group) (increase(contrail_group_deleted_unread_total{`+groupSelector+
					`}[10m]))`, "{{consumer_group}}, last 10 minutes")},
		}},
	},
}
