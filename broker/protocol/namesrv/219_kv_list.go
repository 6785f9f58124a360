package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// kvList handles GET_KVLIST_BY_NAMESPACE, which returns all keys and values of a namespace, or
// QUERY_NOT_FOUND if it is empty.
func (s *Server) kvList(c *rpc.Call, f *wire.Frame) {
	table := s.table.Namespace(f.String("namespace"))
	if len(table) == 0 {
		c.Fail(codeNotFound, "No config item, Namespace: %s", f.String("namespace"))
		return
	}
	c.JSON(map[string]any{"table": table})
}
