// Package engine evaluates the alert rules inside the cluster, so that alerting works without Prometheus.
//
// One node, the alert coordinator, periodically takes a [Snapshot] of the cluster and evaluates the
// rules of alerts/rules against it. Each match is a [Finding], whose labels identify its subject: a
// consumer group, a broker group or a node. The [Book] holds the alert state and turns findings
// into alerts ([Alert]). An alert is pending until its condition has lasted for the rule's hold
// time, then firing, and resolved once the condition has been absent for a while. The coordinator
// notifies the receivers. Every other node keeps a copy of the alert state, so that it can display
// it and take over.
//
// Users add their own rules, overrides, receivers and silences through a policy.Policy, which the
// Runner applies at each evaluation. Only rules on the trail need queries, and those run in the
// background.
//
// Missing data never changes an alert: it neither fires nor resolves. When an alert fires, its
// evidence is captured ([Frozen]), so that its page still shows the cause hours later.
//
// Notifications are delivered at least once. Each state change is retried until the receiver
// accepts it. The alert state, including what each receiver has accepted, is written to disk before
// anything is sent, so a restart neither loses an alert nor repeats it. A notification that was
// accepted just before a crash may be repeated, with the same ID and state.
//
// The numbers of active alerts, alerts per rule, resolved alerts and history entries are bounded.
// Findings beyond these limits are counted.
//
// The [Runner]'s goroutine owns the Book, and each receiver has a worker goroutine. Other
// goroutines read the immutable [View] that the Runner publishes.
//
// Where to look:
//
//   - One notification for one cause: causes.go folds the alerts for each receiver, and alerts/notify/cause.go words them.
//   - The end of a problem: ended.go decides whether that of a firing alert has ended.
package engine
