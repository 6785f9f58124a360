package manifests

import (
	"errors"
	"fmt"
	"os"

	"github.com/contrailmq/contrail/broker/base/yamlfile"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/provision"
)

// LoadDefinitions reads and validates the file of topics and consumer groups that a node creates at startup.
func LoadDefinitions(c *config.Config) error {
	if c.DefinitionsFile == "" || !c.Is(config.RoleBroker) {
		return nil
	}
	m, err := openManifest(c.DefinitionsFile, os.Stdin)
	if err != nil {
		return fmt.Errorf("definitionsFile: %w", err)
	}
	topics, topicErr := decodeDefinitions[manage.TopicDefinition](m.lists["topics"])
	groups, groupErr := decodeDefinitions[manage.GroupDefinition](m.lists["groups"])
	c.Definitions = manage.Definitions{Topics: topics, Groups: groups}
	if err = errors.Join(topicErr, groupErr); err == nil {
		err = provision.Check(c.Definitions)
	}
	if err != nil {
		return fmt.Errorf("definitionsFile: %s: %w", c.DefinitionsFile, yamlfile.Explain(m.text, err))
	}
	for _, key := range manifestKeys() {
		if list := m.lists[key]; key != "topics" && key != "groups" && list != nil && len(list.Content) > 0 {
			c.IgnoredDefinitions = append(c.IgnoredDefinitions, key)
		}
	}
	return nil
}
