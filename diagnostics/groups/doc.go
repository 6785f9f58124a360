// Package groups measures a consumer group over a time range, and checks how it is set up.
//
// A [Snapshot] holds the input: the brokers' state, the trail, the consumers' own reports and the group's findings.
// The package derives each consumer's rates and times, the owners of each queue and the backlog over time from it.
// These are evidence only. A healthy past hides a recent change in any statistic over a range, so causes and advice
// come from package findings, and a [Sentence] that states one quotes a finding.
//
// The package itself reports only mistakes that no finding covers: unreadable queues, missing topics, starved priorities,
// idle consumers, threads that wait for a lock, wrong clocks and mixed consume types. [Check] lists them with the findings.
//
// All functions are pure, and the caller supplies the time. Text is rendered from groups.yaml in package catalog.
package groups
