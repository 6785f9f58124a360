package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// producerConnections handles GET_PRODUCER_CONNECTION_LIST, which lists the connections of a
// producer group. It fails if there are none.
func producerConnections(c *conn, call *rpc.Call, f *wire.Frame) {
	name := f.String("producerGroup")
	conns := []connection{}
	for _, p := range c.s.clients.Producers(name) {
		conns = append(conns, connection{p.Addr, p.ClientID, p.Language, wire.VersionOrdinal(p.Version)})
	}
	if len(conns) == 0 {
		c.reject(call, service.Reject(service.CodeSystemError, "the producer group[%s] not exist", name))
		return
	}
	call.JSON(map[string]any{"connectionSet": conns})
}
