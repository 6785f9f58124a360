// Package lite tracks lite topics (RocketMQ's RIP-83), which are small queues under a parent topic.
// A parent can have millions of them.
//
// A lite topic is a queue of its parent with an ID of at least message.LiteQueues. The leader
// assigns the ID when the first message arrives, and a name that is reused after it expired gets a
// new ID. The table also stores each consumer group's offset in each lite topic, and the index rows
// of messages whose segment has no sidecar yet. Older messages are found through the sidecars' key
// index (see queue.LiteKey).
//
// Apart from the rows, the table depends only on the log. Expire is driven by log time instead of
// the local clock, so an idle lite topic expires at the same raft entry on every replica. A message
// that was proposed before its lite topic expired recreates the topic at that message's offset.
// Offsets have no gaps. An idle lite topic costs one struct, its name, two map entries and one
// offset per consumer group; TestMemory measures this.
//
// A Table is safe for concurrent use, but only one goroutine may apply records. A Snapshot needs no
// lock, because the table copies shared pages before it modifies them.
//
// broker/service/lite serves the subscribers, and broker/replica/shard/lite.go creates and expires the topics.
package lite
