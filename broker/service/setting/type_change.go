package setting

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

// sendable returns the message types that the official gRPC clients can send to a topic of the given type. The broker
// also accepts PRIORITY in a MIXED topic, but the route does not list it, and clients check the route before they send.
func sendable(topicType string) []string {
	if topicType == "MIXED" {
		return []string{"NORMAL", "FIFO", "DELAY", "TRANSACTION"}
	}
	return []string{topicType}
}

// lostTypes returns the message types that can no longer be sent after a change of a topic's type.
func lostTypes(from, to string) []string {
	return slices.DeleteFunc(sendable(from), func(kind string) bool { return slices.Contains(sendable(to), kind) })
}

// RejectedProducers describes the producers that a change of a topic's type rejects, or returns "" if there are none.
// from has several types if the broker groups differ. Remoting sends are checked only for whether they name a lite topic.
func RejectedProducers(from []string, to string) string {
	var lost []string
	for _, kind := range from {
		lost = append(lost, lostTypes(kind, to)...)
	}
	slices.Sort(lost)
	lost = slices.Compact(lost)
	switch {
	case len(lost) == 0:
		return ""
	case to == catalog.TypeLite || slices.Contains(lost, catalog.TypeLite):
		return "its producers"
	}
	return "the gRPC producers of its " + strings.Join(lost, ", ") + " messages"
}
