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
	// quotaSlack is how far a client may exceed its quota. Clients enforce the quota themselves,
	// and their count may lag (ClientProcessor).
	quotaSlack = 300
)

// Group holds the lite topic settings from a consumer group's attributes.
type Group struct {
	Parent             string // parent topic that the group is bound to; empty for an ordinary group
	Exclusive          bool   // each lite topic has one consumer, the last to subscribe
	Wildcard           bool
	Quota              int // maximum number of lite topics per client
	ResetOnExclude     bool
	ResetOnUnsubscribe bool
}

// GroupOf parses the lite topic settings of g.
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

// NameMax is the maximum length of a lite topic's name, in bytes
// (org.apache.rocketmq.proxy.grpc.v2.common.GrpcValidator.validateLiteTopic).
const NameMax = 64

// CheckName returns the reason why name is not a valid lite topic name, or "" if it is valid.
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
