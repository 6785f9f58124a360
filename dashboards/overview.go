package dashboards

import "github.com/contrailmq/contrail/alerts/rules"

const nodeSelector = `cluster=~"$cluster",node_id=~"$node"`

// firingAlerts includes the alerts without a cluster label, which are about Prometheus's targets.
const firingAlerts = `ALERTS{alertname=~"Contrail.*",alertstate="firing",severity!="warning",cluster=~"$cluster|"}`

var overview = Board{
	File: "overview.json", UID: "contrail-overview", Title: "Contrail / Overview",
	About: "Cluster health at a glance. Red numbers need attention.",
	Vars:  []Var{namespaces, releases, clusters},
	Rows: []Row{
		{"Health", []Panel{
			{Title: "Firing alerts", About: "Normally 0. Warnings are not counted.", Unit: "none", Number: true,
				Bad:     1,
				Queries: one(`count(`+firingAlerts+`) or vector(0)`, "")},
			{Title: "Nodes down", About: "Normally 0. A three-node cluster tolerates the loss of one.",
				Unit: "none", Number: true, Bad: 1,
				Queries: one(`count(`+rules.NodesUp+` == 0) or vector(0)`, "")},
			{Title: "Broker groups without a leader", About: "Normally 0. A broker group without a leader cannot store messages.",
				Unit: "none", Number: true, Bad: 1,
				Queries: one(`count(max by (cluster, broker_group) (contrail_broker_group_has_leader{cluster=~"$cluster"}) == 0) or vector(0)`, "")},
			{Title: "Offline groups with a backlog",
				About: "Normally 0, except for consumer groups that run only periodically.", Unit: "none", Number: true, Bad: 1,
				Queries: one(`count(sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{cluster=~"$cluster",is_system="false"}) > 0
  and on (cluster, consumer_group) max by (cluster, consumer_group) (contrail_group_members{cluster=~"$cluster"}) == 0) or vector(0)`, "")},
			{Title: "Groups more than " + late.minutes() + " behind", About: "Normally 0, except for consumer groups that are slow by design.",
				Unit: "none", Number: true, Bad: 1,
				Queries: one(`count(max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{cluster=~"$cluster",is_system="false"}) > `+late.millis()+`) or vector(0)`, "")},
			{Title: "Dead letters in the last hour",
				About: "Normally 0. These messages are in their consumer groups' dead-letter queues.",
				Unit:  "short", Number: true, Bad: 1,
				Queries: one(`sum(increase(contrail_group_dead_letters_total{cluster=~"$cluster"}[1h])) or vector(0)`,
					"")},
		}},
		{"Messages", []Panel{
			{Title: "Incoming messages, by topic",
				About: "The ten busiest topics. Normally similar to the same hour last week.",
				Unit:  "cps", Page: "/topics/{topic}",
				Queries: one(`topk(10, max by (cluster, topic) (rate(rocketmq_messages_in_total{cluster=~"$cluster",is_system="false",topic!="_other"}[$__rate_interval])))`, "{{topic}}")},
			{Title: "Deliveries, by consumer group",
				About: "The ten busiest groups. Each normally matches the incoming rate of its topics.",
				Unit:  "cps", Page: "/groups/{consumer_group}",
				Queries: one(`topk(10, sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total{cluster=~"$cluster",is_system="false",consumer_group!="_other"}[$__rate_interval])))`, "{{consumer_group}}")},
			{Title: "Backlog, by consumer group",
				About: "The ten largest backlogs. Normally near 0, with short peaks.",
				Unit:  "short", Page: "/groups/{consumer_group}",
				Queries: one(`topk(10, sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{cluster=~"$cluster",is_system="false",consumer_group!="_other"}))`, "{{consumer_group}}")},
			{Title: "Age of the oldest unacknowledged message",
				About: "The ten groups that are furthest behind. Normally a few seconds. The group-late alert fires above " + late.minutes() + ".",
				Unit:  "s", Bad: float64(late), Page: "/groups/{consumer_group}",
				Queries: one(`topk(10, max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{cluster=~"$cluster",is_system="false",consumer_group!="_other"}) / 1000)`, "{{consumer_group}}")},
		}},
		{"Sends", []Panel{
			{Title: "Send error ratio",
				About: "Normally 0. The objective is below 0.1% over 30 days. Errors caused by producers are not counted.", Unit: "percentunit", Bad: 0.005,
				Queries: []Query{{rules.ErrorRatio("5m") + `{cluster=~"$cluster"}`, "{{cluster}}, 5 minutes"},
					{rules.ErrorRatio("1h") + `{cluster=~"$cluster"}`, "{{cluster}}, 1 hour"}}},
			{Title: "Sends slower than 100 ms",
				About: "Normally below 1%. Slow disks show up here first.",
				Unit:  "percentunit", Bad: 0.05,
				Queries: one(rules.SlowRatio+`{cluster=~"$cluster"}`, "{{cluster}}")},
		}},
		{"Scheduled messages and transactions", []Panel{
			{Title: "Pending scheduled messages",
				About: "Messages waiting for their delivery time. Any number is normal.", Unit: "short", Page: "/scheduled",
				Queries: one(`max by (cluster) (contrail_scheduled_messages{cluster=~"$cluster"})`, "{{cluster}}")},
			{Title: "Open transactions",
				About: "Normally a few, each open for less than a second. The broker checks undecided ones with their producers.",
				Unit:  "short", Page: "/transactions",
				Queries: one(`max by (cluster) (contrail_transactions_open{cluster=~"$cluster"})`, "{{cluster}}")},
		}},
	},
}
