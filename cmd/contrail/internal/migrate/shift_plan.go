package migrate

import (
	"cmp"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/setting"
)

// commitInterval is how often a consumer reports its offsets by default.
const commitInterval = 5 * time.Second

// shift plans the steps shift and back.
func (p *plan) shift() error {
	if err := p.loadTopicsFor(p.step.Topics...); err != nil {
		return err
	}
	all, err := settings(p.old...)
	if err != nil {
		return err
	}
	topics := slices.Compact(slices.Sorted(slices.Values(p.step.Topics)))
	moving := len(topics)
	for _, o := range p.state.List(kindTopic) {
		if t, _ := load[topic](p.state, kindTopic, o.Name); t.Phase != "" && !slices.Contains(topics, o.Name) {
			moving++
		}
	}
	if moving > maxMoving {
		return blocker("too-many-topics", "count", moving, "limit", maxMoving)
	}
	for _, name := range topics {
		if err := p.shiftTopic(&all, name); err != nil {
			p.add(noteOf(err))
		}
	}
	return nil
}

func (p *plan) shiftTopic(all *admin.Settings, name string) error {
	if err := p.checkRoute(all, name); err != nil {
		return err
	}
	t, version := load[topic](p.Registry.Current(), kindTopic, name)
	before := t
	t.Type, t.Ignore, t.GaveUp = setting.MessageType(&all.Topics[name].Value), p.step.IgnoreGroups, note{}
	t.MaxPause, t.Target, t.Wanted = cmp.Or(millis(p.step.MaxPauseMillis), DefaultMaxPause), 0, nil
	if t.Phase != "" { // a repeated command keeps the options of the running one
		t.MaxPause = cmp.Or(millis(p.step.MaxPauseMillis), before.MaxPause)
		if len(t.Ignore) == 0 {
			t.Ignore = before.Ignore
		}
	}
	if p.step.Step == "shift" {
		if err := p.chooseTarget(all, name, &t); err != nil {
			return err
		}
	} else if p.src.Finished = false; !t.Listed && t.Phase == "" {
		p.add(info("unchanged", "topic", name))
		return nil
	}
	undone := t.shifted() && slices.ContainsFunc(p.old, func(b *server) bool { return writable(b.topics[name]) })
	switch {
	case t.Phase != "" && t.Target == before.Target, t.Phase == pausing && t.Narrow != "":
		p.add(info("resume", "topic", name))
	case t.Target == t.Share && !(t.Ordered && undone): // this cancels a shift, or repairs permissions that were changed by hand
		t.enter(opening)
		p.add(info("keep", "topic", name, "share", t.Share))
	case t.Ordered:
		if err := p.planPause(name, &t); err != nil {
			return err
		}
	case t.Target == 0:
		t.enter(opening)
		p.add(info("back", "topic", name, "wait", p.src.routeWait()))
	case t.Target == 100:
		t.enter(preparing)
		p.add(info("shift-all", "topic", name, "wait", 3*p.src.routeWait()))
	default:
		t.enter(preparing)
		p.add(info("shift-share", "topic", name, "share", t.Target, "wait", 3*p.src.routeWait()))
	}
	p.src.Finished = p.src.Finished && t.Phase != preparing
	if !t.Listed && t.Target > 0 {
		p.add(warning("rebalance"))
		if l, err := backlogOf(p.own, name, nil); err != nil {
			return err
		} else if l.end > 0 {
			p.add(warning("has-messages", "topic", name))
		}
	}
	p.edits = append(p.edits, edit(kindTopic, name, version, t))
	return nil
}

// checkRoute returns an error unless a change of permissions in this Apache cluster moves all of a topic's producers.
func (p *plan) checkRoute(all *admin.Settings, name string) error {
	if all.Topics[name] == nil {
		return blocker("no-topic", "topic", name, "cluster", p.src.Cluster)
	}
	var route namesrv.Route
	if err := p.nameServers[0].get(&route, wire.RouteInfo, "topic", name); err != nil {
		return err
	}
	if !movable(all, name) || route.OrderConf != "" {
		return blocker("unsupported-topic", "topic", name)
	}
	if _, queues := p.senders(name); queues == 0 {
		return blocker("not-writable", "topic", name)
	}
	return p.checkShared(name, &route)
}

func (p *plan) checkShared(name string, route *namesrv.Route) error {
	for _, b := range route.Brokers {
		if b.Cluster != p.src.Cluster && !p.isOwn(b) {
			return blocker("shared-topic", "topic", name, "cluster", b.Cluster)
		}
	}
	return nil
}

