package manage

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/priority"
)

type group = catalog.Group

// MaxGroupName is RocketMQ's TopicValidator.GROUP_MAX_LENGTH. The broker still accepts longer names
// from older clients.
const MaxGroupName = 120

// IsReservedGroup reports whether name belongs to a system group or looks like a retry or dead-letter topic.
func IsReservedGroup(name string) bool {
	_, own := message.OwnerOf(name)
	return own || service.IsSystemGroup(name)
}

var groupSettings = []setting[group]{
	number("maxRetries", 0, math.MaxInt32, func(g *group) int32 { return g.RetryMaxTimes },
		func(g *group, n int32) { g.RetryMaxTimes = n }),
	flag("ordered", func(g *group) bool { return g.ConsumeMessageOrderly },
		func(g *group, on bool) { g.ConsumeMessageOrderly = on }),
	flag("orderByKey", (*group).OrdersByKey, attribute(catalog.OrderByKey, "true")),
	{"backoff", backoff, setBackoff},
	flag("consume", func(g *group) bool { return g.ConsumeEnable }, func(g *group, on bool) { g.ConsumeEnable = on }),
	flag("broadcast", func(g *group) bool { return g.ConsumeBroadcastEnable },
		func(g *group, on bool) { g.ConsumeBroadcastEnable = on }),
	number("retryQueues", 0, service.QueuesMax, func(g *group) int32 { return g.RetryQueues },
		func(g *group, n int32) { g.RetryQueues = n }),
	number("priorityFactor", 0, 100, func(g *group) int32 { return int32(priority.Factor(g.Attributes)) },
		func(g *group, n int32) { g.Attributes[priority.FactorAttribute] = strconv.Itoa(int(n)) }),
	{"liteTopic", func(g *group) string { return lite.GroupOf(g).Parent }, setLiteTopic},
	flag("liteExclusive", func(g *group) bool { return lite.GroupOf(g).Exclusive }, attribute(lite.Model, lite.ModelExclusive)),
	flag("liteWildcard", func(g *group) bool { return lite.GroupOf(g).Wildcard }, attribute(lite.Wildcard, "true")),
	number("liteQuota", -1, math.MaxInt32, func(g *group) int32 { return int32(lite.GroupOf(g).Quota) },
		func(g *group, n int32) { g.Attributes[lite.ClientQuota] = strconv.Itoa(int(n)) }),
	flag("liteResetOnTakeover", func(g *group) bool { return lite.GroupOf(g).ResetOnExclude },
		attribute(lite.ResetOnExclude, "true")),
	flag("liteResetOnUnsubscribe", func(g *group) bool { return lite.GroupOf(g).ResetOnUnsubscribe },
		attribute(lite.ResetOnUnsubscribe, "true")),
}

// attribute returns a function that sets an attribute to value, or removes it.
func attribute(name, value string) func(*group, bool) {
	return func(g *group, on bool) {
		if delete(g.Attributes, name); on {
			g.Attributes[name] = value
		}
	}
}

func setLiteTopic(g *group, name string) error {
	if name != "" && service.CheckTopicName(name) != nil {
		return errors.New("must be the name of a topic")
	}
	attribute(lite.BindTopic, name)(g, name != "")
	return nil
}

func backoff(g *group) string {
	format := func(millis int64) string { return formatDuration(time.Duration(millis) * time.Millisecond) }
	if e, ok := delivery.Exponential(g); ok {
		return fmt.Sprintf("exponential(%s,%d,%s)", format(e.InitialMillis), e.Multiplier, format(e.MaxMillis))
	}
	var delays []string
	if p := g.RetryPolicy; p != nil && p.Type == "CUSTOMIZED" && p.Customized != nil && len(p.Customized.NextMillis) > 0 {
		for _, millis := range delivery.RetryDelays(g) {
			delays = append(delays, format(millis))
		}
	}
	return strings.Join(delays, ",")
}

