package view

import (
	"context"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const (
	leaderQueryTimeout = time.Second     // timeout for a leader's response
	leaderRetryDelay   = 5 * time.Second // how long an unresponsive leader is skipped

	inspectGroupCall peer.Call[[]rpc.Field, inspect.Group] = wire.InspectGroup
)

// Fresh is a Broker whose InspectGroup queries the leaders, because only leaders serve pulls and a
// follower's record of consumer activity is stale. If a leader does not respond, it falls back to this node's replica.
type Fresh struct {
	*Broker
	failedAt sync.Map // time of the last failure, by address

	// See survey.go.
	clients    survey[[]inspect.Client]
	deliveries survey[map[string]int64] // by consumer group
}

// Fresh returns a new Fresh, which has no earlier results to share.
func (c *Broker) Fresh() *Fresh { return &Fresh{Broker: c} }

// InspectGroup implements server.Broker.
func (c *Fresh) InspectGroup(name string) (inspect.Group, bool) {
	var lists [][]inspect.Group
	for _, b := range c.Groups.All() {
		found, _ := groups.ReadGroup.From(context.Background(), c.Groups, b, groups.Args{Group: name})
		if follows := c.Groups.HasVoter(b) && !b.Svc.Leads(); follows && len(found) > 0 {
			if g, ok := c.queryLeader(c.addr(b.Name, b.Svc.Leader()), name); ok {
				found[0] = g
			}
		}
		lists = append(lists, found)
	}
	return groups.FirstOf(c.withAllDeliveries(mergeGroups(lists)))
}

func (c *Fresh) queryLeader(addr, name string) (g inspect.Group, ok bool) {
	if at, silent := c.failedAt.Load(addr); addr == "" || silent && time.Since(at.(time.Time)) < leaderRetryDelay {
		return g, false
	}
	g, err := inspectGroupCall.Once(addr, leaderQueryTimeout, []rpc.Field{{Name: "consumerGroup", Value: name}})
	if err != nil && !peer.Rejected(err) {
		c.failedAt.Store(addr, time.Now())
	}
	return g, err == nil
}
