// Package findings is Contrail's one assessment of groups, topics and nodes. The list of findings, the alerts about
// consumer groups, the group check and the review are views of it.
//
// An [Analyzer] receives the ledger of every node once per bucket, and keeps to these rules:
//
//   - A title is an observation from the ledger. It reports deliveries and acknowledgements, never what a handler
//     does. Its figures are also in Finding.Claims, where tests compare them with the applications' own records.
//   - A cause is confirmed only by the broker's own state or by a consumer's report. Otherwise it is suspected. Advice
//     that can do harm needs a confirmed cause.
//   - Severity is harm. Only a missed deadline, a collapse of successes and lost messages are more than a warning.
//     Such an episode ends only on evidence of recovery, and is not learned unless it recurs on a schedule.
//   - "Unusual" means beyond the subject's own history; see gauge. All thresholds are in thresholds.go.
//   - A finding neither starts nor ends on missing data. It is marked stale instead.
//
// The package reads no clock and does no I/O. An Analyzer belongs to one goroutine, and a [Report] is immutable.
//
// use.go decides whether a group is unused, from the clients of its offsets and from broker/state/registry/use.go.
package findings
