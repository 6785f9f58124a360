package backend

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server"
)

// Admin applies the console's cluster changes through the same client as the commands.
type Admin struct {
	Status func() inspect.Cluster
	admin.Client
}

// As implements server.Cluster.
func (c Admin) As(user string) server.Cluster {
	c.By = user
	return c
}

// Cluster and the following methods implement server.Cluster.
func (c Admin) Cluster() inspect.Cluster { return c.Status() }

func (c Admin) Change(change inspect.ClusterChange) error { return c.Client.Change(change) }

func (c Admin) MoveLeader(group string, member uint64) error {
	return c.Client.MoveLeader(group, member)
}

func (c Admin) ChangeMembers(group string, add, remove uint64) error {
	return c.Client.UpdateMembers(group, add, remove)
}

func (c Admin) ChangeRetention(change inspect.RetentionChange) (inspect.RetentionPlan, error) {
	return c.Client.ChangeRetention(change)
}

func (c Admin) ChangeQueues(topic string, q api.QueuesChange) ([]string, error) {
	return c.Client.UpdateTopic(topic, admin.Queues{Read: q.Read, Write: q.Write, Groups: q.Groups, Force: q.Force})
}
