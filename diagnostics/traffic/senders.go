package traffic

import (
	"net"
	"net/netip"
	"regexp"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A location is where a client runs. Client IDs contain the host and the process ID: 10.0.0.7@4711#88123 for remoting
// clients, and shop-1@4711@0@2hb for gRPC clients. A custom instance name replaces the process ID.
type location struct {
	process string // host@pid; empty if unknown
	host    string // the remote IP address; empty for loopback, which any client may share
}

var processPrefix = regexp.MustCompile(`^([^@]+@\d+)(?:[@#].*)?$`)

func locationOf(client, addr string) (p location) {
	if m := processPrefix.FindStringSubmatch(client); m != nil {
		p.process = m[1]
	}
	host := hostOf(addr)
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsLoopback() {
		p.host = host
	}
	return p
}

// SameProcess reports whether two client IDs are known to belong to one process.
func SameProcess(a, b string) bool {
	process := locationOf(a, "").process
	return process != "" && process == locationOf(b, "").process
}

func hostOf(addr string) string {
	if h, _, err := net.SplitHostPort(addr); err == nil {
		return h
	}
	return addr
}

// podSuffix matches the suffix that Kubernetes appends to the pod names of a deployment.
var podSuffix = regexp.MustCompile(`-[bcdf-hj-np-tv-z2-9]{6,10}-[bcdf-hj-np-tv-z2-9]{5}$`)

// senderName returns the name of a producer's node: its producer group or, if it has none, its host. All pods of a
// deployment share one node.
func senderName(f *trail.ClientCount) string {
	if group := producerGroup(f); group != "" {
		return group
	}
	host, _, named := strings.Cut(f.Client, "@")
	if !named || host == "" {
		host = hostOf(f.Addr)
	}
	if end := podSuffix.FindStringIndex(host); end != nil {
		return host[:end[0]] + "-*"
	}
	return host
}

// producerGroup returns the producer's group, or "" for a gRPC client, which has none. For such a client, the recorded
// group is the name of the topic, as in RocketMQ.
func producerGroup(f *trail.ClientCount) string {
	if f.Group == f.Topic && strings.Count(f.Client, "@") == 3 {
		return ""
	}
	return f.Group
}
