package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/ui/api"
)

// A move runs one phase of a topic's shift. Its waits are measured on this node, and start again after an error.
type move struct {
	session
	topic
	name    string
	version uint64
}

var (
	errSuperseded = errors.New("another request or another node has taken over")
	errOverdue    = errors.New("the pause has reached its limit")
)

var phases = map[string]func(*move) (next string, err error){preparing: (*move).prepare, announcing: (*move).announce,
	pausing: (*move).pause, opening: (*move).open, closing: (*move).closeOrigin}

// runShift runs the topic's current phase, and stores the next one or the reason for a failure.
func (e *Engine) runShift(ctx context.Context, name string) {
	state := e.Registry.Current()
	m := &move{session: session{Engine: e, ctx: ctx}, name: name}
	defer m.close()
	m.src, _ = loadSource(state)
	m.topic, m.version = load[topic](state, kindTopic, name)
	if phases[m.Phase] == nil {
		return
	}
	m.reopening = m.Phase == opening || m.Phase == closing && m.Target == 0
	next, err := "", m.connect()
	if err == nil && m.Target == 100 {
		err = m.loadTopicsFor()
	} else if err == nil {
		err = m.loadTopicsFor(name)
	}
	if err == nil {
		next, err = phases[m.Phase](m)
	}
	if errors.Is(err, errSuperseded) {
		return
	}
	if err != nil && !errors.Is(err, errOverdue) {
		m.Note = noteOf(err)
	}
	if err == nil {
		e.Log.Info("migration: phase complete", "topic", name, "phase", m.Phase, "target", m.Target)
		m.enter(next)
	} else if m.overdue() {
		m.Target, m.GaveUp = m.Share, blocker("gave-up", "limit", m.MaxPause, "reason", m.Note.Code)
		for name, value := range m.Note.Values {
			m.GaveUp.Values[name] = value
		}
		m.enter(opening)
	}
	if m.store() != nil || err != nil { // the phase runs again
		sleep(ctx, 2*tick)
	}
}

func (m *move) overdue() bool {
	return m.Phase == pausing && m.Narrow == "" && time.Since(m.Began) > m.MaxPause
}

// store saves the topic's state, and fails if this move is no longer responsible for it.
func (m *move) store() error {
	e := edit(kindTopic, m.name, m.version, m.topic)
	if !m.Leads() || m.save(m.ctx, Actor, e) != nil {
		return errSuperseded
	}
	o, _ := m.Registry.Current().Get(kindTopic, m.name)
	if m.version = o.Version; string(o.Spec) != string(e.Spec) {
		return errSuperseded
	}
	return nil
}

// await repeats check as long as it returns a note that is not a blocker, and shows that note in the status.
func (m *move) await(check func() error) error {
	for {
		err := check()
		n, ok := errors.AsType[note](err)
		if !ok || n.Level == api.NoteBlocker {
			return err
		}
		if m.Note = n; m.overdue() {
			return errOverdue
		}
		if m.store() != nil || !sleep(m.ctx, tick) {
			return errSuperseded
		}
	}
}

// awaitRoutes stores the topic, and waits until all name servers have had the expected route for some time.
func (m *move) awaitRoutes(wait time.Duration, waiting string) error {
	if err := m.store(); err != nil {
		return err
	}
	began := time.Now()
	since := began
	return m.await(func() error {
		for _, n := range m.nameServers {
			var route namesrv.Route
			if err := n.get(&route, wire.RouteInfo, "topic", m.name); err != nil {
				return err
			}
			if broker := m.wrongIn(&route); broker != "" {
				if since = time.Now(); since.Sub(began) > DefaultPoll+commitInterval { // every broker has registered again by now
					return blocker("route-pending", "server", n.name, "broker", broker)
				} else if since.Sub(began) < 4*tick {
					return info(m.Phase)
				}
				return info("route-pending", "server", n.name, "broker", broker)
			}
		}
		if time.Since(since) < wait {
			return info(waiting, "wait", wait)
		}
		return nil
	})
}

// wrongIn returns a broker whose entry in a route is not as expected, or "".
func (m *move) wrongIn(route *namesrv.Route) string {
	entries := map[string]namesrv.QueueData{}
	for _, q := range route.Queues {
		entries[q.Broker] = q
	}
	for _, b := range holders(m.old, m.name) {
		if q := entries[b.name]; (q.Perm^b.topics[m.name].Perm)&catalog.PermWrite != 0 {
			return b.name
		}
	}
	for _, b := range holders(m.own, m.name) {
		if q, want := entries[b.name], m.announced(b.name, b.topics[m.name]); m.Listed && (q.Perm != want.Perm || q.WriteQueues != want.WriteQueues) {
			return b.name
		}
	}
	return ""
}

