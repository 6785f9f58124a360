package resources

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
)

// DescribeTopic summarizes a topic's type, its queue counts and any unusual settings.
func DescribeTopic(t *catalog.Topic) string {
	words := []string{setting.MessageType(t)}
	if t.ReadQueues == t.WriteQueues {
		words = append(words, format.Plural(t.ReadQueues, "queue"))
	} else {
		words = append(words, fmt.Sprintf("%d write and %d read queues", t.WriteQueues, t.ReadQueues))
	}
	switch t.Perm & (catalog.PermRead | catalog.PermWrite) {
	case catalog.PermRead:
		words = append(words, "read-only")
	case catalog.PermWrite:
		words = append(words, "write-only")
	case 0:
		words = append(words, "neither readable nor writable")
	}
	if t.Order {
		words = append(words, "fixed queue order")
	}
	words = append(words, setting.Topics.Summaries(t)...)
	words = append(words, t.IgnoredAttributes()...)
	return strings.Join(words, ", ")
}

func describeShrunk(t *inspect.Topic) string {
	if t.DedupShrunkTo == 0 {
		return ""
	}
	return " (the window has shrunk to " + setting.Period(time.Duration(t.DedupShrunkTo)*time.Millisecond) + ")"
}

func settingsOf(t *inspect.Topic) *catalog.Topic {
	return &catalog.Topic{Perm: t.Perm, ReadQueues: t.ReadQueues, WriteQueues: t.WriteQueues, Order: t.Order,
		Attributes: t.Attributes}
}

// DescribeGroup summarizes a consumer group's retry policy and any unusual settings.
func DescribeGroup(g *catalog.Group) string {
	words := []string{"no retries"}
	if g.RetriesWithoutLimit() {
		words[0] = "retried without limit" + describeBackoff(g)
	} else if g.RetryMaxTimes != 0 {
		words[0] = "retried up to " + format.Plural(g.RetryMaxTimes, "time") + describeBackoff(g)
	}
	if g.ConsumeMessageOrderly && g.OrdersByKey() {
		words = append(words, "in order by key")
	} else if g.ConsumeMessageOrderly {
		words = append(words, "in order")
	}
	return strings.Join(append(words, setting.Groups.Summaries(g)...), ", ")
}

// describeBackoff describes a group's retry delays. It returns "" if the group uses RocketMQ's defaults.
func describeBackoff(g *catalog.Group) string {
	if e, ok := delivery.Exponential(g); ok {
		return fmt.Sprintf(" (after %s, then %d times longer each time, up to %s)",
			time.Duration(e.InitialMillis)*time.Millisecond, e.Multiplier, time.Duration(e.MaxMillis)*time.Millisecond)
	}
	if p := g.RetryPolicy; p == nil || p.Customized == nil || len(p.Customized.NextMillis) == 0 {
		return ""
	}
	var waits []string
	for _, n := range delivery.RetryDelays(g) {
		waits = append(waits, (time.Duration(n) * time.Millisecond).String())
	}
	return " (after " + strings.Join(waits, ", ") + ")"
}

// describeByBrokerGroup describes the settings of each broker group, and lists broker groups with
// equal descriptions together.
func describeByBrokerGroup[T any](has map[string]T, describe func(*T) string) string {
	where, printed := map[string][]string{}, []string{}
	for _, name := range slices.Sorted(maps.Keys(has)) {
		v := has[name]
		w := describe(&v)
		if where[w] == nil {
			printed = append(printed, w)
		}
		where[w] = append(where[w], name)
	}
	for i, w := range printed {
		printed[i] = strings.Join(where[w], ", ") + ": " + w
	}
	return strings.Join(printed, "; ")
}
