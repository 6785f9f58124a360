// Package rules defines Contrail's alert rules. The Prometheus rule file, the built-in engine
// (alerts/engine) and the dashboards all take their IDs, severities, hold times and conditions from
// this table. Titles and advice, in English and Chinese, are in diagnostics/catalog/alerts.yaml.
//
// A [Rule] fires once for each subject, such as a consumer group or a node, for which its condition
// holds for the hold time. A condition is a list of comparisons of measures. It is written once: the
// PromQL is generated from it, and the engine interprets it. Only the way to read each [Measure]
// exists twice, as a query and as a function of a snapshot.
//
// Rule IDs appear in links, silences and other programs, so they never change and are never reused.
// Each rule has a section in docs/runbook.md whose anchor is its ID.
//
// Some conditions have no rule because no metric measures them reliably: a backlog above a
// per-group limit (groups have none), unassigned queues, frequent rebalances, late acks, processing
// time and end-to-end latency (the trail has both for each message), and transactions whose
// producers are gone (half-message-old catches those later). Use a host exporter for the machine's
// CPU, memory and load.
//
// release.go keeps Helm releases apart in queries, and alerts/prometheus/chart.go generates the chart's rules.
package rules
