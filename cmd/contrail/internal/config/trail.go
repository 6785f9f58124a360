package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse"
)

// Values of trail.engine other than an address.
const (
	TrailOff      = "off"
	TrailEmbedded = "embedded"
)

// clickhouseURL splits a URL into the part before the hosts, the hosts, and the rest.
var clickhouseURL = regexp.MustCompile(`^(clickhouse://(?:[^/?#]*@)?)([^/?#@]+)(.*)$`)

// ClickHouseAddress parses clickhouse://user:password@host:port/database?cluster=…&secure=true. The port is that of
// the HTTP interface. Commas separate the replicas of a shard, and semicolons separate shards. Errors never quote the
// whole URL, because it may contain a password.
func ClickHouseAddress(text string) (o clickhouse.Options, err error) {
	parts := clickhouseURL.FindStringSubmatch(text)
	if parts == nil {
		return o, errNoClickhouse
	}
	o.Addr = strings.ReplaceAll(parts[2], " ", "")
	hosts := strings.Split(strings.ReplaceAll(o.Addr, ";", ","), ",")
	for i, host := range hosts {
		u, err := url.Parse(parts[1] + host + parts[3])
		if strings.Contains(parts[3], "@") && (err != nil || strings.Contains(u.Path+u.Fragment, "@")) {
			return o, errors.New("trail.engine: write /, ? and # in the password as %2F, %3F and %23")
		}
		if strings.Contains(o.Addr, "=") || strings.Contains(strings.ToLower(parts[1]), ";password=") {
			return o, errMisplacedOption
		}
		if err != nil || u.Host == "" {
			return o, invalidServer(hosts, i)
		}
		q := u.Query()
		password, _ := u.User.Password()
		o.User = cmp.Or(u.User.Username(), q.Get("user"), q.Get("username"))
		o.Password = cmp.Or(password, q.Get("password"))
		o.Database, o.Cluster = strings.Trim(u.Path, "/"), q.Get("cluster")
		o.Secure, _ = strconv.ParseBool(q.Get("secure"))
	}
	if strings.Contains(o.Database+o.Cluster, "=") {
		return o, errMisplacedOption
	}
	if strings.ContainsAny(o.Addr, ",;") && o.Cluster == "" {
		return o, fmt.Errorf("trail.engine lists %d servers; they must belong to one cluster, named with ?cluster=",
			len(hosts))
	}
	return o, checkShardsDisjoint(o.Addr)
}

// errMisplacedOption rejects options such as JDBC's ;password=, which would otherwise become part of a host, database or
// cluster name. Errors and logs quote those names.
var errMisplacedOption = errors.New("invalid trail.engine: options must follow a ? and be separated by &, " +
	"as in clickhouse://host:8123/contrail?cluster=main&secure=true")

// invalidServer returns the error for a URL that cannot be parsed with hosts[i]. It does not quote the host, because
// that may contain a password if the URL lacks an @.
func invalidServer(hosts []string, i int) error {
	if hosts[i] == "" {
		return fmt.Errorf("invalid trail.engine: server %d of %d is empty; remove the extra comma or semicolon", i+1, len(hosts))
	}
	if _, err := url.Parse("//" + hosts[i]); err != nil && len(hosts) > 1 {
		return fmt.Errorf("invalid trail.engine: server %d of %d must be host:port, with a numeric port", i+1, len(hosts))
	}
	return errNoClickhouse
}

// checkShardsDisjoint returns an error if a list of servers has the same one in two shards.
func checkShardsDisjoint(list string) error {
	shardOf := map[string]int{}
	for shard, replicas := range strings.Split(strings.ToLower(list), ";") {
		for host := range strings.SplitSeq(replicas, ",") {
			if other, ok := shardOf[host]; ok && other != shard {
				return fmt.Errorf("invalid trail.engine: %s is listed in shards %d and %d", host, other+1, shard+1)
			}
			shardOf[host] = shard
		}
	}
	return nil
}

// checkTrail runs the checks that the trail store makes when a node opens it.
func (c *Config) checkTrail() (err error) {
	if c.Trail.Engine == TrailOff {
		return nil
	}
	o := clickhouse.Options{Addr: TrailEmbedded}
	if c.Trail.Engine != TrailEmbedded {
		o, err = ClickHouseAddress(c.Trail.Engine)
	}
	if err != nil || !c.Is(RoleBroker) {
		return err
	}
	o.KeepFor = time.Duration(c.Trail.KeepFor)
	return o.Check()
}

var errNoClickhouse = errors.New("invalid trail.engine: must be embedded, off or " +
	"clickhouse://user:password@host:port/database")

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
