package inspect

import (
	"testing"

	"github.com/contrailmq/contrail/broker/replica/topology"
)

type seesTopics struct{}

func (seesTopics) SeesTopic(string) bool { return true }
func (seesTopics) SeesGroup(string) bool { return false }

func TestRestrictedUsersDoNotSeeTheTopology(t *testing.T) {
	got := VisibleAttributes(seesTopics{}, topology.Topic, map[string]string{topology.Attribute: `{"broadcasting":["secret"]}`})
	if len(got) != 0 {
		t.Errorf("got %v", got)
	}
}
