package lite

import (
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

// Attributes of consumer groups (org.apache.rocketmq.common.SubscriptionGroupAttributes).
const (
	BindTopic          = "lite.bind.topic"
	Model              = "lite.sub.model"
	ModelShared        = "Shared"
	ModelExclusive     = "Exclusive"
	ResetOnExclude     = "lite.sub.reset.offset.exclusive"
	ResetOnUnsubscribe = "lite.sub.reset.offset.unsubscribe"
	ClientQuota        = "lite.sub.client.quota"
	ClientEvents       = "lite.sub.client.max.event.cnt"
	Wildcard           = "lite.sub.wildcard"
)

const (
	clientQuota = 2000
	// so many more than its quota a client may have: it counts them itself, and may be late (ClientProcessor)
	quotaSlack = 300
)

// Group is what a consumer group's attributes say of lite topics.
type Group struct {
	Parent             string // to whose lite topics it subscribes; "": it is a group as others
	Exclusive          bool   // a lite topic has one client: the one that subscribed last
	Wildcard           bool
	Quota              int // lite topics of one client
	ResetOnExclude     bool
	ResetOnUnsubscribe bool
}

// GroupOf reads them.
func GroupOf(g *catalog.Group) Group {
	a := g.Attributes
	_, wildcard := a[Wildcard]
	l := Group{Parent: a[BindTopic], Exclusive: a[Model] == ModelExclusive, Wildcard: wildcard, Quota: clientQuota,
		ResetOnExclude: isTrue(a[ResetOnExclude]), ResetOnUnsubscribe: isTrue(a[ResetOnUnsubscribe])}
	if len(a) == 0 {
		return l
	}
	if n, err := strconv.ParseInt(a[ClientQuota], 10, 32); err == nil {
		l.Quota = int(n)
	}
	return l
}

func isTrue(text string) bool { return strings.EqualFold(text, "true") }

// Names of lite topics (org.apache.rocketmq.proxy.grpc.v2.common.GrpcValidator.validateLiteTopic).
const NameMax = 64 // bytes

// CheckName says why a lite topic cannot have a name; "": it can.
func CheckName(name string) string {
	if strings.TrimSpace(name) == "" {
		return "lite topic cannot be the char sequence of whitespace"
	}
	if len(name) > NameMax {
		return "lite topic exceed the max size " + strconv.Itoa(NameMax) + ": it has " + strconv.Itoa(len(name)) +
			" bytes"
	}
	for _, c := range []byte(name) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' {
			continue
		}
		return "lite topic can only contain alphanumeric characters, hyphens(-), and underscores(_): it is " +
			strconv.Quote(name)
	}
	return ""
}
