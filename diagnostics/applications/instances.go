package applications

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// An Instance is one process of an application, as far as its client IDs tell.
type Instance struct {
	ID          string   `json:"id"`               // HOST@PID, or the client ID if that has no process ID
	Host        string   `json:"host"`             // host name or IP address in the client ID
	Addr        string   `json:"addr"`             // IP address from which it connects
	Clients     []string `json:"clients"`          // its client IDs
	SDKs        []string `json:"sdks"`             // language and version of its client libraries
	Groups      []string `json:"groups"`           // consumer groups of which it is a member
	Producers   []string `json:"producerGroups"`   // its producer groups, without those that are named by default
	ConnectedAt int64    `json:"connectedAt"`      // start of its oldest connection, Unix ms
	LeftAt      int64    `json:"leftAt,omitempty"` // when it was found to be gone, Unix ms; absent while it is connected

	topics  []string            // that its gRPC producers have declared
	namesOf map[string][]string // the groups and topics of each client ID
}

// A client is the union of the connections with one client ID.
type client struct {
	Instance
	pid   int64           // 0 if unknown
	nanos int64           // the client's monotonic clock when it was created; 0 if unknown
	last  *inspect.Client // the connection that was merged last
}

// idFormats match the client IDs that contain a process ID. A custom instance name replaces it.
var idFormats = []*regexp.Regexp{
	// Java and Go over remoting: 10.0.0.7@4711#88123, 10.0.0.7@4711 or 10.0.0.7@4711#88123@STREAM.
	regexp.MustCompile(`^(?P<host>[^@]*)@(?P<pid>\d{1,7})(?:#(?P<nanos>\d{9,})(?:@.*)?|[#@].*)?$`), // also gRPC: shop-1@4711@0@2hb
	// Spring puts the name server, and perhaps an access key, before the process ID.
	regexp.MustCompile(`^(?P<host>[^@]+)@.*[:|].*[@|](?P<pid>\d{1,7})(?:[@|](?P<nanos>\d{9,}))?(?:@STREAM)?$`),
	// C++, and the Python and Node.js clients that wrap it: 4711-10.0.0.7@DEFAULT.
	regexp.MustCompile(`^(?P<pid>\d{1,7})-(?P<host>\d+(?:\.\d+){3})@`),
}

func parseID(id string) (host string, pid, nanos int64) {
	for _, format := range idFormats {
		m := format.FindStringSubmatch(id)
		if m == nil {
			continue
		}
		pid, _ = strconv.ParseInt(m[format.SubexpIndex("pid")], 10, 64)
		if i := format.SubexpIndex("nanos"); i >= 0 {
			nanos, _ = strconv.ParseInt(m[i], 10, 64) // it is optional
		}
		return m[format.SubexpIndex("host")], pid, nanos
	}
	host, _, _ = strings.Cut(id, "@")
	return host, 0, 0
}

func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}

// clientsOf merges the connections of each client. It leaves out tools, and connections that have registered nothing.
func clientsOf(connections []inspect.Client) []*client {
	byID := map[[2]string]*client{}
	for i := range connections {
		k := &connections[i]
		if k.ClientID == "" || !slices.ContainsFunc(k.ConsumerOf, isOwn) && !slices.ContainsFunc(k.ProducerOf, isOwn) {
			continue
		}
		addr := hostOf(k.Addr)
		// Containers on different hosts can have the same ID, unless it contains a clock reading.
		key := [2]string{k.ClientID, addr}
		if k.Protocol == "grpc" || strings.Contains(k.ClientID, "#") {
			key[1] = ""
		}
		c := byID[key]
		if c == nil {
			c = &client{Instance: Instance{ID: k.ClientID, Addr: addr, Clients: []string{k.ClientID}, ConnectedAt: k.ConnectedAt}}
			if c.Host, c.pid, c.nanos = parseID(k.ClientID); c.pid != 0 {
				c.ID = c.Host + "@" + strconv.FormatInt(c.pid, 10)
			}
			byID[key] = c
		}
		c.Addr, c.ConnectedAt = min(c.Addr, addr), min(c.ConnectedAt, k.ConnectedAt)
		if c.last != nil && slices.Equal(c.last.ConsumerOf, k.ConsumerOf) && slices.Equal(c.last.ProducerOf, k.ProducerOf) {
			continue // a client registers the same groups with every replica
		}
		c.last = k
		c.SDKs = union(c.SDKs, []string{strings.TrimSpace(k.Language + " " + k.Version)})
		c.Groups = union(c.Groups, only(k.ConsumerOf, isOwn))
		if k.Protocol == "grpc" { // it has no producer group, and is registered under its topics
			c.topics = union(c.topics, k.ProducerOf)
		} else {
			c.Producers = union(c.Producers, only(k.ProducerOf, isDistinctive))
		}
		c.namesOf = map[string][]string{k.ClientID: slices.Concat(c.Groups, c.Producers, c.topics)}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *client) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Addr, b.Addr), cmp.Compare(a.nanos, b.nanos),
			cmp.Compare(a.Clients[0], b.Clients[0]))
	})
}

