package node

import (
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// The requests that this node sends to others.
const (
	changeCall peer.Call[inspect.ClusterChange, []byte] = wire.BrokerClusterChange
)
