package sources

import (
	"strings"
)

// Rights is a set of permissions on one topic or consumer group.
type Rights uint8

// The rights, with the actions that a policy names for them.
const (
	RightRead   Rights = 1 << iota // Sub or Get
	RightSend                      // Pub
	RightCreate                    // Create
	RightUpdate                    // Update
	RightDelete                    // Delete
	RightList                      // List

	// RightAlerts is the right to manage the alerts of a topic or consumer group. No policy names it: TeamScope derives it.
	RightAlerts

	AnyRight = RightAlerts - 1
)

// actionNames is indexed by the bit number of a right.
var actionNames = []string{"Sub or Get", "Pub", "Create", "Update", "Delete", "List", "Update"}

func (r Rights) String() string {
	var names []string
	for i, name := range actionNames {
		if r&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}
