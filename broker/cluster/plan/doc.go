// Package plan decides how a cluster changes (ADR 45). Next takes what one node knows and a goal, and returns the next step toward
// that goal, or the obstacles. The package does no I/O, reads no clock and has no goroutines. Package change takes the steps.
//
// A plan has no memory. The operator's request is in the topology or in a group's log, and how far a change has come follows from
// the groups' statuses. Any node can therefore die after any step, and the goal can be replaced at any time. These rules hold:
//
//   - A replica is removed only together with or after the promotion of its replacement, and only if most of the new voters respond.
//   - A learner that no goal needs is removed.
//   - Leadership goes only to a voter that has caught up, and never to a node that is stopping or cannot store.
//   - A broker group is removed only after a check during which it rejected writes, and it accepts writes again only after the topology
//     has ruled that removal out. Timeouts decide when that happens, but never whether it is safe.
//
// replicas.go moves replicas, leadership.go places leaders, removal.go removes a broker group, discards.go keeps the list of discarded
// data, and progress.go describes a change.
//
// A feature states its obstacles to the removal of a broker group by implementing inspect.Feature, as diagnostics/replay does.
// broker/service/removal.go lists those of a broker group, cmd/contrail/internal/node/cluster.go the others, and
// diagnostics/catalog/cluster.yaml has the texts.
package plan
