package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

type producerInfo struct {
	ClientID   string `json:"clientId"`
	RemoteIP   string `json:"remoteIP"`
	Language   string `json:"language"`
	Version    int32  `json:"version"`
	LastUpdate int64  `json:"lastUpdateTimestamp"`
}

// allProducers handles GET_ALL_PRODUCER_INFO. The response body is a ProducerTableInfo with the
// producers that are connected to this replica, by group.
func allProducers(c *conn, call *rpc.Call, _ *wire.Frame) {
	groups := map[string][]producerInfo{}
	for _, p := range c.s.clients.Clients() {
		info := producerInfo{p.ClientID, p.Addr, p.Language, wire.VersionOrdinal(p.Version), p.LastHeartbeat}
		for _, name := range p.ProducerOf {
			groups[name] = append(groups[name], info)
		}
	}
	call.JSON(map[string]any{"data": groups})
}
