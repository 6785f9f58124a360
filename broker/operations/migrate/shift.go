package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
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
	if err == nil {
		e.Log.Info("migration: phase complete", "topic", name, "phase", m.Phase, "target", m.Target)
	}
	m.advance(next, err, time.Now())
	if m.store() != nil || err != nil { // the phase runs again
		sleep(ctx, 2*tick)
	}
}

// store saves the topic's state, and fails if this move is no longer responsible for it.
func (m *move) store() error {
	e := edit(kindTopic, m.name, m.version, m.topic)
	if !m.Leads() || m.save(m.ctx, Actor, e) != nil {
		return errSuperseded
	}
	o, _ := m.Registry.Current().Get(kindTopic, m.name)
	m.version = o.Version
	if string(o.Spec) != string(e.Spec) {
		return errSuperseded
	}
	return nil
}

// await repeats check as long as it returns a note that is not a blocker, and shows that note in the status.
func (m *move) await(check func() error) error {
	for {
		err := check()
		if rejected := m.checkRejections(); rejected != nil {
			return rejected
		}
		n, ok := errors.AsType[note](err)
		if !ok || n.blocks() {
			return err
		}
		m.Note = n
		if m.overdue(time.Now()) {
			return errOverdue
		}
		if m.store() != nil || !sleep(m.ctx, tick) {
			return errSuperseded
		}
	}
}

// checkRejections returns a cutOff if Contrail has rejected one of the sends that the shift has brought to it.
func (m *move) checkRejections() error {
	if !m.watchesRejections() {
		return nil
	}
	report := m.readRejections()
	if n, found := report.of(m.name, &m.topic); found {
		return cutOff{n}
	}
	return nil
}

// awaitRoutes stores the topic, and waits until all name servers have had the expected route for some time.
func (m *move) awaitRoutes(wait time.Duration, waiting string) error {
	if err := m.store(); err != nil {
		return err
	}
	w := routeWatch{began: time.Now(), since: time.Now()}
	return m.await(func() error {
		for _, n := range m.nameServers {
			var route namesrv.Route
			if err := n.get(&route, wire.RouteInfo, "topic", m.name); err != nil {
				return err
			}
			if broker := m.wrongIn(&route, topicOn(m.old, m.name), topicOn(m.own, m.name)); broker != "" {
				return w.wrong(m.Phase, n.name, broker, time.Now())
			}
		}
		return w.right(wait, waiting, time.Now())
	})
}

// topicOn returns a topic's settings on those brokers that have it.
func topicOn(brokers []*server, name string) map[string]catalog.Topic {
	all := map[string]catalog.Topic{}
	for _, b := range holders(brokers, name) {
		all[b.name] = b.topics[name]
	}
	return all
}

func (m *move) prepare() (string, error) {
	all, err := settings(m.old...)
	if err != nil {
		return "", err
	}
	if all.Topics[m.name] == nil {
		m.Target, m.Outcome = m.Share, blocker("no-topic", "topic", m.name, "cluster", m.src.Cluster)
		return "", nil
	}
	if err := m.createGroups(&all); err != nil {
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
			c.Perm = catalog.PermRead
			if l.end == 0 {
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
	if err := m.eachReader(m.name, nil, m.seedOffsets); err != nil {
		return announcing, err
	}
	return announcing, m.recordLive()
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

// seedOffsets makes a group start at the first message of each new queue, whatever its configured start position.
func (m *move) seedOffsets(r *reader, b *server) error {
	m.noteLive(r.name, len(r.Clients) > 0)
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

// announce makes Contrail's queues readable, and waits until every running group reads them.
func (m *move) announce() (string, error) {
	wait := m.src.routeWait()
	m.Listed = true
	if m.Open {
		wait = 0
	}
	running := activity{}
	// Consumers behind Apache's proxy show only in their offsets, so note those before the wait.
	err := m.eachReader(m.name, m.Ignore, func(r *reader, _ *server) error { _, err := m.runs(r, running); return err })
	if err == nil {
		err = m.awaitRoutes(wait, "consumers-polling")
	}
	if err == nil {
		err = m.await(func() error {
			return m.eachReader(m.name, m.Ignore, func(r *reader, b *server) error {
				if runs, err := m.runs(r, running); !runs {
					return err
				}
				m.noteLive(r.name, true)
				return cmp.Or(m.recordLive(), m.arrived(r, b))
			})
		})
	}
	if err != nil || !m.Ordered {
		return opening, err
	}
	risks, err := m.pauseRisks() // a producer may have connected since the plan
	notes := m.src.weigh(risks, nil)
	if i := slices.IndexFunc(notes, note.blocks); i >= 0 {
		m.Target, m.Outcome = m.Share, notes[i]
		return "", nil
	}
	return pausing, err
}

// runs reports whether a group is reading the topic on Apache.
func (m *move) runs(r *reader, running activity) (bool, error) {
	if r.reads(m.name) {
		return true, nil
	}
	sum, err := m.progress(r.name, m.name)
	return err == nil && running.observe(r.name, sum, m.src.routeWait()+2*commitInterval, time.Now()), err
}

// arrived checks that all of a group's consumers can reach a broker group, and that they read each of the topic's queues there.
// Every broadcasting consumer must have taken all queues, because it starts at their end.
func (m *move) arrived(r *reader, b *server) error {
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
	q, err := m.firstUnread(r.name, b, m.name, m.Began)
	if q >= 0 {
		return info("queue-unread", "group", r.name, "broker", b.name, "queue", q)
	}
	return err
}

// pause closes the origin and waits until it is drained. A broker accepts sends even to a topic that its route shows as
// read-only, so the producers must also have seen the route and fallen silent.
func (m *move) pause() (string, error) {
	origin := m.own
	m.Open = false
	if m.Target == 100 || m.Narrow != "" {
		origin = slices.Concat(m.old, m.own)
		if err := m.closeApache(); err != nil {
			return "", err
		}
	}
	if err := m.awaitRoutes(m.src.routeWait(), "paused"); err != nil {
		return "", err
	}
	var d drain
	err := m.await(func() error {
		at, producer, err := arrivals(origin, m.name, d.ends)
		if err != nil {
			return err
		}
		l, err := backlogOf(origin, m.name, m.Ignore)
		if err != nil {
			return err
		}
		return d.observe(&m.src, at, producer, &l, time.Now())
	})
	if err == nil {
		m.Drained = d.ends
	}
	return opening, err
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
	if m.Watched && m.Target == 100 && !m.Ordered { // a rejected producer can still retry on Apache
		return closing, m.awaitRoutes(m.src.routeWait(), "trying")
	}
	return closing, m.awaitRoutes(0, "")
}

// closeOrigin completes the route, and then watches the origin for a producer that does not follow it.
func (m *move) closeOrigin() (string, error) {
	origin := m.own
	m.Open = m.Target > 0
	if m.Target == 100 {
		origin = m.old
		if err := m.closeApache(); err != nil {
			return "", err
		}
	}
	if m.Outcome.Code != "" { // the shift was abandoned
		return "", nil
	}
	at, watch := m.Drained, m.src.routeWait()
	if at == nil { // no pause has waited for the producers
		if err := m.awaitRoutes(m.src.routeWait(), "producers-polling"); err != nil || m.Target%100 != 0 {
			return "", err
		}
		watch = m.src.quiet()
	}
	until := time.Now().Add(watch)
	return "", m.await(func() error {
		now, producer, err := arrivals(origin, m.name, at)
		at = now
		if err != nil {
			return err
		}
		return m.watchOrigin(producer, until, time.Now())
	})
}
