// Package site keeps a standby cluster in step with its primary, and exchanges their roles (ADR 32).
//
// Each node polls every other node of both sites for a [Report]. On the standby it also copies each broker group's log. A node
// learns of a [Promotion] from any report, saves it, and restarts its components in the role that follows from it, so its role and
// epoch never change while it runs.
//
// The decisions are functions of state and time, which the unit tests and package simulation run too:
//
//   - A [Role] accepts reports, adopts promotions and takes an operator's steps. Each of its [Follower]s chooses a mirror's source.
//   - A [Survey] holds the reports of all nodes, and the conditions of a switch, a promotion and a cancellation.
//   - A [Loss] chooses the best of the old site's tails, and a [Remnant] finds the lost messages in it.
//
// The procedures around them do their I/O through interfaces:
//
//   - A [Store] saves the state, sets a remainder aside, and copies or discards a log. It uses a [Disk] and a [Source].
//   - An [Operator] runs in a command, and uses a [Network]. It keeps no state of its own, so an interrupted procedure is resumed
//     by repeating it.
//
// The [Agent] is the edge of a node. It owns the goroutines, the locks, the clock and the connections. A [Resender] talks to the
// primary directly.
//
// mirror.go and epoch.go in broker/replica/shard copy the log (ADR 32). tracing/wiring/sharing.go turns periods with two sites into gaps.
package site
