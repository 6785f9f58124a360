package migrate

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/ui/api"
)

// Values of api.MigrationBroker.State.
const (
	stateEmpty   = "empty"
	stateInUse   = "in-use"
	stateUnknown = "unknown"
)

// remains describes what an Apache broker still holds.
type remains struct {
	api.MigrationBroker
	open, lagging, unread []string // topics with producers, groups with a backlog, and topics without a group
	end                   int64    // sum of the end offsets of the applications' queues
	lastDue               int64    // of the scheduled messages without a copy, in Unix ms
	firstTwice            int64    // earliest due time of a message that has a copy and is not canceled
}

// userTopics returns a broker's application and retry topics, and those to which producers may still send.
func (s *session) userTopics(b *server) (all, open []string, err error) {
	user, err := settings(b)
	for _, name := range names(b.topics) {
		if user.Topics[name] != nil || strings.HasPrefix(name, message.RetryPrefix) {
			all = append(all, name)
		}
		if t, _ := load[topic](s.Registry.Current(), kindTopic, name); user.Topics[name] != nil && (writable(b.topics[name]) || t.Phase != "") {
			open = append(open, name)
		}
	}
	return all, open, err
}

// survey counts what a broker holds, in the order in which messages pass through it.
func (p *plan) survey(b *server) (r remains, err error) {
	r.Name, r.State = b.name, stateUnknown
	if err := b.loadTopics(); err != nil {
		return r, err
	}
	var topics []string
	if topics, r.open, err = p.userTopics(b); err != nil {
		return r, err
	}
	r.Writable = int64(len(r.open))
	from, to, err := b.span(txn.HalfTopic, 0)
	if err == nil {
		r.Transactions, err = b.lag(&reader{name: "CID_RMQ_SYS_TRANS"}, txn.HalfTopic, map[int32][2]int64{0: {from, to}})
	}
	if err == nil {
		err = cmp.Or(p.countHeld(b, &r), p.countPopped(b, &r))
	}
	if err != nil {
		return r, err
	}
	for _, name := range topics {
		l, err := backlogOf([]*server{b}, name, p.step.IgnoreGroups)
		if err != nil {
			return r, err
		}
		r.Backlog, r.end, r.lagging = r.Backlog+l.total, r.end+l.end, append(r.lagging, names(l.groups)...)
		if l.unread {
			r.unread = append(r.unread, name)
		}
	}
	carried, err := b.deadLetterTopics()
	for _, name := range names(b.topics) {
		if err == nil && (name == txn.DiscardTopic || strings.HasPrefix(name, message.DeadPrefix) && !slices.Contains(carried, name)) {
			if from, to, err = b.span(name, 0); to > from {
				r.unread = append(r.unread, name)
			}
		}
	}
	if err != nil {
		return r, err
	}
	if r.State = stateInUse; r.Writable+r.Transactions+r.Scheduled+r.Backlog+r.DeadLetters == 0 {
		r.State = stateEmpty
	}
	return r, nil
}

// countHeld counts the scheduled messages and dead letters that have no copy here.
func (p *plan) countHeld(b *server, r *remains) error {
	var mu sync.Mutex
	count := func(h *held) error {
		copied, err := p.hasCopy(b, h)
		if errors.Is(err, errSharedID) { // it counts as not copied
			err = nil
		}
		mu.Lock()
		defer mu.Unlock()
		switch {
		case copied && h.due != 0:
			r.firstTwice = min(cmp.Or(r.firstTwice, h.due), h.due)
		case h.due != 0:
			r.Scheduled, r.lastDue = r.Scheduled+1, max(r.lastDue, h.due)
		case !copied:
			r.DeadLetters++
		}
		return err
	}
	if err := concurrently(b.eachScheduled, count); err != nil {
		return err
	}
	topics, err := b.deadLetterTopics()
	for _, name := range topics {
		switch {
		case err != nil || slices.Contains(p.step.IgnoreGroups, name[len(message.DeadPrefix):]):
		case b.topics[name].Perm&catalog.PermRead == 0:
			var from, to int64
			from, to, err = b.span(name, 0)
			r.DeadLetters += to - from
		default:
			err = concurrently(func(f func(*held) error) error { return b.eachDeadLetter(name, f) }, count)
		}
	}
	return err
}

// countPopped counts the pops that the broker may still have to deliver again. A group's offset is already past them.
func (p *plan) countPopped(b *server, r *remains) error {
	log := b.topics["rmq_sys_REVIVE_LOG_"+p.src.Cluster]
	for q := range log.ReadQueues {
		at, err := b.committed("CID_RMQ_SYS_REVIVE_GROUP", log.Name, q) // the last record that was handled
		if err == nil {
			err = b.scan(log.Name, q, at+1, func(v message.View) error {
				if string(message.Property(v.Properties(), message.PropTags)) == "ck" {
					r.Scheduled++
				}
				return nil
			})
		}
		if err != nil {
			return err
		}
	}
	config, err := b.config()
	if config["popConsumerKVServiceEnable"] == "true" {
		p.add(warning("pops-unknown", "broker", b.name))
	}
	return err
}

