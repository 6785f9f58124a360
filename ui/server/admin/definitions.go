package admin

import (
	"net/http"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

type definitionsQuery struct {
	Topic    string `query:"topic" doc:"Name of the only topic to return."`
	Group    string `query:"group" doc:"Name of the only consumer group to return."`
	Defaults string `query:"defaults" doc:"Set to 1 to include settings that have their default value."`
}

func Definitions(c *call.Call, in *definitionsQuery) (*api.Definitions, error) {
	all, err := allDefinitions(c, in.Defaults == "1", strings.Fields(in.Topic+" "+in.Group)...)
	if err != nil {
		return nil, err
	}
	if in.Topic != "" || in.Group != "" {
		all.Topics = slices.DeleteFunc(all.Topics, func(d api.TopicDefinition) bool { return d.Name != in.Topic })
		all.Groups = slices.DeleteFunc(all.Groups, func(d api.GroupDefinition) bool { return d.Name != in.Group })
	}
	return &all, nil
}

func TopicSettings(c *call.Call, in *call.TopicPath) (*api.StoredSettings, error) {
	return storedSettings(c, sources.Operator.StoredTopic, in.Topic)
}

func GroupSettings(c *call.Call, in *call.GroupPath) (*api.StoredSettings, error) {
	return storedSettings(c, sources.Operator.StoredGroup, in.Group)
}

func storedSettings(c *call.Call, read func(sources.Operator, string) (map[string]string, error), name string) (*api.StoredSettings, error) {
	o, err := call.RequireOperator(c.Operator)
	if err != nil {
		return nil, err
	}
	has, err := read(o, name)
	if err != nil {
		return nil, settingsUnavailable(err)
	}
	return &api.StoredSettings{ByBrokerGroup: has}, nil
}

// allDefinitions is like sources.Definer's Definitions, but adds the descriptions.
func allDefinitions(c *call.Call, withDefaults bool, only ...string) (api.Definitions, error) {
	o, err := call.RequireOperator(c.Operator)
	if err != nil {
		return api.Definitions{}, err
	}
	all, err := o.Definitions(withDefaults, only...)
	if err != nil {
		return all, settingsUnavailable(err)
	}
	all.Describe(c.Registry.Current(), withDefaults)
	return all, nil
}

func settingsUnavailable(err error) error {
	return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the settings of every broker group",
		Detail: problem.Clip(err.Error()), Next: "nothing was changed; check the cluster's status, and try again", Cause: err}
}
