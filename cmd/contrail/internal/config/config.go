package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/tracing/telemetry"
)

// Config is a node's settings. Every field has a default that makes a single node work.
type Config struct {
	Cluster string   `yaml:"cluster"` // RocketMQ's cluster name
	Broker  string   `yaml:"broker"`  // name of the broker group
	Node    string   `yaml:"node"`    // name of this process
	Roles   []string `yaml:"roles"`   // namesrv, broker, console
	Dir     string   `yaml:"dir"`     // data directory
	// MemoryBytes is the memory budget of the node and its embedded engine. 0 means all that is available.
	MemoryBytes Size `yaml:"memoryBytes"`

	// DefinitionsFile lists the topics and consumer groups that the node creates at startup. The serve command reads them
	// into Definitions, and the names of the file's other lists into IgnoredDefinitions.
	DefinitionsFile    string             `yaml:"definitionsFile"`
	Definitions        manage.Definitions `yaml:"-"`
	IgnoredDefinitions []string           `yaml:"-"`

	NameServer struct {
		Listen    string   `yaml:"listen"`
		Addresses []string `yaml:"addresses"` // other name servers that the broker registers with
		// AcceptBrokers lets brokers in other processes register. It defaults to true only if this
		// process runs no broker. A cluster's own brokers can always register.
		AcceptBrokers *bool `yaml:"acceptBrokers"`
	} `yaml:"nameServer"`

	Remoting struct {
		Listen    string `yaml:"listen"`
		Advertise string `yaml:"advertise"` // host:port that clients dial; detected if empty
		TLS       string `yaml:"tls"`       // like grpc.tls, and with the same certificate
		// VIP makes the broker also listen on the port number that is 2 lower, which old clients and RocketMQ's
		// dashboard use.
		VIP bool `yaml:"vipChannel"`
		// PollMax is the longest time for which a pull waits for messages.
		PollMax Duration `yaml:"pollMax"`
	} `yaml:"remoting"`

	GRPC grpcConfig `yaml:"grpc"` // for RocketMQ 5 clients

	External External `yaml:"external"` // for clients in other networks

	Console consoleConfig `yaml:"console"`

	OTLP struct {
		Listen string `yaml:"listen"` // where applications send traces and logs, over HTTP or gRPC; empty: off
	} `yaml:"otlp"`

	Logging Logging `yaml:"logging"`

	Shutdown Shutdown `yaml:"shutdown"`

	Debug struct {
		Listen string `yaml:"listen"` // pprof, loopback only; empty: off
	} `yaml:"debug"`

	Log struct {
		SegmentBytes Size     `yaml:"segmentBytes"`
		Ack          string   `yaml:"ack"` // fdatasync or page-cache
		KeepFor      Duration `yaml:"keepFor"`
		KeepBytes    Size     `yaml:"keepBytes"` // 0: no limit
		// KeepLetters is the retention of dead letters. It applies only if it is longer than KeepFor.
		KeepLetters Duration `yaml:"keepDeadLettersFor"`
		// IgnoreStored makes the node use the three limits above even if the cluster stores others.
		IgnoreStored bool `yaml:"ignoreStoredRetention"`
		// KeepUnfinished is the retention of backlogs and unhandled dead letters. It applies only if it is longer than KeepFor.
		KeepUnfinished Duration `yaml:"keepUnfinishedFor"`
		// WaitAfterGap is how long a single node deletes nothing by age if it starts long after its last write.
		WaitAfterGap Duration `yaml:"waitAfterGap"`
		// MaxFormat keeps the cluster from using the log commands of later format versions. 0 means no limit.
		MaxFormat int `yaml:"maxFormat"`
		// Store is the directory or s3://bucket/prefix to which segments older than KeepLocal are
		// offloaded. Empty disables tiered storage.
		Store        string   `yaml:"store"`
		KeepLocal    Duration `yaml:"keepLocalFor"`
		MaxMessage   Size     `yaml:"maxMessageBytes"`
		PullMessages int      `yaml:"pullMessages"`
		AutoTopic    bool     `yaml:"autoCreateTopic"`
		AutoGroup    bool     `yaml:"autoCreateGroup"`
		// CreateOnLookup creates a topic when a client asks for its route.
		CreateOnLookup bool `yaml:"createOnLookup"`
		TraceTopic     bool `yaml:"traceTopic"`
		// BodyEncoding is the encoding of the text bodies that are not UTF-8, such as gbk.
		BodyEncoding string `yaml:"bodyEncoding"`
	} `yaml:"log"`

	Timers Timers `yaml:"timers"`

	Transactions transactionsConfig `yaml:"transactions"`

	Priorities Priorities `yaml:"priorities"` // of topics of type PRIORITY

	Trail trailConfig `yaml:"trail"`

	Telemetry receiver `yaml:"telemetry"` // exports the process's own spans

	Access Access `yaml:"access"`

	Audit Audit `yaml:"audit"`

	Alerts Alerts `yaml:"alerts"`

	Replication Replication `yaml:"replication"` // empty on a single node

	Site Site `yaml:"site"` // empty without a standby cluster

	file      string         // the configuration file, or ""
	blank     map[string]int // line numbers of the settings that the file names without a value
	given     map[string]int // line numbers of the settings that the file gives a value
	overrides []Override     // in the order in which they were applied
	ignored   []IgnoredVariable

	numbers map[string]oddNumber // by setting
	unread  error                // why the end of the file is ignored
}

