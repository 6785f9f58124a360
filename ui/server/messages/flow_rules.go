package messages

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/call"
)

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// ruleOf returns the alert rule that expects every key to reach a step, or nil if no rule can. It also returns the name of an existing
// rule with that expectation.
func ruleOf(c *call.Call, r *flows.Row) (rule *policy.Rule, existing string) {
	// The usual time is too tight for an alert: a restart of the consumer must not miss it.
	within := max(5*time.Minute, (2 * time.Duration(r.UsualMicros) * time.Microsecond).Round(time.Minute))
	if !r.IsReliable() || r.ByTrace || len(r.Alternatives) > 0 || r.HasMixedKeys() || r.PrefixChanges != "" || within > time.Hour {
		return nil, ""
	}
	name := fmt.Sprintf("flow-%.16s-%.16s-%04x", r.From.Topic, r.Step.Topic, uint16(trail.KeyHash(r.From.String()+" "+r.Step.String())))
	rule = &policy.Rule{Name: notInName.ReplaceAllString(strings.ToLower(name), "-"), Type: policy.TypeTrail, Event: policy.EventUnmatched,
		Topic: r.From.Topic, Tag: r.From.Tag, OtherTopic: r.Step.Topic,
		OtherTag: r.Step.Tag, KeyPrefix: r.KeyPrefix, IDField: r.IDField, OtherIDField: r.NextIDField,
		Within: fmt.Sprintf("%.0fm", within.Minutes()), Window: "15m", Threshold: "1%"}
	for _, other := range policy.Load(c.Registry.Current()).Rules {
		if other.Event == rule.Event && other.Topic == rule.Topic && other.Tag == rule.Tag && other.OtherTopic == rule.OtherTopic &&
			other.OtherTag == rule.OtherTag && other.FollowsIDs() == rule.FollowsIDs() && !other.Off && (c.Team == nil || c.Team.IsMember(other.Share)) {
			return rule, other.Name
		}
	}
	return rule, ""
}
