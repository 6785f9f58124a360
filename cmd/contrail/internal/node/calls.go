package node

import (
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/broker/operations/migrate"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/tracing/replicas"
)

// The requests that this node sends to others.
const (
	alertsCall        peer.Call[*alertSyncRequest, []byte]     = wire.NodeAlerts
	changeCall        peer.Call[inspect.ClusterChange, []byte] = wire.BrokerClusterChange
	heldRowsCall      peer.Call[replicas.HeldRequest, []byte]  = wire.NodeHeldRows
	missingTopicsCall peer.Call[[]rpc.Field, missing.Report]   = wire.NodeReach
	reachCall         peer.Call[peer.None, reach.Report]       = wire.NodeReach
	rejectionsCall    peer.Call[peer.None, migrate.Rejections] = wire.NodeRejections
	signalsCall       peer.Call[[]byte, []byte]                = wire.NodeSignals
)