// Roles of a process.
const (
	RoleNamesrv = "namesrv"
	RoleBroker  = "broker"
	RoleConsole = "console"
)

func Default() Config {
	var c Config
	c.Cluster, c.Broker, c.Node, c.Dir = "DefaultCluster", "broker-a", "node-1", "data"
	c.Roles = []string{RoleNamesrv, RoleBroker, RoleConsole}
	c.NameServer.Listen, c.Remoting.Listen, c.GRPC.Listen, c.Console.Listen = ":9876", ":10911", ":8081",
		"127.0.0.1:8080"
	c.GRPC.InvisibleMin, c.GRPC.InvisibleMax, c.GRPC.PollMax, c.GRPC.ReceiveMax = Duration(10*time.Second),
		Duration(12*time.Hour), Duration(20*time.Second), 32
	c.GRPC.TLS, c.Remoting.TLS, c.Remoting.VIP = tlsPermissive, tlsPermissive, true
	c.Console.TLS, c.Replication.TLS.Mode = tlsPermissive, tlsPermissive
	c.Access.Admin = "admin"
	c.Console.Actions, c.Console.LocalMetrics, c.Console.OIDC = true, true, defaultOIDC()
	c.Console.MetricsTopics, c.Console.MetricsGroups = 2000, 1000
	c.Log.SegmentBytes, c.Log.Ack, c.Log.KeepFor = 128<<20, "fdatasync", Duration(72*time.Hour)
	c.Log.KeepUnfinished = Duration(30 * 24 * time.Hour)
	c.Log.WaitAfterGap = Duration(time.Hour)
	c.Log.MaxMessage, c.Log.AutoTopic, c.Log.AutoGroup, c.Log.TraceTopic = service.MaxMessageDefault, true, true, true
	c.Log.PullMessages, c.Timers.MaxDelay = service.PullMessagesDefault, Duration(service.MaxDelayDefault)
	c.Remoting.PollMax, c.Timers.Speedup = Duration(service.PollMaxDefault), 1
	c.Transactions = defaultTransactions()
	c.Alerts = defaultAlerts()
	c.Audit = defaultAudit()
	c.Logging = Logging{Level: "info", Format: "text"}
	c.Shutdown.DrainFor = defaultDrain
	c.Trail.Engine, c.Trail.KeepFor = defaultTrailEngine(), Duration(7*24*time.Hour)
	c.Trail.Replicas, c.Trail.BusinessIDs = 2, true
	c.Trail.OTLP.Protocol, c.Trail.OTLP.Sample, c.Telemetry.Protocol = telemetry.ProtocolHTTP, sampleDefault,
		telemetry.ProtocolHTTP
	return c
}

// Load returns the defaults, overridden by the file at path if path is not empty.
func Load(path string) (Config, error) {
	c := Default()
	if path == "" {
		return c, nil
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return c, fmt.Errorf("configuration: %w", err)
	}
	r := newReader(reflect.TypeFor[Config]())
	if err := r.read(b, &c); err != nil {
		return c, fmt.Errorf("configuration %s:\n%w", path, cmp.Or(r.explainRocketMQFile(path, parse.Text(b)), err))
	}
	c.file, c.blank, c.given, c.numbers, c.unread = path, r.blank, r.given, r.numbers, r.unread
	c.ExpandPaths()
	return c, nil
}

