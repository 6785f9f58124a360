package traffic

import (
	"regexp"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/sender"
	"github.com/contrailmq/contrail/tracing/trail"
)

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
		host = sender.HostOf(f.Addr)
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
