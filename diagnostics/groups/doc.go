// Package groups measures a consumer group over a time range, and checks how it is set up.
//
// A [Snapshot] holds the input: the brokers' state, the trail, the consumers' own reports and the group's findings.
// The package derives each consumer's rates and times, the owners of each queue and the backlog over time from it.
// These are evidence only. A healthy past hides a recent change in any statistic over a range, so causes and advice
// come from package findings, and a [Sentence] that states one quotes a finding.
//
// The package does report what signals cannot show: unreadable queues, missing topics, starved priorities, idle
// consumers, blocked ordered queues, blocked threads, wrong clocks and inconsistent settings. [Check] lists all of it.
//
// All functions are pure, and the caller supplies the time. Text is rendered from groups.yaml in package catalog.
package groups