func (m *move) prepare() (string, error) {
	all, err := settings(m.old...)
	if err != nil {
		return "", err
	}
	if all.Topics[m.name] == nil {
		m.Target, m.GaveUp = m.Share, blocker("no-topic", "topic", m.name, "cluster", m.src.Cluster)
		return "", nil
	}
	if err := m.copyGroups(&all); err != nil {
		return "", err
	}
	for i, b := range m.own {
		c, exists := b.topics[m.name]
		if !exists {
			c = all.Topics[m.name].Value
		}
		c.Perm |= catalog.PermRead | catalog.PermWrite
		if _, total := m.senders(m.name); m.Ordered && b.name == m.Home && !m.Listed {
			c.WriteQueues = min(max(c.WriteQueues, total), service.QueuesMax)
		} else if m.Ordered && b.name != m.Home { // Contrail's own name servers must later give producers the same queues
			l, err := backlogOf([]*server{b}, m.name, nil)
			if err != nil {
				return "", err
			}
			if c.Perm = catalog.PermRead; l.end == 0 {
				c.Perm = 0 // queues that stay empty would leave consumers idle
			}
		}
		c.ReadQueues = max(c.ReadQueues, c.WriteQueues)
		if err := m.Own.PutTopicIn(&m.groups[i], &c); err != nil {
			return "", err
		}
		b.topics[m.name] = c
	}
	if err := m.copyRequestModes(); err != nil {
		return "", err
	}
	return announcing, m.eachReader(m.seedOffsets)
}

