package wiring

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/tracing/replicas"
)

const heldRowsCall peer.Call[replicas.HeldRequest, []byte] = wire.NodeHeldRows

// askHeld implements replicas.Cluster.AskHeld.
func (t *Trail) askHeld(id uint64, q replicas.HeldRequest, timeout time.Duration) ([]byte, error) {
	meta := t.Groups.Meta()
	body, err := heldRowsCall.Pooled(&meta.Pool, t.Groups.Node(id).Brokers[meta.Name], timeout, q)
	if peer.Rejected(err) {
		return nil, fmt.Errorf("%w: %w", replicas.ErrDeclined, err)
	}
	return body, err
}

// ServeHeld implements remoting.Options.HeldRows.
func (t *Trail) ServeHeld(request []byte) ([]byte, *service.Error) {
	var q replicas.HeldRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, service.Reject(service.CodeSystemError, "invalid request for the trail's rows: %v", err)
	}
	if t.shared.Load() == nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "this node does not ship the trail of a cluster")
	}
	body, err := t.shared.Load().ServeHeld(context.Background(), q)
	if err != nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "%v", err)
	}
	return body, nil
}

// ServeStream connects another node to this node's trail engine.
func (t *Trail) ServeStream(_ uint64, c net.Conn) {
	defer c.Close()
	if set := t.shared.Load(); set != nil {
		if err := set.ServeStream(context.Background(), c); err != nil {
			t.Groups.Log.Debug("trail stream ended", "err", err)
		}
	}
}
