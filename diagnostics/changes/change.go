package changes

import (
	"regexp"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Kinds of changes that differ from the kind of their events. All other changes have their event's kind.
const (
	Joined       = "joined"
	Left         = "left"
	Restarts     = "restarts"     // a consumer repeatedly joins and leaves
	Rollout      = "rollout"      // the consumers of an application were replaced, by a deployment or a restart
	Subscription = "subscription" // a consumer changed its subscription
)

// Keys of event details.
const (
	detailVersion = "version" // the version of a consumer that joined
	detailOthers  = "others"  // the versions of the group's other consumers, if they differ
)

// The stored kinds of alert events, and the key of their rule.
const (
	alertFired    = "alarm"
	alertResolved = "alarm-over"
	detailRule    = "rule"
)

// A Change is one event, or several related events, that may have affected the flow of messages.
type Change struct {
	// AtMicros is the time of the first event.
	AtMicros int64 `json:"atMicros"`
	// ToMicros is the time of the last event.
	ToMicros int64 `json:"toMicros"`
	// Kind is joined, left, rollout, restarts or subscription, or the kind of the event, such as reset, topic, group,
	// leader-change, alarm, config, start or deploy.
	Kind string `json:"kind"`
	// Topic is the affected topic, if any.
	Topic string `json:"topic"`
	// Group is the affected consumer group, if any.
	Group string `json:"group"`
	// Client is the client involved. It is empty if there are several.
	Client string `json:"client"`
	// Node is the node that recorded the event.
	Node string `json:"node"`
	// Text describes a single event.
	Text string `json:"text"`
	// Count is the number of events or consumers.
	Count uint64 `json:"count"`
	// EveryMicros is the median interval of a repeating event. It is 0 for other changes.
	EveryMicros int64 `json:"everyMicros"`
	// Detail holds the event's code and fields.
	Detail map[string]string `json:"detail"`
	// Summary describes the whole change in one sentence, without its time, topic and group.
	Summary string `json:"summary"`
}

func kindOf(h *trail.Event) string {
	switch h.Code() {
	case trail.ConsumerJoined:
		return Joined
	case trail.ConsumerLeft:
		return Left
	}
	return h.Kind
}

// processSuffix matches the part of a client ID that changes with each start: the process ID, a timestamp or a random
// string.
var processSuffix = regexp.MustCompile(`@[0-9]+([#@].*)?$`)

// Instance returns the part of a client ID that survives a restart.
func Instance(client string) string { return processSuffix.ReplaceAllString(client, "") }