// copyRequestModes makes the groups that pop the topic on Apache pop it here too.
func (m *move) copyRequestModes() error {
	for _, from := range holders(m.old, m.name) {
		var all struct {
			Modes map[string]map[string]json.RawMessage `json:"messageRequestModeMap"`
		}
		if from.before("V5_0_0") {
			continue
		}
		if err := from.get(&all, wire.AllRequestModes); err != nil {
			return err
		}
		for _, mode := range all.Modes[m.name] {
			for _, to := range m.own {
				if _, err := to.do(wire.SetRequestMode, mode); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// eachReader calls f for each group that reads the topic on Apache, and each broker group where it is readable here.
func (m *move) eachReader(f func(*reader, *server) error) error {
	seen := map[string]bool{}
	for _, from := range holders(m.old, m.name) {
		readers, err := from.readers(m.name, names(seen))
		for _, r := range readers {
			seen[r.name] = true
			for _, b := range m.own {
				if err == nil && b.topics[m.name].Perm&catalog.PermRead != 0 {
					err = f(&r, b)
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// seedOffsets makes a group start at the first message of each new queue, whatever its configured start position.
func (m *move) seedOffsets(r *reader, b *server) error {
	for q := int32(0); q < b.topics[m.name].ReadQueues && !r.broadcasts(); q++ {
		at, err := b.committed(r.name, m.name, q)
		if err == nil && at < 0 {
			_, err = b.do(wire.UpdateConsumerOffset, nil, "consumerGroup", r.name, "topic", m.name, "queueId", q, "commitOffset", 0)
		}
		if err != nil && !rejected(err, service.CodeSubscriptionGroupMissing) { // Apache keeps the offsets of deleted groups
			return err
		}
	}
	return nil
}

func (m *move) announce() (string, error) {
	wait := m.src.routeWait()
	if m.Listed = true; m.Open {
		wait = 0
	}
	if err := m.awaitRoutes(wait, "consumers-polling"); err != nil {
		return "", err
	}
	if err := m.await(func() error { return m.eachReader(m.arrived) }); err != nil {
		return "", err
	}
	if m.Ordered {
		return pausing, nil
	}
	return opening, nil
}

// arrived checks that a group's consumers can reach a broker group. A broadcasting consumer must also have taken its
// queues, because it starts at their end.
func (m *move) arrived(r *reader, b *server) error {
	if slices.Contains(m.Ignore, r.name) {
		return nil
	}
	here, err := b.reader(r.name)
	if err != nil {
		return err
	}
	for _, c := range r.Clients {
		ready := slices.ContainsFunc(here.Clients, func(h connection) bool { return h.ID == c.ID })
		if ready && r.broadcasts() {
			report, err := b.report(r.name, c.ID)
			if err != nil {
				return err
			}
			for q := range b.topics[m.name].ReadQueues {
				_, taken := report.offsets[service.QueueKey{Topic: m.name, Broker: b.name, QueueID: q}]
				ready = ready && taken
			}
		}
		if !ready {
			return info("consumer-missing", "group", r.name, "client", c.ID, "broker", b.name)
		}
	}
	return nil
}

// pause closes the origin and waits until it is drained. A broker accepts sends even to a topic that its route shows as
// read-only, so the producers must also have seen the route and fallen silent.
func (m *move) pause() (string, error) {
	origin := m.own
	if m.Open = false; m.Target == 100 || m.Narrow != "" {
		origin = slices.Concat(m.old, m.own)
		if err := m.closeApache(); err != nil {
			return "", err
		}
	}
	if err := m.awaitRoutes(m.src.routeWait(), "paused"); err != nil {
		return "", err
	}
	end, since := int64(-1), time.Now()
	return opening, m.await(func() error {
		l, err := backlogOf(origin, m.name, m.Ignore)
		if l.end != end {
			end, since = l.end, time.Now()
		}
		switch {
		case err != nil:
			return err
		case time.Since(since) < min(m.src.Poll, commitInterval):
			return info("awaiting-silence")
		case l.total > 0:
			return info("draining", "groups", list(names(l.groups)))
		}
		return nil
	})
}

func (m *move) open() (string, error) {
	if m.Target < 100 {
		if err := m.openApache(); err != nil {
			return "", err
		}
	}
	if m.Target > 0 {
		m.Open, m.Limits = true, m.Wanted
	}
	return closing, m.awaitRoutes(0, "")
}

func (m *move) closeOrigin() (string, error) {
	if m.Open = m.Target > 0; m.Target == 100 {
		if err := m.closeApache(); err != nil {
			return "", err
		}
	}
	if m.Ordered { // the pause has waited for the producers
		return "", nil
	}
	return "", m.awaitRoutes(m.src.routeWait(), "producers-polling")
}

// closeApache makes the topic read-only on the Apache brokers.
func (m *move) closeApache() error {
	brokers, _ := m.senders(m.name)
	open := 0
	for _, b := range brokers {
		if writable(b.topics[m.name]) {
			open++
		}
		if err := m.remember(b, m.name); err != nil {
			return err
		}
	}
	err := m.store()
	if err == nil && m.Ordered && open > 1 {
		err = m.switchRoute(brokers, catalog.PermWrite)
	}
	for _, b := range brokers {
		if c := b.topics[m.name]; err == nil {
			err = b.setPerm(c, c.Perm&^catalog.PermWrite)
		}
	}
	return err
}

// openApache undoes closeApache.
func (m *move) openApache() error {
	brokers, _ := m.senders(m.name)
	brokers = slices.DeleteFunc(brokers, func(b *server) bool {
		_, changed := m.Registry.Current().Get(kindUndo, undoName(m.name, b.name))
		return !changed || m.Ordered && m.Narrow != "" && b.name != m.Narrow
	})
	err := m.store()
	if err == nil && m.Ordered && len(brokers) > 1 {
		err = m.switchRoute(brokers, 0)
	}
	for _, b := range brokers {
		if err == nil {
			err = m.restore(b, m.name)
		}
	}
	return err
}

// switchRoute gives several brokers their original permission, less some bits, in one step on each name server. A producer
// that saw only some of them change would map its keys to other queues. Version 4 can only remove them all from
// the route, and they then register again.
func (m *move) switchRoute(brokers []*server, without int32) error {
	var route namesrv.Route
	for _, b := range brokers {
		c := m.original(b, m.name)
		route.Queues = append(route.Queues, namesrv.QueueData{Broker: b.name, Perm: c.Perm &^ without, ReadQueues: c.ReadQueues,
			WriteQueues: c.WriteQueues, SysFlag: c.SysFlag})
	}
	body, err := json.Marshal(route)
	for _, n := range m.nameServers {
		if err == nil && m.Narrow != "" {
			_, err = n.do(wire.DeleteTopicInNameServer, nil, "topic", m.name, "clusterName", m.src.Cluster)
		} else if err == nil {
			_, err = n.do(wire.RegisterTopic, body, "topic", m.name)
		}
	}
	return err
}
