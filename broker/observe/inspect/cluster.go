package inspect

import (
	"slices"

	"github.com/contrailmq/contrail/broker/replica/topology"
)

// Cluster is one node's view of the cluster topology and of changes to it.
type Cluster struct {
	Node   uint64        `json:"node"`         // ID of the responding node; 0 if it runs standalone
	Nodes  []ClusterNode `json:"nodes"`        // all nodes of the cluster
	Groups []BrokerGroup `json:"brokerGroups"` // all broker groups
	// Changes that are running, have failed, or stay in effect (drains).
	Changes     []ChangeProgress `json:"changes"`
	Version     uint64           `json:"version"`     // version of the topology that the nodes agreed on
	NodeVersion string           `json:"nodeVersion"` // Contrail version of the responding node
	// The cluster's health, disks, certificates, backups and retention; absent while the responding node starts.
	Health *ClusterHealth `json:"health,omitempty"`
}

// UnopenedGroup returns an added broker group that is missing from c.Groups, because the responding node has not opened it.
func (c *Cluster) UnopenedGroup() (name string, found bool) {
	for _, change := range c.Changes {
		if change.Kind == AddGroup && !slices.ContainsFunc(c.Groups, func(g BrokerGroup) bool { return g.Name == change.Subject }) {
			return change.Subject, true
		}
	}
	return "", false
}

// ClusterNode is one node in the cluster topology.
type ClusterNode struct {
	ID         uint64   `json:"id"`         // node ID
	Name       string   `json:"name"`       // node name
	Drained    bool     `json:"drained"`    // whether the node is drained and must not lead
	ReplacedBy uint64   `json:"replacedBy"` // node that takes over its replicas; 0 if they stay
	Leads      []string `json:"leads"`      // broker groups that the node leads
	MemberOf   []string `json:"memberOf"`   // broker groups that have a replica on the node
	// The node's Contrail version; empty if it is unreachable, "earlier" if it is too old to report one.
	Version string `json:"version"`
}

// EarlierVersion is the version shown for a node that responds but is too old to report its version.
const EarlierVersion = "earlier"

// ChangeProgress reports the progress of a topology change.
type ChangeProgress struct {
	Kind    string            `json:"kind"`             // add-group, retire-group, members or drain
	Subject string            `json:"subject"`          // the broker group or node that is changing
	State   string            `json:"state"`            // running, done or failed
	Percent int               `json:"percent"`          // progress from 0 to 100
	Text    string            `json:"text"`             // description of the current step
	Since   int64             `json:"since"`            // start time, Unix ms; 0 if unknown
	Code    string            `json:"code,omitempty"`   // event code from which text was rendered
	Values  map[string]string `json:"values,omitempty"` // values from which text was rendered
	// What a running change is waiting for. It is stuck if an obstacle has the effect blocks.
	Obstacles []Obstacle `json:"obstacles,omitempty"`
}

// MembersChange is the Kind of a ChangeProgress that adds or removes a replica of one broker group.
const MembersChange = "members"

// States of a ChangeProgress.
const (
	Running = "running"
	Done    = "done"
	Failed  = "failed"
)

// ClusterChange is a request to change the cluster topology.
type ClusterChange struct {
	Kind  string   `json:"kind"` // one of the kinds below
	Group string   `json:"group,omitempty"`
	Node  uint64   `json:"node,omitempty"`  // target node of drain, undrain and prefer
	By    uint64   `json:"by,omitempty"`    // for drain, the node that takes over the replicas
	Nodes []uint64 `json:"nodes,omitempty"` // for add-group, the group's initial members; if empty, those of the cluster
	// Addrs holds, for add-group, the client address of each replica. If it is empty, the nodes choose.
	Addrs map[uint64]string `json:"addrs,omitempty"`
	// Force overrides the obstacles to retire-group and remove-group, except those that block. DryRun runs only the checks.
	Force  bool `json:"force,omitempty"`
	DryRun bool `json:"dryRun,omitempty"`
	// Corrects is set in an offer if the broker group already has another address on the node.
	Corrects bool `json:"corrects,omitempty"`
	// Relayed is set by a node that forwards the change to the leader of the meta group.
	Relayed bool `json:"relayed,omitempty"`
	// IfVersion is the version of the topology from before the last check of a relayed removal, and Discards is what that check found.
	IfVersion uint64     `json:"ifVersion,omitempty"`
	Discards  []Obstacle `json:"discards,omitempty"`
	Removal   *Removal   `json:"removal,omitempty"` // for examine
	// Remains is from the last check of a relayed removal too.
	Remains *topology.Remains `json:"remains,omitempty"`
}

// BetweenNodes reports whether only nodes send this kind of change.
func (c *ClusterChange) BetweenNodes() bool {
	return slices.Contains([]string{Address, PlanOf, Offer, Examine, AbandonRemoval}, c.Kind)
}

// Kinds of ClusterChange.
const (
	AddGroup      = "add-group"
	RetireGroup   = "retire-group"
	UnretireGroup = "unretire-group"
	RemoveGroup   = "remove-group"
	DrainOf       = "drain"
	Undrain       = "undrain"
	Prefer        = "prefer"
	Address       = "address" // records a node's address in an added broker group
	PlanOf        = "plan"    // requests a node's copy of the topology
	Offer         = "offer"   // requests an address at which a node can serve a new broker group
	// Examine asks a broker group's leader for the obstacles to its removal. Unless it is a dry run, it stops the writes first.
	Examine = "examine"
	// AbandonRemoval rules out the commit of any removal that was checked earlier.
	AbandonRemoval = "abandon-removal"
)
