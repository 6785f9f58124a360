package manifests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/resources"
	"github.com/contrailmq/contrail/ui/api"
)

// maxReportedEntries limits the invalid entries that one error lists.
const maxReportedEntries = 50

func exportDefinitions(ctx context.Context, c *apiclient.Console) (map[string]*yaml.Node, error) {
	var all api.Definitions
	b, err := c.Get(ctx, "/api/v1/definitions", nil)
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	if err != nil {
		return nil, err
	}
	topics, topicErr := encodeList(all.Topics)
	groups, groupErr := encodeList(all.Groups)
	return map[string]*yaml.Node{"topics": topics, "groups": groups}, errors.Join(topicErr, groupErr)
}

func applyDefinitions(ctx context.Context, c *apiclient.Console, lists map[string]*yaml.Node, o applyOptions, out io.Writer) error {
	topics, topicErr := decodeDefinitions[api.TopicDefinition](lists["topics"])
	groups, groupErr := decodeDefinitions[api.GroupDefinition](lists["groups"])
	if err := errors.Join(topicErr, groupErr); err != nil {
		return err
	}
	result, err := resources.PostDefinitions(ctx, c, &api.ApplyDefinitions{Mode: api.ModeReplace, Topics: topics, Groups: groups,
		DryRun: o.dryRun, Force: o.force})
	if err != nil {
		return err
	}
	var invalid []error
	for _, change := range result.Changes {
		if change.NeedsForce && !o.force && change.Error == "" {
			change.Status, change.Error = api.StatusInvalid, change.ForceReason()+"; pass --force to change it anyway"
		}
		if list := lists[change.Kind+"s"]; change.Status == api.StatusInvalid && list != nil && change.Index < len(list.Content) {
			invalid = append(invalid, fmt.Errorf("line %d: %s %.127q: %s", list.Content[change.Index].Line, change.Kind,
				change.Name, change.Error))
		}
	}
	if n := len(invalid) - maxReportedEntries; n > 0 {
		invalid = append(invalid[:maxReportedEntries], fmt.Errorf("and %d more", n))
	}
	if len(invalid) > 0 {
		return errors.Join(invalid...)
	}
	return resources.PrintChanges(out, &result)
}
