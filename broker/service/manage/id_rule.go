package manage

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
)

// IDRule returns the rule in a topic's setting idFields.
func IDRule(t *inspect.Topic) *businessid.Rule {
	return (&catalog.Topic{Attributes: t.Attributes}).IDRule()
}
