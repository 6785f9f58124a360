// Package service implements the operations of one broker group, in RocketMQ's terms but
// independent of any wire protocol. The frontends (remoting, gRPC and the console) translate
// requests into calls to it.
//
// Service itself handles sends, pulls and long polling. Its other components share one core.Store:
//   - Admin manages topics, consumer groups and request modes.
//   - Offsets manages consumer offsets, resets and starting positions.
//   - Transactions ends transactions and sends checks to producers.
//   - Schedule handles scheduled messages and their recall.
//   - DeadLetters lists and resends dead letters.
//   - Pop and Lite implement pop consumption and lite topic subscriptions.
//   - Members changes the replicas and the leader of the broker group.
//   - Inspect provides the data for the console and the metrics.
//
// The messages that one connection reads at once form a Batch, which is written to the log and
// responded to as a unit. Each send gets exactly one response, and succeeds only after its raft
// entry is committed, which by default means fsynced on a majority of the replicas. Pulls never see
// uncommitted messages. A failure is reported as an Error, with a RocketMQ response code, a text
// for the client and a cause for the broker's log.
//
// In a replicated broker group, operations must run on the leader. Other replicas reject them with
// an Error whose NotLeader method returns true. The exceptions are pulls with PullRequest.Follower set
// and read-only views such as Inspect.
//
// Sends and pulls report their results through callbacks, which may run on the shard's goroutine or
// on a worker and must not block. Background goroutines serve long polls, revive expired leases,
// check transactions, create new topics in the other broker groups and react to changes of leader.
//
// Where to look:
//
//   - A topic that a send creates: spread.go creates it in the other broker groups, and recreated.go rewinds the readers of a deleted one.
//     Both keep their state in notes.go.
//   - The backlogs of all groups (ADR 41): backlog.go counts one group, and group_snapshot.go keeps all of them current from shard.Changes.
//   - Retries, dead letters, transactions and delays: sendback.go, deadletters.go, transactions.go and schedule.go.
package service
