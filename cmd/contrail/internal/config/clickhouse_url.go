package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse"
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
		if strings.Contains(parts[3], "@") &&
			(err != nil || strings.Contains(u.Path, "@") || serverAfterAt.MatchString(u.Fragment)) {
			return o, errors.New("trail.engine: write /, ? and # in the password as %2F, %3F and %23")
		}
		if strings.Contains(o.Addr, "=") || (optionsBeforeAt.MatchString(parts[1]) && !strings.Contains(o.Addr, ":")) {
			return o, errMisplacedOption
		}
		if err != nil || u.Host == "" {
			return o, invalidServer(hosts, i)
		}
		q, _ := clickhouseOptions(u.RawQuery)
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

// An unescaped # or @ in a password can make url.Parse return part of the password as the host, and hosts are logged.
// These patterns detect that mistake. They must stay narrow, because released versions accept an @ in the fragment and
// a semicolon in the password.
var (
	// serverAfterAt matches a fragment that contains the real server, as in user:1#word@host:8123.
	serverAfterAt = regexp.MustCompile(`@.*[:/]`)
	// optionsBeforeAt matches credentials that are really a server and its options, as in host:8123;password=p@word.
	optionsBeforeAt = regexp.MustCompile(`^clickhouse://[^:;]+(:\d+)?;\w+=`)
)

// knownOption matches an option that ClickHouseAddress reads, at the start of a parameter or after a wrong separator.
var knownOption = regexp.MustCompile(`(^|[;,? ])(cluster|secure|user|username|password)=`)

// clickhouseOptions parses the query of a ClickHouse URL. It also reports whether a supported option is ignored because
// the options are not separated by &. For example, secure=true,password=x sets neither option.
func clickhouseOptions(query string) (q url.Values, ignored bool) {
	q, _ = url.ParseQuery(query) // skips parameters that contain a semicolon
	for param := range strings.SplitSeq(query, "&") {
		if strings.Contains(param, ";") && knownOption.MatchString(param) {
			ignored = true
		}
	}
	for name := range q {
		switch value := q.Get(name); {
		case (name == "user" || name == "username") && strings.Contains(value, "="):
			q.Del(name) // as in user=me,password=x; the password must not be sent as part of the user name
			ignored = true
		case name != "password" && knownOption.MatchString(value):
			ignored = true
		}
	}
	return q, ignored
}

// ignoresTrailOptions reports whether an option in trail.engine is ignored because of a wrong separator.
func (c *Config) ignoresTrailOptions() bool {
	address, _, _ := strings.Cut(c.Trail.Engine, "#")
	_, query, _ := strings.Cut(address, "?")
	_, ignored := clickhouseOptions(query)
	return ignored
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

var errNoClickhouse = errors.New("invalid trail.engine: must be embedded, memory, off or " +
	"clickhouse://user:password@host:port/database")
