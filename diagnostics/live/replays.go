package live

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/tracing/replicas"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Replays returns the runner that works on the cluster's replays whenever this node leads the meta group.
func Replays(b *view.Broker, objects *meta.Registry, rows *replicas.Set) *replay.Runner {
	return &replay.Runner{Sources: replay.Sources{Trail: rows.Read(trail.Everything), Broker: b, Deliver: ReplayDeliverer(b.Groups)},
		Registry: objects, Leads: b.Groups.LeadsMeta, Log: b.Groups.Log}
}

// ReplayDeliverer returns the function that stores the copies of a replay, through this node.
func ReplayDeliverer(set *groups.Set) replay.DeliverFunc {
	return func(brokerGroup string, b *inspect.ReplayBatch) ([]string, error) {
		if set.Topology().Retired[brokerGroup].Removed {
			return slices.Repeat([]string{inspect.ReplayMissing}, len(b.Copies)), nil
		}
		return deliverReplay(set.OwnClient(), brokerGroup, b)
	}
}

func deliverReplay(tools admin.Client, brokerGroup string, b *inspect.ReplayBatch) (outcomes []string, err error) {
	groups, err := tools.Groups([]string{brokerGroup})
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(b)
	if err == nil {
		body, err = admin.RequestGroup(&groups[0], wire.Replay, body)
	}
	if r, ok := errors.AsType[*admin.BrokerError](err); ok &&
		(r.Code == service.CodeSubscriptionGroupMissing || r.Code == service.CodeInvalidParameter) {
		return nil, &replay.InvalidError{Text: brokerGroup + ": " + r.Text}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", brokerGroup, err)
	}
	err = json.Unmarshal(body, &outcomes)
	return outcomes, err
}
