package migrate

import (
	"cmp"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// compareGroups compares each consumer group in from, the merged settings of some Apache brokers, with each broker group's copy.
func (s *session) compareGroups(from *admin.Settings, brokers []*server) (all groupChanges, err error) {
	state, varies := s.Registry.Current(), map[string]bool{}
	if slices.ContainsFunc(names(from.Groups), func(name string) bool { return from.Groups[name].Differs }) {
		if varies, err = varyingGroups(from, brokers); err != nil {
			return nil, err
		}
	}
	for _, b := range s.own {
		here, err := settings(b)
		if err != nil {
			return nil, err
		}
		for _, name := range names(from.Groups) {
			var ours *catalog.Group
			if g := here.Groups[name]; g != nil {
				ours = &g.Value
			}
			base, _ := load[groupValues](state, kindGroup, name)
			c := mergeGroup(from.Groups[name].Value, ours, base)
			c.broker, c.varies = b.name, varies[name]
			all = append(all, c)
		}
	}
	return all, nil
}

// varyingGroups returns the groups whose settings differ between the Apache brokers in a way that affects consumers.
func varyingGroups(merged *admin.Settings, brokers []*server) (map[string]bool, error) {
	varies := map[string]bool{}
	for _, b := range brokers {
		one, err := settings(b)
		if err != nil {
			return nil, err
		}
		for name, g := range one.Groups {
			if first := merged.Groups[name]; first != nil && !maps.Equal(valuesOf(g.Value), valuesOf(first.Value)) {
				varies[name] = true
			}
		}
	}
	return varies, nil
}

// copyGroups makes the changes, and then records what was copied.
func (s *session) copyGroups(changes groupChanges) error {
	copied := map[string]groupValues{}
	for _, c := range changes {
		copied[c.merged.Name] = c.theirs
		if c.missing || len(c.behind) > 0 {
			i := slices.IndexFunc(s.own, func(b *server) bool { return b.name == c.broker })
			if err := cmp.Or(s.ctx.Err(), s.Own.PutGroupIn(&s.groups[i], &c.merged)); err != nil {
				return err
			}
		}
	}
	var edits []registry.Edit
	for name, values := range copied {
		if base, version := load[groupValues](s.Registry.Current(), kindGroup, name); !maps.Equal(base, values) {
			edits = append(edits, edit(kindGroup, name, version, values))
		}
	}
	if len(edits) == 0 {
		return nil
	}
	return s.save(s.ctx, Actor, edits...)
}

// createGroups creates the consumer groups that this cluster lacks. All of them must exist before the first topic is
// announced, because a client's heartbeat would create each of its groups with default settings.
func (s *session) createGroups(from *admin.Settings) error {
	changes, err := s.compareGroups(from, s.old)
	if err != nil {
		return err
	}
	return s.copyGroups(slices.DeleteFunc(changes, func(c groupChange) bool { return !c.missing }))
}

// planGroups makes the step copy the groups as they now are on Apache.
func (p *plan) planGroups(from *admin.Settings) error {
	changes, err := p.compareGroups(from, p.old)
	risks, notes := changes.plan()
	p.weigh(risks...)
	p.add(notes...)
	p.prepare = func() error { return p.copyGroups(changes) }
	return err
}

// forbiddenReaders returns, by topic, the groups that an Apache broker of version 5 forbids to read it.
func (s *session) forbiddenReaders() (map[string][]string, error) {
	byTopic := map[string][]string{}
	for _, b := range s.old {
		var all struct{ ForbiddenTable map[string]map[string]int32 }
		if err := b.get(&all, wire.AllGroupConfig); err != nil {
			return nil, err
		}
		for _, group := range names(all.ForbiddenTable) {
			for topic, perm := range all.ForbiddenTable[group] {
				if perm&catalog.PermRead != 0 {
					byTopic[topic] = append(byTopic[topic], group)
				}
			}
		}
	}
	return byTopic, nil
}

// noteLive remembers a group if it is running on Apache.
func (s *session) noteLive(group string, runs bool) {
	if !runs || service.IsSystemGroup(group) {
		return
	}
	if s.live == nil {
		s.live = map[string]bool{}
	}
	s.live[group] = true
}

// recordLive stores that the groups that were found running have had consumers. If those never reach this cluster, the groups
// would otherwise count as unused, and nobody would be notified.
func (s *session) recordLive() error {
	edits := s.Registry.Current().SeenEdits(names(s.live)...)
	if len(edits) == 0 {
		return nil
	}
	return s.save(s.ctx, Actor, edits...)
}