// maxBackoffDelays limits the length of a list of retry delays.
const maxBackoffDelays = 100

var exponential = regexp.MustCompile(`(?i)^exponential *\((.*), *(\d{1,4}) *,(.*)\)$`)

func setBackoff(g *group, text string) error {
	parts, m := List(text), exponential.FindStringSubmatch(strings.TrimSpace(text))
	if m != nil {
		parts = []string{m[1], m[3]}
	}
	if len(parts) > maxBackoffDelays {
		return fmt.Errorf("it has %d delays, and the limit is %d", len(parts), maxBackoffDelays)
	}
	var delays []int64
	for _, part := range parts {
		d, err := parse.Duration(strings.TrimSpace(part))
		if err != nil || d < time.Millisecond {
			return errors.New("must be delays of at least 1ms, such as 1s,5s,1m or exponential(5s,2,2h)")
		}
		delays = append(delays, d.Milliseconds())
	}
	switch {
	case m != nil:
		multiplier, _ := strconv.ParseInt(m[2], 10, 64) // the pattern allows only digits
		if multiplier < 1 || delays[1] < delays[0] {
			return errors.New("the multiplier must be at least 1, and the longest delay at least the first")
		}
		g.RetryPolicy = &catalog.RetryPolicy{Type: "EXPONENTIAL",
			Exponential: &catalog.ExponentialRetryPolicy{InitialMillis: delays[0], MaxMillis: delays[1], Multiplier: multiplier}}
	case len(delays) > 0:
		g.RetryPolicy = &catalog.RetryPolicy{Type: "CUSTOMIZED", Customized: &catalog.CustomizedRetryPolicy{NextMillis: delays}}
	default:
		g.RetryPolicy = nil
	}
	return nil
}

func (s *snapshot) groupKind() kind[group] {
	return kind[group]{
		name: KindGroup, settings: groupSettings, limit: service.GroupsMax, initial: catalog.NewGroup,
		checkName: checkGroupName, review: reviewGroup, put: s.putGroup,
		clone: func(g group) group {
			g.Attributes = cloneAttributes(g.Attributes)
			return g
		},
	}
}

func checkGroupName(name string) error {
	if IsReservedGroup(name) {
		return errors.New("the name is reserved")
	}
	if len(name) > MaxGroupName || service.CheckGroupName(name) != nil {
		return invalidName(name, MaxGroupName)
	}
	return nil
}

// CheckOrderByKey rejects a change after which order by key would be set without effect. old is nil for a new group.
func CheckOrderByKey(old, next *catalog.Group) error {
	if next.OrdersByKey() && !next.ConsumeMessageOrderly {
		return errors.New("orderByKey also needs ordered: true")
	}
	onLite := func(g *group) bool { return g != nil && g.OrdersByKey() && g.Attributes[lite.BindTopic] != "" }
	if onLite(next) && !onLite(old) {
		return errors.New("orderByKey does not apply to lite topics, which are already ordered separately")
	}
	return nil
}

func reviewGroup(step *Step, _ Values, _ string, old, next *group) error {
	if err := CheckOrderByKey(old, next); err != nil {
		return parse.InField("orderByKey", err)
	}
	if old != nil && (old.ConsumeEnable && !next.ConsumeEnable || old.ConsumeBroadcastEnable && !next.ConsumeBroadcastEnable) {
		warn(step, WarnClientsRejected)
	}
	return nil
}

func (s *snapshot) putGroup(in *inspect.BrokerGroup, _ string, old, next *group) error {
	g := *next
	g.Attributes = cloneAttributes(next.Attributes)
	if old != nil {
		for name := range old.Attributes {
			if _, kept := next.Attributes[name]; !kept {
				g.Attributes["-"+name] = "" // the broker keeps attributes that a request does not mention
			}
		}
	}
	return s.client.PutGroupIn(in, &g)
}