// startupSpan is how far apart one process is taken to create its clients, where that is the only evidence.
const startupSpan = 5 * time.Minute

// sameProcess reports whether two clients belong to one process. b was not created before a.
func sameProcess(a, b *client) bool {
	if a.pid == 0 || a.ID != b.ID || a.Addr != b.Addr {
		return false
	}
	// Behind NAT, every host's first container is 172.17.0.2 and runs its program with one of the first process IDs.
	const lowPID = 100
	ip, err := netip.ParseAddr(a.Host)
	if translated := err == nil && ip.String() != a.Addr; translated && a.pid < lowPID {
		return a.nanos != 0 && b.nanos-a.nanos < startupSpan.Nanoseconds()
	}
	return true
}

// instancesOf groups connections by process. The result does not depend on their order.
func instancesOf(connections []inspect.Client) []Instance {
	var all []*client
	var last *client
	for _, c := range clientsOf(connections) {
		if last != nil && sameProcess(last, c) {
			all[len(all)-1].add(&c.Instance)
		} else {
			all = append(all, c)
		}
		last = c
	}
	var instances []Instance
	for _, c := range joinNamedProducers(all) {
		instances = append(instances, c.Instance)
	}
	return instances
}

// joinNamedProducers adds a producer to a consumer on its host after which it is named, as billing-out is after billing. It
// does so only where custom instance names hide both process IDs.
func joinNamedProducers(all []*client) []*client {
	type place struct{ host, addr, stem string }
	consumers := map[place]*client{}
	for _, c := range all {
		if c.pid != 0 || len(c.Groups) != 1 {
			continue
		}
		at := place{c.Host, c.Addr, strings.ToLower(stem(c.Groups[0]))}
		if other := consumers[at]; other == nil || c.ConnectedAt < other.ConnectedAt {
			consumers[at] = c
		}
	}
	return slices.DeleteFunc(all, func(p *client) bool {
		if p.pid != 0 || len(p.Groups) > 0 || len(p.Producers) != 1 {
			return false
		}
		c := consumers[place{p.Host, p.Addr, strings.ToLower(stem(p.Producers[0]))}]
		if c == nil || areEndsOfTopic(p.Producers[0], c.Groups[0]) {
			return false
		}
		c.add(&p.Instance)
		return true
	})
}

func (in *Instance) add(other *Instance) {
	maps.Copy(in.namesOf, other.namesOf)
	in.Clients, in.SDKs = union(in.Clients, other.Clients), union(in.SDKs, other.SDKs)
	in.Groups, in.Producers = union(in.Groups, other.Groups), union(in.Producers, other.Producers)
	in.topics, in.ConnectedAt = union(in.topics, other.topics), min(in.ConnectedAt, other.ConnectedAt)
}

// union returns the distinct names of both lists, sorted and without "". It modifies neither, and never returns nil.
func union(a, b []string) []string {
	all := append(append(make([]string, 0, len(a)+len(b)), a...), b...)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(name string) bool { return name == "" })
}

// only returns a new list of the names to keep.
func only(names []string, keep func(string) bool) []string {
	kept := []string{}
	for _, name := range names {
		if keep(name) {
			kept = append(kept, name)
		}
	}
	return kept
}

// has reports whether a sorted list contains a name.
func has(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

// common returns the names of a that the sorted list b has too.
func common(a, b []string) []string { return only(a, func(name string) bool { return has(b, name) }) }