// Check validates the settings.
func (c *Config) Check() error {
	for _, r := range c.Roles {
		if !slices.Contains([]string{RoleNamesrv, RoleBroker, RoleConsole}, r) {
			return fmt.Errorf("invalid role %q: must be namesrv, broker or console", r)
		}
	}
	if c.Dir == "" && c.Is(RoleBroker) {
		return errors.New("dir: must not be empty")
	}
	if len(c.Roles) == 0 {
		return errors.New("roles: must list at least one of namesrv, broker and console")
	}
	if c.Is(RoleConsole) && !c.Is(RoleBroker) {
		return errors.New("roles: console requires broker in the same process")
	}
	if c.Log.Ack != "fdatasync" && c.Log.Ack != "page-cache" {
		return fmt.Errorf("invalid log.ack %q: must be fdatasync or page-cache", c.Log.Ack)
	}
	if err := c.checkTelemetry(); err != nil {
		return err
	}
	if err := c.checkMemory(); err != nil {
		return err
	}
	if n := c.Log.MaxMessage; n < 1<<10 || n > 15<<20 {
		return fmt.Errorf("invalid log.maxMessageBytes %d: must be between %d and %d", n, 1<<10, 15<<20)
	}
	if n := c.Log.PullMessages; n < 1 || n > service.PullMessagesMax {
		return fmt.Errorf("invalid log.pullMessages %d: must be between 1 and %d", n, service.PullMessagesMax)
	}
	if _, err := charset.Lookup(c.Log.BodyEncoding); err != nil {
		return fmt.Errorf("log.bodyEncoding: %w", err)
	}
	if n := c.Log.SegmentBytes; n < 32<<20 || n > 1<<30 {
		return fmt.Errorf("invalid log.segmentBytes %d: must be between %d and %d", n, 32<<20, 1<<30)
	}
	if t, g := c.Console.MetricsTopics, c.Console.MetricsGroups; t < 0 || g < 0 {
		return fmt.Errorf("console.metricsTopics (%d) and console.metricsGroups (%d) must not be negative; 0 means no limit", t, g)
	}
	if err := c.checkKeep(); err != nil {
		return err
	}
	if err := errors.Join(c.checkTestSettings(), c.Timers.check(), c.Transactions.check(), c.Priorities.check(), c.Replication.check(), c.checkSite(),
		c.GRPC.check(), c.checkExternal(), c.Audit.check(), c.Logging.check(), c.Shutdown.check(),
		c.checkTLS(), c.checkAccess(), c.checkOIDC(), c.Alerts.check(),
		checkTraceURL(c.Console.TraceURL)); err != nil {
		return err
	}
	if err := c.checkTrailReplicas(); err != nil {
		return err
	}
	if c.Trail.Node != 0 && c.Replication.Node(c.Trail.Node) == nil {
		return fmt.Errorf("invalid trail.node %d: must be one of replication.nodes %v", c.Trail.Node, c.Replication.IDs())
	}
	for name, v := range map[string]string{"cluster": c.Cluster, "broker": c.Broker, "node": c.Node} {
		if v == "" || strings.ContainsAny(v, "/\\ \t\n\x00@") {
			return fmt.Errorf("invalid %s %q: use only letters, digits, - and _", name, v)
		}
	}
	return cmp.Or(errors.Join(c.checkListeners(), c.checkTrail()), c.checkExposure())
}

func (c *Config) checkKeep() error {
	if err := c.CheckRetention(time.Duration(c.Log.KeepFor), int64(c.Log.KeepBytes)); err != nil {
		return err
	}
	if v := time.Duration(c.Trail.KeepFor); v < time.Minute {
		return fmt.Errorf("invalid trail.keepFor %v: must be at least %v", v, time.Minute)
	}
	return c.checkStore()
}

// RetentionLimits returns the configured limits of the log.
func (c *Config) RetentionLimits() inspect.RetentionLimits {
	return inspect.RetentionLimits{KeepFor: time.Duration(c.Log.KeepFor).Milliseconds(), KeepBytes: int64(c.Log.KeepBytes),
		KeepLetters: time.Duration(c.Log.KeepLetters).Milliseconds()}
}

// CheckRetention rejects limits for the log that would delete messages almost immediately.
func (c *Config) CheckRetention(keepFor time.Duration, keepBytes int64) error {
	if keepFor < time.Minute {
		return fmt.Errorf("invalid log.keepFor %v: must be at least %v", keepFor, time.Minute)
	}
	if least := 2 * int64(c.Log.SegmentBytes); keepBytes != 0 && keepBytes < least {
		return fmt.Errorf("invalid log.keepBytes %d: must be 0 (no limit) or at least %d (two segments)", keepBytes, least)
	}
	return nil
}

