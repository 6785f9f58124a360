package remoting

import "github.com/contrailmq/contrail/broker/protocol/wire"

// pullMessage handles PULL_MESSAGE. The header is a PullMessageRequestHeader (see parsePull). The
// bits of its sysFlag are 1 to commit an offset, 2 to allow long polling, and 4 if the request
// carries its own subscription.
//
// On success, the body holds the messages in their stored format. The code is PULL_NOT_FOUND if
// there are no new messages, PULL_RETRY_IMMEDIATELY if none matched the filter, and
// PULL_OFFSET_MOVED if the offset is out of range. All four responses have RocketMQ's remark, the system flags, and the fields
// suggestWhichBrokerId, nextBeginOffset, minOffset and maxOffset. An unknown topic or group and a
// bad subscription are errors. A consumer whose offset has expired continues at the start of the queue.
func (c *conn) pullMessage(f *wire.Frame) { c.pull(f) }
