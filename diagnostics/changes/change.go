package changes

import (
	"regexp"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Kinds of changes that are made of events of another kind; all others keep the event's.
const (
	Joined       = "joined"
	Left         = "left"
	Restarts     = "restarts"     // a consumer that comes and goes, again and again
	Subscription = "subscription" // a consumer subscribes to something else
)

// Details that the broker tells with an event.
const (
	detailVersion = "version" // of a consumer that joined
	detailOthers  = "others"  // versions of the group's other members, when they have another one
)

// Alarms, as they are told.
const (
	alarm      = "alarm"
	alarmOver  = "alarm-over"
	detailRule = "rule"
)

// Change is something that may have changed how messages flow.
type Change struct {
	AtMicros int64 `json:"atMicros"` // of several the first
	ToMicros int64 `json:"toMicros"` // the last; the same when there is one
	// joined, left, restarts, subscription, reset, topic, group, leader-change, alarm, config, start, deploy …
	Kind   string `json:"kind"`
	Topic  string `json:"topic"`
	Group  string `json:"group"`
	Client string `json:"client"` // who; "" of several
	Node   string `json:"node"`
	Text   string `json:"text"`  // of the event
	Count  uint64 `json:"count"` // events, or consumers
	// of what repeats: the usual time between two; 0: it does not
	EveryMicros int64             `json:"everyMicros"`
	Detail      map[string]string `json:"detail"`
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

// started is what a client ID has that is new after each start: a process, a time, a random word.
var started = regexp.MustCompile(`@[0-9]+([#@].*)?$`)

// Instance is a client ID without what is new after each start.
func Instance(client string) string { return started.ReplaceAllString(client, "") }