func (c *Config) checkStore() error {
	l := &c.Log
	setsKeepLocal := l.KeepLocal != 0 && time.Duration(l.KeepLocal) != keepLocalDefault
	switch {
	case l.WaitAfterGap < 0:
		return fmt.Errorf("invalid log.waitAfterGap %v: must not be negative", time.Duration(l.WaitAfterGap))
	case l.KeepUnfinished < 0:
		return fmt.Errorf("invalid log.keepUnfinishedFor %v: must not be negative", time.Duration(l.KeepUnfinished))
	case l.MaxFormat != 0 && l.MaxFormat < shard.MinFormat:
		return fmt.Errorf("invalid log.maxFormat %d: must be at least %d, the format version of release %s", l.MaxFormat,
			shard.MinFormat, release.Previous)
	case l.Store == "" && setsKeepLocal:
		return fmt.Errorf("log.keepLocalFor (%v) requires log.store, to which older messages are offloaded", time.Duration(l.KeepLocal))
	case l.Store == "":
		return nil
	case setsKeepLocal && (time.Duration(l.KeepLocal) < time.Minute || l.KeepLocal > l.KeepFor):
		return fmt.Errorf("invalid log.keepLocalFor %v: must be between %v and log.keepFor (%v)", time.Duration(l.KeepLocal),
			time.Minute, time.Duration(l.KeepFor))
	}
	_, err := objects.Open(l.Store, objects.S3{})
	if err != nil {
		return fmt.Errorf("log.store: %w", err)
	}
	return nil
}

const keepLocalDefault = 24 * time.Hour

// KeepLocalFor returns how long messages stay on the local disk if log.store is set.
func (c *Config) KeepLocalFor() time.Duration {
	return min(cmp.Or(time.Duration(c.Log.KeepLocal), keepLocalDefault), time.Duration(c.Log.KeepFor))
}

func (c *Config) Is(role string) bool { return slices.Contains(c.Roles, role) }

func (c *Config) TrailDir() string { return filepath.Join(c.Dir, "trail") }

// ShipDir returns the directory of a broker group's trail shipping checkpoints. A single node keeps
// the layout of earlier releases, which has no subdirectory for the group.
func (c *Config) ShipDir(broker string) string {
	if !c.Replication.On() {
		return filepath.Join(c.TrailDir(), "ship")
	}
	return filepath.Join(c.TrailDir(), "ship", broker)
}

// Advertised returns the address that clients should dial, and the same address with an IP, for use
// in message IDs.
func (c *Config) Advertised() (dial string, at netip.AddrPort, err error) {
	if a := c.Remoting.Advertise; a != "" {
		err := hostport.Check(a)
		if err != nil {
			return a, at, fmt.Errorf("remoting.advertise: %w", err)
		}
		at, err = hostport.AddrPort(a, OwnIP())
		return a, at, err
	}
	at, err = c.listening()
	return at.String(), at, err
}

// listening returns the broker's listen address, with this machine's IP in place of a wildcard or a name.
func (c *Config) listening() (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(c.Remoting.Listen)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("remoting.listen: %w", err)
	}
	if ip, err := netip.ParseAddr(host); err != nil || ip.IsUnspecified() {
		host = OwnIP().String()
		if hostport.IsLoopback(c.Remoting.Listen) {
			host = "127.0.0.1"
		}
	}
	ap, err := netip.ParseAddrPort(net.JoinHostPort(host, port))
	if err != nil {
		return ap, fmt.Errorf("remoting.listen: %q: %w", c.Remoting.Listen, err)
	}
	return ap, nil
}

// OwnIP returns this machine's first IPv4 address that is neither loopback nor link-local, or else 127.0.0.1.
func OwnIP() netip.Addr {
	addrs, _ := net.InterfaceAddrs()
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLoopback() && n.IP.To4() != nil && !n.IP.IsLinkLocalUnicast() {
			ip, _ := netip.AddrFromSlice(n.IP.To4())
			return ip
		}
	}
	return netip.AddrFrom4([4]byte{127, 0, 0, 1})
}

// ClientNameServers returns the name server addresses that users should configure in their clients.
func (c *Config) ClientNameServers(store netip.AddrPort) string {
	if c.Replication.On() {
		var all []string
		for _, n := range c.Replication.Nodes {
			all = append(all, n.NameServer)
		}
		return strings.Join(all, ";")
	}
	if !c.Is(RoleNamesrv) {
		return strings.Join(c.NameServer.Addresses, ";")
	}
	_, port, _ := net.SplitHostPort(c.NameServer.Listen)
	return net.JoinHostPort(store.Addr().String(), port)
}
