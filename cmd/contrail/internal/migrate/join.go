package migrate

import (
	"cmp"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/ui/api"
)

// compare notes what prevents a join and what will behave differently, and returns the Apache cluster's settings.
func (p *plan) compare() (all admin.Settings, err error) {
	for _, name := range names(p.registered.Brokers) {
		if b := p.registered.Brokers[name]; !p.isOwn(b) {
			if b.Cluster == p.Cluster {
				p.add(blocker("cluster-clash", "cluster", b.Cluster))
			}
			if slices.Contains(manage.GroupNames(p.groups), name) {
				p.add(blocker("broker-clash", "broker", name))
			}
		}
	}
	ours, err := p.own[0].config()
	if err != nil {
		return all, err
	}
	for _, b := range p.old {
		theirs, err := b.config()
		if err != nil {
			return all, err
		}
		p.add(info("broker", "broker", b.name, "address", b.client.Addr, "version", wire.VersionName(b.version.Load())))
		if used := theirs["namesrvAddr"]; len(admin.Addresses(used)) > len(p.nameServers) {
			p.add(blocker("name-servers-missing", "broker", b.name, "servers", used))
		}
		for _, name := range rocketmq.DifferentSettings(theirs, ours) {
			p.add(warning("setting-differs", "name", name, "theirs", theirs[name], "ours", ours[name],
				"setting", remoting.EquivalentSetting(name)))
		}
	}
	if p.Enforces {
		p.add(warning("users-needed"))
	} else if p.src.AccessKey != "" {
		p.add(warning("access-open"))
	}
	if all, err = settings(p.old...); err != nil {
		return all, err
	}
	for _, name := range names(all.Topics) {
		if !movable(&all, name) {
			p.add(warning("unsupported-topic", "topic", name))
		}
		for _, text := range all.Topics[name].Value.IgnoredAttributes() {
			p.add(warning("ignored-attribute", "topic", name, "attribute", text))
		}
	}
	return all, loadTopics(p.old, p.own)
}

// movable reports whether a topic's clients follow its route, and its backlog can be measured.
func movable(all *admin.Settings, name string) bool {
	kind := setting.MessageType(&all.Topics[name].Value)
	return !all.Static[name] && kind != "LITE" && slices.Contains(setting.MessageTypes, kind)
}

func (p *plan) check() error {
	all, err := p.compare()
	if err != nil {
		return err
	}
	p.out.Topics = make([]api.MigrationTopic, len(all.Topics))
	var g errgroup.Group
	g.SetLimit(workers)
	for i, name := range names(all.Topics) {
		g.Go(func() error {
			t, _ := load[topic](p.state, kindTopic, name)
			ordered, known, err := p.needsOrder(&all, name)
			t.Type, t.Ordered = setting.MessageType(&all.Topics[name].Value), t.Ordered || ordered
			if p.out.Topics[i] = t.public(name); !known && !t.Listed {
				p.out.Topics[i].Note = warning("order-unknown", "topic", name).public()
			}
			return err
		})
	}
	return cmp.Or(g.Wait(), p.listClients(names(all.Groups)))
}

func (p *plan) listClients(groups []string) error {
	seen := map[api.MigrationClient]bool{}
	add := func(role, group string, clients []connection) {
		for _, c := range clients {
			seen[api.MigrationClient{Role: role, Group: group, ID: c.ID, Language: c.Language, Version: wire.VersionName(c.Version)}] = true
		}
	}
	for _, b := range p.old {
		for _, group := range groups {
			r, err := b.reader(group)
			if err != nil {
				return err
			}
			add("consumer", group, r.Clients)
		}
		var producers struct{ Data map[string][]connection }
		if err := b.get(&producers, wire.AllProducers); err != nil {
			p.add(warning("producers-unknown", "broker", b.name, "error", err.Error()))
		}
		delete(producers.Data, "CLIENT_INNER_PRODUCER")
		for group, clients := range producers.Data {
			add("producer", group, clients)
		}
	}
	p.out.Clients = slices.SortedFunc(maps.Keys(seen), func(a, b api.MigrationClient) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Group, b.Group), cmp.Compare(a.ID, b.ID))
	})
	p.add(warning("proxy-clients"))
	return nil
}

func (p *plan) join() error {
	all, err := p.compare()
	if err != nil {
		return err
	}
	stored, _ := loadSource(p.state)
	if p.anyListed() && stored.NameServers != p.src.NameServers && !slices.ContainsFunc(slices.Collect(maps.Values(p.registered.Brokers)), p.isOwn) {
		return blocker("other-name-servers", "servers", stored.NameServers)
	}
	for name, c := range all.Topics {
		if _, known := p.state.Get(kindTopic, name); !known {
			p.edits = append(p.edits, edit(kindTopic, name, 0, topic{Type: setting.MessageType(&c.Value)}))
		}
	}
	if !p.out.Blocked {
		p.add(info("join", "groups", list(manage.GroupNames(p.groups)), "servers", p.src.NameServers))
	}
	p.prepare = func() error { return p.copyGroups(&all) }
	return nil
}

// copyGroups creates the consumer groups that this cluster lacks. All of them must exist before the first topic is
// announced, because a client's heartbeat would create each of its groups with default settings.
func (s *session) copyGroups(from *admin.Settings) error {
	for i, b := range s.own {
		here, err := settings(b)
		for name, g := range from.Groups {
			if err == nil && here.Groups[name] == nil {
				err = cmp.Or(s.ctx.Err(), s.Own.PutGroupIn(&s.groups[i], &g.Value))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
