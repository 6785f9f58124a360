package remoting

import "github.com/contrailmq/contrail/broker/protocol/wire"

// sendBatch handles SEND_BATCH_MESSAGE. The header is that of sendMessageV2, and the body holds
// several messages of one topic, which are stored consecutively in one queue. If any message is
// rejected, none is stored.
//
// As in sendMessage, the response is written only after the raft entry is committed. It has the
// comma-separated offset message IDs in msgId and the first message's offset in queueOffset.
func (c *conn) sendBatch(f *wire.Frame) {
	err := c.parseV2(f)
	c.header.Batch = true
	c.send(f, err)
}
