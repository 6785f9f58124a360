package backend

import (
	"context"
	"encoding/json"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/ui/api"
)

// Definitions and the following methods implement server.Definer.
func (c Operator) Definitions(withDefaults bool, only ...string) (api.Definitions, error) {
	return c.Manager().Definitions(withDefaults, only...)
}

func (c Operator) StoredTopic(name string) (map[string]string, error) {
	return storedSettings(c, admin.TopicSettings, name)
}

func (c Operator) StoredGroup(name string) (map[string]string, error) {
	return storedSettings(c, admin.ConsumerSettings, name)
}

// storedSettings returns the result of read for all broker groups, with each value as JSON.
func storedSettings[T any](c Operator, read func([]inspect.BrokerGroup, string) (map[string]T, string, error),
	name string) (map[string]string, error) {
	groups, err := c.Groups(nil)
	if err != nil {
		return nil, err
	}
	has, _, err := read(groups, name)
	if err != nil {
		return nil, err
	}
	encoded := map[string]string{}
	for broker, settings := range has {
		text, err := json.Marshal(&settings)
		if err != nil {
			return nil, err
		}
		encoded[broker] = string(text)
	}
	return encoded, nil
}

func (c Operator) PlanApply(r *api.ApplyDefinitions) ([]manage.Step, error) {
	return c.Manager().PlanApply(r)
}

func (c Operator) PlanDelete(r *api.DeleteDefinitions) ([]manage.Step, error) {
	return c.Manager().PlanDelete(r)
}

// forgetWait is how long a deletion waits for ForgetDeleted. It is below the timeouts of RocketMQ's tools.
const forgetWait = 2 * time.Second

// ForgetDeleted removes the descriptions of deleted topics or consumer groups. A failure leaves the descriptions until the deletion is repeated.
func ForgetDeleted(set *groups.Set, objects *meta.Registry, kind string, names []string, by string) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := set.OwnClient().Manager().Forget(context.Background(), objects, kind, names, by); err != nil {
			set.Log.Warn("cannot delete the description of a deleted "+kind+"; repeat the deletion", "name", names[0], "names", len(names), "err", err)
		}
	}()
	select {
	case <-done:
	case <-time.After(forgetWait):
	}
}
