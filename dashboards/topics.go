package dashboards

const topicSelector = `cluster=~"$cluster",topic=~"$topic"`

var topicBoard = Board{
	File: "topics.json", UID: "contrail-topics", Title: "Contrail / Topics",
	About: "Incoming traffic and consumption, by topic.",
	Vars:  []Var{namespaces, releases, clusters, topics},
	Rows: []Row{
		{"Incoming", []Panel{
			{Title: "Message rate",
				About: "Normally similar to the same hour last week. The topic-quiet alert compares the two.",
				Unit:  "cps", Page: "/topics/{topic}",
				Queries: one(`max by (cluster, topic) (rate(rocketmq_messages_in_total{`+topicSelector+
					`,is_system="false"}[$__rate_interval]))`, "{{topic}}")},
			{Title: "Throughput",
				About: "Includes message properties. Normally steady. It determines how much disk space retention needs.",
				Unit:  "Bps", Page: "/topics/{topic}",
				Queries: one(`max by (cluster, topic) (rate(rocketmq_throughput_in_total{`+topicSelector+
					`,is_system="false"}[$__rate_interval]))`, "{{topic}}")},
			{Title: "Mean message size",
				About: "Normally constant. A jump indicates a change in the producers.", Unit: "bytes",
				Queries: one(`max by (cluster, topic) (rate(rocketmq_throughput_in_total{`+topicSelector+`}[$__rate_interval]))
  / (max by (cluster, topic) (rate(rocketmq_messages_in_total{`+topicSelector+`}[$__rate_interval])) > 0)`, "{{topic}}")},
			{Title: "Message rate compared with last week",
				About: "Normally about 100% of the rate at the same time last week.", Unit: "percentunit",
				Queries: one(`max by (cluster, topic) (rate(rocketmq_messages_in_total{`+topicSelector+`,is_system="false"}[30m]))
  / (max by (cluster, topic) (rate(rocketmq_messages_in_total{`+topicSelector+`,is_system="false"}[30m] offset 1w)) > 0)`, "{{topic}}")},
		}},
		{"Consumption", []Panel{
			{Title: "Deliveries, by consumer group",
				About: "Normally matches the incoming rate for each group that subscribes without a filter.",
				Unit:  "cps", Page: "/groups/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group, topic) (rate(rocketmq_messages_out_total{`+topicSelector+
					`}[$__rate_interval]))`, "{{consumer_group}}, {{topic}}")},
			{Title: "Backlog, by consumer group", About: "Normally near 0, with short peaks.",
				Unit: "short", Page: "/groups/{consumer_group}",
				Queries: one(`sum by (cluster, consumer_group, topic) (rocketmq_consumer_lag_messages{`+topicSelector+`})`,
					"{{consumer_group}}, {{topic}}")},
		}},
	},
}
