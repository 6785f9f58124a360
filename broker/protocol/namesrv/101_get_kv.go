package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// getKV handles GET_KV_CONFIG, which returns a value by namespace and key, or QUERY_NOT_FOUND.
func (s *Server) getKV(c *rpc.Call, f *wire.Frame) {
	v, ok := s.table.KV(f.String("namespace"), f.String("key"))
	if !ok {
		c.Fail(codeNotFound, "No config item, Namespace: %s Key: %s", f.String("namespace"), f.String("key"))
		return
	}
	c.OK(nil, rpc.Field{Name: "value", Value: v})
}
