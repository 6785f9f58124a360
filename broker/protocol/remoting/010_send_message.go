package remoting

import "github.com/contrailmq/contrail/broker/protocol/wire"

// sendMessage handles SEND_MESSAGE. The header is a SendMessageRequestHeader and the body is the
// message body.
//
// It parses the header and calls conn.send (send.go), which adds the message to the connection's batch. The
// response is written only after the batch's raft entry is committed and applied. With the default log.ack
// setting, the message is then durable: it has been fsynced on a majority of the replicas.
//
// A successful response has the fields msgId, queueId, queueOffset, transactionId, MSG_REGION and
// TRACE_ON. Errors include SYSTEM_BUSY, MESSAGE_ILLEGAL, SERVICE_NOT_AVAILABLE and TOPIC_NOT_EXIST.
func (c *conn) sendMessage(f *wire.Frame) {
	h := &c.header
	*h = emptyHeader
	var err error
	for i := range f.Fields {
		name, v := f.Fields[i].Name, f.Fields[i].Value
		switch string(name) {
		case "producerGroup":
			h.ProducerGroup = v
		case "topic":
			h.Topic = v
		case "defaultTopic":
			h.DefaultTopic = v
		case "defaultTopicQueueNums":
			int32Into(&h.DefaultTopicQueueNums, "defaultTopicQueueNums", v, &err)
		case "queueId":
			int32Into(&h.QueueID, "queueId", v, &err)
		case "sysFlag":
			int32Into(&h.SysFlag, "sysFlag", v, &err)
		case "bornTimestamp":
			int64Into(&h.BornTime, "bornTimestamp", v, &err)
		case "flag":
			int32Into(&h.Flag, "flag", v, &err)
		case "properties":
			h.Properties = v
		case "reconsumeTimes":
			int32Into(&h.ReconsumeTimes, "reconsumeTimes", v, &err)
		case "maxReconsumeTimes":
			int32Into(&h.MaxReconsumeTimes, "maxReconsumeTimes", v, &err)
		case "batch":
			h.Batch = string(v) == "true"
		}
	}
	c.send(f, err)
}
