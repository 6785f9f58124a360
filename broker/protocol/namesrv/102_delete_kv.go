package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// deleteKV handles DELETE_KV_CONFIG. Deleting a key that does not exist succeeds.
func (s *Server) deleteKV(c *rpc.Call, f *wire.Frame) {
	s.table.DeleteKV(f.String("namespace"), f.String("key"))
	c.OK(nil)
}
