package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/engine"
)

// trailConfig holds the settings of the trail and its engine.
type trailConfig struct {
	// embedded, memory, off, or the address of a ClickHouse (clickhouse://user:password@host:port/database)
	Engine       string   `yaml:"engine"`
	PasswordFile string   `yaml:"passwordFile"` // file with the password of the ClickHouse user
	CA           string   `yaml:"ca"`           // PEM file that replaces the system's CAs for the ClickHouse servers
	KeepFor      Duration `yaml:"keepFor"`
	// BusinessIDs makes the node index the business IDs in messages, and search by them.
	BusinessIDs bool `yaml:"businessIds"`
	MemoryBytes Size `yaml:"memoryBytes"` // limits the embedded engine or the trail in memory; 0 for the default
	// Node is the node whose embedded engine stores the trail. 0 selects the first initial member.
	Node uint64 `yaml:"node"`
	// Replicas is 2 if a second node of a cluster keeps the trail too, and otherwise 1.
	Replicas int `yaml:"replicas"`
	// StandbyNode is that second node; 0 selects one (see TrailNodes).
	StandbyNode uint64 `yaml:"standbyNode"`

	OTLP trailReceiver `yaml:"otlp"` // exports a sample of message spans
}

// Values of trail.engine other than an address.
const (
	TrailOff      = "off"
	TrailEmbedded = "embedded"
	TrailMemory   = "memory"
)

// defaultTrailEngine returns the default of trail.engine on this platform.
func defaultTrailEngine() string {
	if engine.Available() {
		return TrailEmbedded
	}
	return TrailMemory
}

// HasTrailServer reports whether trail.engine is the address of a ClickHouse server.
func (c *Config) HasTrailServer() bool {
	return !slices.Contains([]string{TrailOff, TrailEmbedded, TrailMemory}, c.Trail.Engine)
}

// checkTrail runs the checks that the trail store makes when a node opens it.
func (c *Config) checkTrail() (err error) {
	if c.Trail.Engine == TrailOff {
		return nil
	}
	o := clickhouse.Options{Addr: TrailEmbedded}
	if c.HasTrailServer() {
		o, err = c.trailAddress()
	} else if c.Trail.PasswordFile != "" || c.Trail.CA != "" {
		err = errors.New("trail.passwordFile and trail.ca need a ClickHouse server, but trail.engine is " + c.Trail.Engine)
	}
	if err != nil || !c.Is(RoleBroker) {
		return err
	}
	o.KeepFor = time.Duration(c.Trail.KeepFor)
	return o.Check()
}

// trailAddress parses the URL in trail.engine, and checks that the other settings fit it.
func (c *Config) trailAddress() (clickhouse.Options, error) {
	o, err := ClickHouseAddress(c.Trail.Engine)
	switch {
	case err != nil:
	case c.Trail.PasswordFile != "" && o.Password != "":
		err = errors.New("set the ClickHouse password in trail.engine or in trail.passwordFile, not both")
	case c.Trail.CA != "" && !o.Secure:
		err = errors.New("trail.ca is set, but trail.engine does not use TLS: add secure=true to it")
	}
	return o, err
}

// TrailServer returns the options for the ClickHouse server in trail.engine. It reads trail.passwordFile and trail.ca.
func (c *Config) TrailServer() (clickhouse.Options, error) {
	o, err := c.trailAddress()
	if err != nil {
		return o, err
	}
	if name := c.Trail.PasswordFile; name != "" {
		if o.Password, err = ReadSecret(name); err != nil {
			return o, fmt.Errorf("trail.passwordFile: %w", err)
		}
	}
	if name := c.Trail.CA; name != "" {
		if o.RootCAs, err = certs.ReadCAs(name); err != nil {
			return o, fmt.Errorf("trail.ca: %w", err)
		}
	}
	return o, nil
}

// TrailNodes returns the nodes whose embedded engines store the trail, trail.node first. A single node is node 0.
//
// Unless trail.standbyNode is set, the standby is another initial member or, if there is none, the other node with the
// lowest ID. The first initial member is the last choice among the initial members, because trail.node is usually
// changed after that node was lost.
func (c *Config) TrailNodes() []uint64 {
	first := c.TrailNode()
	if !c.Replication.On() || c.Trail.Replicas < 2 {
		return []uint64{first}
	}
	founders := c.Replication.InitialMembers()
	for _, id := range slices.Concat([]uint64{c.Trail.StandbyNode}, founders[1:], founders[:1], c.Replication.IDs()) {
		if id != 0 && id != first {
			return []uint64{first, id}
		}
	}
	return []uint64{first}
}

// StandbyShipDir is like ShipDir, but for the checkpoints of shipping to the trail replica on the given node, which is
// not the original trail.node.
func (c *Config) StandbyShipDir(node uint64, broker string) string {
	return filepath.Join(c.TrailDir(), fmt.Sprint("ship-", node), broker)
}

func (c *Config) checkTrailReplicas() error {
	if n := c.Trail.Replicas; n != 1 && n != 2 {
		return fmt.Errorf("invalid trail.replicas %d: must be 1 or 2", n)
	}
	if id := c.Trail.StandbyNode; id != 0 && (c.Replication.Node(id) == nil || id == c.TrailNode()) {
		return fmt.Errorf("invalid trail.standbyNode %d: must be one of replication.nodes other than trail.node", id)
	}
	return nil
}
