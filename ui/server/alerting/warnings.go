package alerting

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// warner returns a function that describes a likely mistake in a valid edit of state, or returns "".
func warner(c *call.Call, state *registry.State) func(*registry.Edit) string {
	owners := sync.OnceValue(func() []string { return slices.AppendSeq(state.Owners(), maps.Keys(state.Teams())) })
	unknownTeam := func(patterns ...string) string {
		for _, pattern := range patterns {
			if pattern != "" && !slices.ContainsFunc(owners(), func(team string) bool { return policy.Glob(pattern, team) }) {
				return fmt.Sprintf("no topic or consumer group belongs to the team %q", pattern)
			}
		}
		return ""
	}
	return func(e *registry.Edit) string {
		edited := &registry.Object{Spec: e.Spec}
		switch {
		case len(e.Spec) == 0:
			return ""
		case e.Kind == policy.KindRule:
			r := sources.SpecOf[policy.Rule](edited)
			return cmp.Or(unknownName(c, &r), unknownTeam(r.Team), mismatch(c, state, &r))
		case e.Kind == policy.KindSilence:
			return unknownTeam(sources.SpecOf[policy.Silence](edited).Match.Teams...)
		}
		stored, _ := state.Get(e.Kind, e.Name)
		old, r := sources.SpecOf[policy.StoredReceiver](&stored), sources.SpecOf[policy.StoredReceiver](edited)
		if len(old.Secret) > 0 && len(r.Secret) == 0 && old.Host != r.Host {
			return "its secret was removed, because the host changed"
		}
		return unknownTeam(r.Match.Teams...)
	}
}

// mismatch reports a consumer group that a rule names in full, but that has another team or does not read the topic.
func mismatch(c *call.Call, state *registry.State, r *policy.Rule) string {
	if r.Group == "" {
		return ""
	}
	g, ok := c.Broker.InspectGroup(r.Group)
	switch {
	case !ok:
		return ""
	case r.Team != "" && state.Owner(registry.KindGroup, r.Group) != r.Team:
		return fmt.Sprintf("the rule matches nothing, because %q does not belong to the team %q", r.Group, r.Team)
	case r.Topic != "" && len(call.TopicsOf(&g)) > 0 &&
		!slices.ContainsFunc(call.TopicsOf(&g), func(topic string) bool { return policy.Glob(r.Topic, topic) }):
		return fmt.Sprintf("%q reads other topics, but not %q", r.Group, r.Topic)
	}
	return ""
}

// unknownName reports a topic or consumer group that a rule names in full, but that this node does not know.
func unknownName(c *call.Call, r *policy.Rule) string {
	for _, topic := range []string{r.Topic, r.OtherTopic} {
		if topic == "" || strings.Contains(topic, "*") {
			continue
		}
		if _, ok := c.Broker.InspectTopic(topic); !ok {
			return fmt.Sprintf("this node knows no topic %q", topic)
		}
	}
	if r.Group != "" && !strings.Contains(r.Group, "*") {
		if _, ok := c.Broker.InspectGroup(r.Group); !ok {
			return fmt.Sprintf("this node knows no consumer group %q", r.Group)
		}
	}
	return ""
}
