package admin

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func Cluster(c *call.Call, _ *call.None) (*inspect.Cluster, error) {
	if c.Cluster == nil {
		return &inspect.Cluster{Groups: c.Broker.InspectNode().Groups}, nil
	}
	return new(c.Cluster.Cluster()), nil
}

// changeCluster logs the request for a change of the topology, and returns the Cluster through which to make it.
func changeCluster(c *call.Call, request any) sources.Cluster {
	audited.AuditRecord(c.Request).Details = audit.ValuesOf(request)
	c.Log.Info("console: cluster change requested", "id", audited.RequestIDOf(c.Request), "path", problem.Clip(c.Request.URL.Path), "by", c.Actor())
	return c.Cluster.As(c.Actor())
}

func AddGroup(c *call.Call, _ *call.None, b *api.GroupAdd) (*api.Changed, error) {
	return problem.ChangedGroups([]string{b.Name},
		changeCluster(c, b).Change(inspect.ClusterChange{Kind: inspect.AddGroup, Group: b.Name, Nodes: b.Nodes,
			Addrs: b.Addresses}))
}

type brokerGroupPath struct {
	Group string `path:"group" resource:"brokerGroup" doc:"Broker group name."`
}

func MoveLeader(c *call.Call, in *brokerGroupPath, b *api.LeaderMove) (*api.Changed, error) {
	group := in.Group
	before := brokerGroupOf(c.Broker, group)
	err := changeCluster(c, b).MoveLeader(group, b.Member)
	if err == nil {
		auditLeader(c, &before, b.Member)
	}
	return problem.ChangedGroups([]string{group}, err)
}

func ChangeMembers(c *call.Call, in *brokerGroupPath, b *api.MembersChange) (*api.Changed, error) {
	group := in.Group
	before := brokerGroupOf(c.Broker, group)
	err := changeCluster(c, b).ChangeMembers(group, b.Add, b.Remove)
	if err == nil {
		auditReplicas(c, &before, *b)
	}
	return problem.ChangedGroups([]string{group}, err)
}

type nodePath struct {
	Node string `path:"node" resource:"node" doc:"Node ID."`
}

func Drain(c *call.Call, in *nodePath, b *api.Drain) (*api.Changed, error) {
	return changeNode(c, in.Node, b, inspect.ClusterChange{Kind: inspect.DrainOf, By: b.ReplaceBy})
}

func Undrain(c *call.Call, in *nodePath, _ *api.None) (*api.Changed, error) {
	return changeNode(c, in.Node, api.None{}, inspect.ClusterChange{Kind: inspect.Undrain})
}

func changeNode(c *call.Call, text string, b any, change inspect.ClusterChange) (*api.Changed, error) {
	node, err := strconv.ParseUint(text, 10, 64)
	change.Node = node
	if err != nil || node == 0 {
		return nil, problem.BadParam("node", text, "a node ID of 1 or greater")
	}
	return problem.ChangedGroups(nil, changeCluster(c, b).Change(change))
}

func ChangeRetention(c *call.Call, _ *call.None, b *inspect.RetentionChange) (*inspect.RetentionPlan, error) {
	plan, err := changeCluster(c, b).ChangeRetention(*b)
	if call.ResponseCode(err) == problem.ResponseUnavailable {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the outcome is unknown", Detail: problem.Clip(err.Error()),
			Next: "check the cluster's status, and try again", Cause: err}
	}
	if err != nil {
		return nil, problem.ChangeProblem(err)
	}
	audited.AuditRecord(c.Request).Changes = audit.Diff(audit.ValuesOf(plan.Before), audit.ValuesOf(plan.After))
	return &plan, nil
}

func ChangeQueues(c *call.Call, in *call.TopicPath, b *api.QueuesChange) (*api.Changed, error) {
	topic := in.Topic
	if b.Read < 0 || b.Write < 0 || b.Read == 0 && b.Write == 0 {
		return nil, problem.BadParam("readQueues, writeQueues", fmt.Sprintf("%d, %d", b.Read, b.Write),
			"at least one positive count; 0 leaves a count unchanged")
	}
	before := queueCounts(c.Operator, topic)
	groups, err := changeCluster(c, b).ChangeQueues(topic, *b)
	auditQueues(c, before, *b, groups)
	return problem.ChangedGroups(groups, err)
}

// Actions reports whether the caller can make changes, so that the console can hide controls that
// would fail.
func Actions(c *call.Call, _ *call.None) (*api.Actions, error) {
	reason := c.ReadOnlyReason()
	if p := c.User; reason == "" && p != nil && !p.MayChange {
		reason = "you have read-only access (user " + p.Name + ")"
	}
	return &api.Actions{Allowed: reason == "", Why: reason}, nil
}
