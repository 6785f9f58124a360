package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/tracing/trail"
)

// startReplays works on the cluster's replays whenever this node leads the meta group.
func (n *node) startReplays(ctx context.Context) {
	if n.trail == nil {
		return
	}
	r := &replay.Runner{
		Sources:  replay.Sources{Trail: n.trail.Read(trail.Everything), Broker: n.view, Deliver: n.deliverReplay},
		Registry: &n.objects, Leads: func() bool { return n.groups.Meta().Svc.Leads() }, Log: n.log,
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() { defer close(done); r.Run(ctx) }()
	n.stops.Add(func(ctx context.Context) error {
		cancel()
		select {
		case <-done:
		case <-ctx.Done(): // a request to another node is still waiting for its response
		}
		return nil
	})
}

// deliverReplay is the replay.DeliverFunc of a node.
func (n *node) deliverReplay(brokerGroup string, b *inspect.ReplayBatch) (outcomes []string, err error) {
	tools := admin.Client{Addr: n.groups.OwnAddr()}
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
