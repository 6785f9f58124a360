package site

// Config holds the settings of a node that concern its site.
type Config struct {
	Cluster        string
	Name, Peer     string   // of this site and the other; Name is empty without site settings
	StartAsStandby bool     // applies only until the first promotion
	PeerNodes      []string // one broker address for each node of the other site
	Members        []uint64 // the nodes that get the replicas when this site is promoted
	Keys           []string // fingerprints of the cluster keys

	Node      uint64       // this node's ID
	Nodes     []NodeConfig // all nodes of this site
	MetaGroup string       // the name of the first broker group

	Dir, TrailDir string // the data directory, and the trail's directory within it
	SegmentBytes  int64
}

// NodeConfig holds the addresses of one node.
type NodeConfig struct {
	ID               uint64
	Broker           string // of the meta group
	GRPC, NameServer string // may be empty
}

func (c *Config) ids() (all []uint64) {
	for _, n := range c.Nodes {
		all = append(all, n.ID)
	}
	return all
}
