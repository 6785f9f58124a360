package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nothingToClean handles CLEAN_EXPIRED_CONSUMEQUEUE, CLEAN_UNUSED_TOPIC and
// DELETE_EXPIRED_COMMITLOG, which all succeed without doing anything. Retention deletes messages
// together with their index entries, and deleting a topic leaves nothing behind.
func nothingToClean(_ *conn, call *rpc.Call, _ *wire.Frame) { call.OK(nil) }
