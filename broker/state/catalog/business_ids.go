package catalog

import "github.com/contrailmq/contrail/broker/state/message/businessid"

// IDFields is the topic attribute that selects the fields whose business IDs are indexed. Its fields are separated by
// semicolons, because commas separate the attributes in RocketMQ's requests.
const IDFields = "contrail.id.fields"

// IDRule returns the rule in the attribute IDFields. An invalid one counts as businessid.Off.
func (t *Topic) IDRule() *businessid.Rule {
	rule, err := businessid.ParseRule(t.Attributes[IDFields])
	if err != nil {
		return businessid.Off
	}
	return rule
}
