package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// putKV handles PUT_KV_CONFIG, which stores a value by namespace and key. It fails if MaxKVEntries
// or MaxKVBytes would be exceeded.
func (s *Server) putKV(c *rpc.Call, f *wire.Frame) {
	if err := s.table.PutKV(f.String("namespace"), f.String("key"), f.String("value")); err != nil {
		c.Fail(codeError, "%v", err)
		return
	}
	c.OK(nil)
}