func (p *plan) finish() error {
	for _, b := range p.old {
		r, err := p.survey(b)
		// A failed message moves from the backlog to the scheduled messages, so one survey can miss it.
		if end := r.end; r.State == stateEmpty && sleep(p.ctx, min(p.src.Poll, commitInterval)) {
			if r, err = p.survey(b); r.State == stateEmpty && r.end != end {
				r.State = stateInUse
				p.add(blocker("still-arriving", "broker", b.name))
			}
		}
		if p.out.Brokers = append(p.out.Brokers, r.MigrationBroker); err != nil {
			p.add(noteOf(err))
			continue
		}
		when := func(condition bool, n note) {
			if n.Values["broker"] = b.name; condition {
				p.add(n)
			}
		}
		slices.Sort(r.lagging)
		when(r.Writable > 0, blocker("has-topics", "topics", list(r.open)))
		when(r.Transactions > 0, blocker("has-transactions", "count", r.Transactions))
		when(r.Backlog > 0, blocker("has-backlog", "count", r.Backlog, "groups", list(slices.Compact(r.lagging))))
		when(r.Scheduled+r.DeadLetters > 0, blocker("has-held", "scheduled", r.Scheduled, "dead", r.DeadLetters))
		when(r.lastDue > 0, info("last-due", "at", r.lastDue*1000))
		when(r.State == stateEmpty, info("empty", "broker", b.name))
		when(r.firstTwice > 0, warning("stop-before", "at", r.firstTwice*1000))
		when(len(r.unread) > 0, warning("no-readers", "topics", list(r.unread)))
	}
	if err := p.checkForeignTopics(); err != nil {
		return err
	}
	if p.src.Finished = true; !p.out.Blocked {
		p.add(info("finish", "servers", p.NameServers))
	}
	return nil
}

// checkForeignTopics returns an error if announcing all of Contrail's topics would attract a third cluster's sends.
func (p *plan) checkForeignTopics() error {
	own, err := settings(p.own...)
	for _, name := range names(own.Topics) {
		var route namesrv.Route
		if err := p.nameServers[0].get(&route, wire.RouteInfo, "topic", name); err != nil && !rejected(err, service.CodeTopicNotExist) {
			return err
		}
		if err := p.checkShared(name, &route); err != nil {
			return err
		}
	}
	return err
}

func (p *plan) anyListed() bool {
	return slices.ContainsFunc(p.state.List(kindTopic), func(o registry.Object) bool {
		t, _ := load[topic](p.state, kindTopic, o.Name)
		return t.Listed || t.Phase != ""
	})
}

// leave ends a migration that has finished, or abandons one whose topics are all back on Apache.
func (p *plan) leave() error {
	if c, _ := load[carry](p.state, kindCarry, registry.MigrationName); c.Running {
		p.add(warning("leave-carry"))
	}
	if !p.src.Finished {
		if err := p.checkReturned(); err != nil {
			return err
		}
		p.add(warning("leave-dead-letters"))
		for _, o := range p.state.List(kindUndo) {
			u, _ := load[undo](p.state, kindUndo, o.Name)
			p.add(warning("undo-by-hand", "command", u.command()))
		}
	} else {
		p.add(warning("leave-clients", "servers", p.src.NameServers))
	}
	for _, kind := range []string{kindTopic, kindCarry, kindUndo} {
		for _, o := range p.state.List(kind) {
			p.edits = append(p.edits, registry.Edit{Kind: kind, Name: o.Name, IfVersion: &o.Version})
		}
	}
	p.add(info("leave", "servers", p.src.NameServers))
	return nil
}

// checkReturned returns an error if Contrail still gets or holds messages for Apache's clients.
func (p *plan) checkReturned() error {
	var active []string
	for _, o := range p.state.List(kindTopic) {
		if t, _ := load[topic](p.state, kindTopic, o.Name); t.Share > 0 || t.Phase != "" {
			active = append(active, o.Name)
		}
	}
	if len(active) > 0 {
		return blocker("leave-topics", "topics", list(active))
	}
	for _, b := range slices.Concat(p.own, p.own) { // twice, for the same reason as in finish
		var scheduled inspect.ScheduledList
		var transactions inspect.TransactionList
		err := cmp.Or(b.get(&transactions, wire.Transactions, "limit", 1), b.get(&scheduled, wire.Scheduled, "limit", 1), b.loadTopics())
		var unconsumed int64
		for name := range b.topics {
			if t, _ := load[topic](p.state, kindTopic, name); err == nil && (t.Listed || strings.HasPrefix(name, message.RetryPrefix)) {
				var l backlog
				l, err = backlogOf([]*server{b}, name, p.step.IgnoreGroups)
				unconsumed += l.total
			}
		}
		if err != nil {
			return err
		}
		if unconsumed > 0 || scheduled.Pending > 0 || transactions.Open > 0 {
			return blocker("leave-messages", "broker", b.name, "backlog", unconsumed, "scheduled", scheduled.Pending,
				"transactions", transactions.Open)
		}
	}
	return nil
}
