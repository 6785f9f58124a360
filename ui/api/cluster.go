package api

// GroupAdd is a request to add a broker group.
type GroupAdd struct {
	Name string `json:"name"` // name of the new broker group
	// Nodes for its replicas; by default the cluster's initial members.
	Nodes []uint64 `json:"nodes,omitempty"`
	// Client address of each replica, as IP:PORT, by node ID; by default each node chooses one.
	Addresses map[uint64]string `json:"addresses,omitempty"`
}

// LeaderMove is a request to transfer the leadership of a broker group.
type LeaderMove struct {
	Member uint64 `json:"member"` // ID of the replica that is to lead
}

// MembersChange is a request to add a replica, remove one, or replace one with another.
type MembersChange struct {
	Add    uint64 `json:"add,omitempty"`    // ID of the node that gains a replica
	Remove uint64 `json:"remove,omitempty"` // ID of the node that loses its replica
}

// Drain is a request to move all leadership off a node.
type Drain struct {
	ReplaceBy uint64 `json:"replaceBy,omitempty"` // if set, the node that also takes over its replicas
}

// None is an empty request or response body.
type None struct{}

// QueuesChange is a request to set a topic's number of queues per broker group.
type QueuesChange struct {
	Read   int32    `json:"readQueues,omitempty"`   // number of read queues; 0 leaves it unchanged
	Write  int32    `json:"writeQueues,omitempty"`  // number of write queues; 0 leaves it unchanged
	Groups []string `json:"brokerGroups,omitempty"` // broker groups to change; by default all
	Force  bool     `json:"force,omitempty"`        // go ahead even if ordered messages could be overtaken
}

// Changed confirms that a change was stored. Slow changes continue in the background, and GET /cluster shows their
// progress.
type Changed struct {
	Groups []string `json:"brokerGroups"` // the affected broker groups
}
