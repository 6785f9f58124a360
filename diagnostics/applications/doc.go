// Package applications infers applications and their instances from what clients send: client IDs, addresses, consumer
// groups and producer groups (docs/adr/0042-infer-applications-from-clients.md).
//
// An [Instance] is one process. Instances that consume mostly the same groups form an [Application]. When the evidence is
// ambiguous, they stay apart, because a wrong merge hides an outage and a split only lists one name too many. An operator
// corrects the result with a [Declaration].
//
// An [Inference] remembers each application as a [Record], so that it keeps its name while its instances are replaced or
// absent. The meta group's leader stores the records in the registry, from which all nodes take the same names.
//
// Only [Tracker] does I/O, and one goroutine runs it. A [Directory] is immutable and may be shared.
//
// diagnostics/traffic draws the map of applications, diagnostics/findings notices that one is down, and diagnostics/changes folds its
// deployments. Each does so in its applications.go. See ADR 42.
package applications
