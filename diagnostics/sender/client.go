package sender

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// A Client is a producer or a consumer, as far as its ID and its address show where it runs.
type Client struct {
	id      string
	machine string // the host in the ID
	pid     string // empty if a custom instance name has replaced it
	host    string // the remote IP address; empty for loopback, which any client may share
}

// processID matches 10.0.0.7@4711#88123 (remoting), shop-1@4711@0@2hb (gRPC) and 10.0.0.7@namesrv:9876@4711@88123 (rocketmq-spring).
var processID = regexp.MustCompile(`^[^@]+@(?:[^@]+:\d+@)?(\d+)(?:[@#].*)?$`)

// ClientOf parses a client ID and a remote address. Either may be empty.
func ClientOf(id, addr string) Client {
	c := Client{id: id}
	if machine, _, ok := strings.Cut(id, "@"); ok {
		c.machine = machine
	}
	if m := processID.FindStringSubmatch(id); m != nil {
		c.pid = m[1]
	}
	if ip, err := netip.ParseAddr(HostOf(addr)); err == nil && !ip.IsLoopback() {
		c.host = HostOf(addr)
	}
	return c
}

// HostOf returns an address without its port.
func HostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}

// Process returns a name for the client's process, or "" if that is unknown. Containers on different hosts often have the same
// private address and the same low process ID, so the name of such a process includes its remote address.
func (c Client) Process() string {
	switch {
	case c.pid == "":
		return ""
	case c.mayBeContainer():
		return c.machine + "@" + c.pid + "@" + c.host
	}
	return c.machine + "@" + c.pid
}

// Host returns the client's remote IP address, or "" if it is unknown or loopback.
func (c Client) Host() string { return c.host }

func (c Client) mayBeContainer() bool { return len(c.pid) <= 2 }

// A relation ranks how close two clients are.
type relation int

const (
	apart relation = iota // they are known to be different processes
	unknown
	sameHost // and their processes are unknown
	sameProcess
	sameClient
)

func relate(a, b Client) relation {
	hostsDiffer := a.host != "" && b.host != "" && a.host != b.host
	// One process has its IP address in remoting IDs, and its host name in gRPC IDs.
	areComparable := isIP(a.machine) == isIP(b.machine)
	switch {
	case hostsDiffer && (a.mayBeContainer() || a.Process() != b.Process()):
		return apart
	case a.id != "" && a.id == b.id:
		return sameClient
	case a.pid != "" && a.pid == b.pid && a.machine == b.machine:
		return sameProcess
	case a.pid != "" && b.pid != "" && (a.pid != b.pid || areComparable):
		return apart
	case a.host != "" && a.host == b.host:
		return sameHost
	}
	return unknown
}

func isIP(machine string) bool {
	_, err := netip.ParseAddr(machine)
	return err == nil
}

// SameProcess reports whether two clients are known to belong to one process.
func SameProcess(a, b Client) bool { return relate(a, b) >= sameProcess }

// namedAlike reports whether a producer group is named after a consumer group, as billing-out is after GID_billing.
func namedAlike(consumerGroup, producerGroup string) bool {
	return stem(consumerGroup) != "" && stem(consumerGroup) == stem(producerGroup)
}

var roleWords = []string{"producer", "consumer", "group", "gid", "pid", "cid", "pg", "cg", "p", "c", "out", "in", "sender", "listener", "pub", "sub"}

// stem returns a group's name without the words for its role.
func stem(group string) string {
	words := strings.FieldsFunc(strings.ToLower(group), func(r rune) bool { return r == '-' || r == '_' || r == '%' })
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return slices.Contains(roleWords, w) }), "-")
}

func (c Client) isGRPC() bool { return strings.Count(c.id, "@") == 3 && !strings.Contains(c.id, ":") }
