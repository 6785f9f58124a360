package call

import (
	"slices"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// ByTeam is the team filter of a list.
type ByTeam struct {
	Team string `query:"team" doc:"Filter by the team that owns the topic or consumer group."`
}

// Owner returns the team that owns a topic or consumer group, or "". kind is api.KindTopic or api.KindGroup. A retry or
// dead-letter topic belongs to the team of its consumer group.
func Owner(state *registry.State, kind, name string) string {
	if group, ok := message.OwnerOf(name); ok && kind == api.KindTopic {
		return state.Owner(registry.KindGroup, group)
	}
	return state.Owner(sources.RegistryKinds[kind], name)
}

// Selects reports whether no team is given, or the team owns one of the named topics or consumer groups.
func (f ByTeam) Selects(state *registry.State, kind string, names ...string) bool {
	return f.Team == "" || slices.ContainsFunc(names, func(name string) bool { return Owner(state, kind, name) == f.Team })
}