// chooseTarget decides whether a topic is ordered, and which of Contrail's queues get its sends.
func (p *plan) chooseTarget(all *admin.Settings, name string, t *topic) error {
	switch stated := p.step.Ordered; {
	case t.Share > 0 || t.Phase != "":
		if stated != nil && *stated != t.Ordered {
			return blocker("order-fixed", "topic", name)
		}
	case stated != nil:
		t.Ordered = *stated
	case !t.Ordered:
		ordered, known, err := p.needsOrder(all, name)
		if t.Ordered = ordered; err != nil {
			return err
		} else if !known {
			return blocker("order-unknown", "topic", name)
		}
	}
	if t.Target = cmp.Or(p.step.Share, 100); t.Target == 100 {
		return nil
	}
	if t.Ordered {
		return blocker("ordered-share", "topic", name)
	}
	available := map[string]int32{}
	for _, b := range p.own {
		available[b.name] = cmp.Or(b.topics[name].WriteQueues, all.Topics[name].Value.WriteQueues)
	}
	_, old := p.senders(name)
	t.Wanted, t.Target = divide(t.Target, old, available)
	return nil
}

// divide chooses how many of the available queues to open beside the old ones, so that they get the share of the sends
// that is closest to the wanted percentage. It opens at least one, and returns the percentage that results.
func divide(percent int, old int32, available map[string]int32) (map[string]int32, int) {
	share := func(n int32) float64 { return 100 * float64(n) / float64(n+old) }
	open, n := map[string]int32{}, int32(0)
	for before := int32(-1); n > before; {
		before = n
		for _, group := range names(available) {
			if open[group] < available[group] && (n == 0 || share(n)+share(n+1) < 2*float64(percent)) {
				open[group]++
				n++
			}
		}
	}
	return open, min(99, max(1, int(math.Round(share(n)))))
}

// needsOrder reports whether a topic is consumed in order. Only a running consumer can prove that it is not.
func (p *plan) needsOrder(all *admin.Settings, name string) (ordered, known bool, err error) {
	if c := &all.Topics[name].Value; c.Order || setting.MessageType(c) == "FIFO" {
		return true, true, nil
	}
	answered := map[string]bool{}
	for _, b := range holders(p.old, name) {
		readers, err := b.readers(name, p.step.IgnoreGroups)
		if err != nil {
			return false, false, err
		}
		for _, r := range readers {
			var said report
			if len(r.Clients) > 0 && !answered[r.name] {
				said, _ = b.report(r.name, r.Clients[0].ID) // without a report, the order stays unknown
			}
			if g := all.Groups[r.name]; said.ordered || g != nil && g.Value.ConsumeMessageOrderly {
				return true, true, nil
			}
			answered[r.name] = answered[r.name] || said.orderKnown
		}
	}
	return false, len(answered) > 0 && !slices.ContainsFunc(names(answered), func(g string) bool { return !answered[g] }), nil
}

// planPause plans the move of an ordered topic in either direction.
func (p *plan) planPause(name string, t *topic) error {
	pause := p.src.routeWait() + 2*commitInterval
	if t.MaxPause < pause {
		return blocker("pause-too-short", "limit", t.MaxPause, "pause", pause)
	}
	origin, code := p.old, "shift-ordered"
	if t.enter(preparing); t.Target == 0 {
		origin, code = p.own, "back-ordered"
		t.enter(pausing)
	}
	l, err := backlogOf(origin, name, t.Ignore)
	if err != nil {
		return err
	}
	if len(l.offline) > 0 { // consumers behind Apache's proxy also look like this
		p.add(warning("offline-backlog", "topic", name, "groups", list(l.offline)))
	}
	t.Home = cmp.Or(t.Home, p.own[crc32.ChecksumIEEE([]byte(name))%uint32(len(p.own))].name)
	senders, _ := p.senders(name)
	if t.Narrow = ""; len(senders) > 1 && senders[0].before("V5_0_0") {
		t.Narrow = senders[0].name
		p.add(warning("narrow", "topic", name, "broker", t.Narrow))
	} else {
		p.add(warning("pause-limit", "limit", t.MaxPause))
	}
	p.add(info(code, "topic", name, "pause", pause, "backlog", l.total, "home", t.Home))
	return nil
}

func (t *topic) enter(phase string) {
	if t.Phase, t.Began, t.Note = phase, time.Now(), (note{}); phase == opening {
		t.Share = t.Target
	}
}
