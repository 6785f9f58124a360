package migrate

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// userTopics returns a broker's application, retry and dead-letter topics, and those to which producers may still send.
func (s *session) userTopics(b *server) (all, open []string, err error) {
	user, err := settings(b)
	for _, name := range names(b.topics) {
		if _, ofGroup := message.OwnerOf(name); ofGroup || user.Topics[name] != nil {
			all = append(all, name)
		}
		if t, _ := load[topic](s.Registry.Current(), kindTopic, name); user.Topics[name] != nil && (b.topics[name].TakesSends() || t.Phase != "") {
			open = append(open, name)
		}
	}
	return all, open, err
}

// survey counts what a broker holds, in the order in which messages pass through it.
func (p *plan) survey(b *server) (r remains, err error) {
	r.name = b.name
	if err := b.loadTopics(); err != nil {
		return r, err
	}
	config, err := b.config()
	if err != nil {
		return r, err
	}
	r.slavesAct = config["enableSlaveActingMaster"] == "true"
	if r.blind, err = b.blindSpots(config); err != nil {
		return r, err
	}
	var topics []string
	if topics, r.open, err = p.userTopics(b); err != nil {
		return r, err
	}
	from, to, err := b.span(txn.HalfTopic, 0)
	if err == nil {
		r.transactions, err = b.lag(&reader{name: "CID_RMQ_SYS_TRANS"}, txn.HalfTopic, map[int32][2]int64{0: {from, to}})
	}
	if err == nil {
		r.due, err = p.timetable(b, pinned, cancelable, uncancelable, stuck)
	}
	if err == nil {
		r.popped, err = p.countPopped(b)
	}
	if err != nil {
		return r, err
	}
	carried, err := b.deadLetterTopics()
	if err == nil {
		r.deadLetters, err = p.countDeadLetters(b, carried)
	}
	if err != nil {
		return r, err
	}
	for _, name := range topics {
		l, err := backlogOf([]*server{b}, name, p.step.IgnoreGroups)
		if err != nil {
			return r, err
		}
		r.backlog, r.end, r.lagging = r.backlog+l.total, r.end+l.end, append(r.lagging, names(l.groups)...)
		if l.unread && !slices.Contains(carried, name) {
			r.unread = append(r.unread, name)
		}
	}
	if from, to, err = b.span(txn.DiscardTopic, 0); to > from {
		r.unread = append(r.unread, txn.DiscardTopic)
	}
	r.complete = err == nil
	return r, err
}

// blindSpots returns the places in which a broker can hold messages that no request shows.
func (s *server) blindSpots(config map[string]string) ([]risk, error) {
	from, to, err := s.span(timer.WheelTopic, 0)
	return blindSpots(s.name, config, to > from), err
}

// countDeadLetters counts the dead letters that need a copy and have none.
func (p *plan) countDeadLetters(b *server, topics []string) (int64, error) {
	var n atomic.Int64
	for _, name := range topics {
		err := concurrently(func(f func(*held) error) error { return b.eachDeadLetter(name, p.step.IgnoreGroups, f) }, func(h *held) error {
			copied, err := p.surelyCopied(b, h)
			if !copied {
				n.Add(1)
			}
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return n.Load(), nil
}

// countPopped counts the pops that the broker may still have to deliver again. A group's offset is already past them.
func (p *plan) countPopped(b *server) (n int64, err error) {
	log := b.topics["rmq_sys_REVIVE_LOG_"+p.src.Cluster]
	for q := range log.ReadQueues {
		at, err := b.committed("CID_RMQ_SYS_REVIVE_GROUP", log.Name, q) // the last record that was handled
		if err == nil {
			err = b.scan(log.Name, q, at+1, func(v message.View) error {
				if string(message.Property(v.Properties(), message.PropTags)) == "ck" {
					n++
				}
				return nil
			})
		}
		if err != nil {
			return 0, err
		}
	}
	return n, nil
}

func (p *plan) finish() error {
	complete := true
	for _, b := range p.old {
		r, err := p.survey(b)
		// A failed message moves from the backlog to the scheduled messages, so one survey can miss it.
		if end := r.end; r.drained() && sleep(p.ctx, p.src.quiet()) {
			r, err = p.survey(b)
			r.arriving = r.drained() && r.end != end
		}
		p.out.Brokers = append(p.out.Brokers, r.public())
		if err != nil {
			complete = false
			p.add(noteOf(err))
			continue
		}
		p.add(r.judge(p.step.Accept)...)
	}
	if complete {
		if err := p.checkConsumers(); err != nil {
			return err
		}
	}
	if err := p.checkForeignTopics(); err != nil {
		return err
	}
	p.checkRejections()
	p.src.Finished = true
	if !p.out.Blocked {
		p.add(info("finish", "servers", p.NameServers))
	}
	return nil
}

// checkRejections blocks the step while Contrail may be rejecting sends. An earlier acceptance does not count.
func (p *plan) checkRejections() {
	report := p.readRejections()
	if nodes := list(report.unknown); nodes != "" {
		n := warning("finish-unknown", "nodes", nodes)
		p.add(new(source).weigh([]risk{{acceptRejections, nodes, n}}, p.step.Accept)...)
	}
	for _, name := range names(report.Rejections) {
		t, _ := load[topic](p.state, kindTopic, name)
		if n, found := report.of(name, &t); found {
			n.Code = "finish-rejected"
			p.add(new(source).weigh([]risk{{acceptRejections, name, n}}, p.step.Accept)...)
		}
	}
}

// checkConsumers looks at the groups once more, while Apache still knows them. Each must have its settings here, and each
// running one must read the shifted topics.
func (p *plan) checkConsumers() error {
	all, err := settings(p.old...)
	if err != nil {
		return err
	}
	groups, err := p.compareGroups(&all, p.old)
	if err = cmp.Or(err, loadTopics(p.own)); err != nil {
		return err
	}
	p.add(groups.differences()...)
	// An earlier acceptance does not count: only the operator can tell that such a group reads the new queues by now.
	if err := p.weighUntracked(&all, new(source)); err != nil {
		return err
	}
	p.prepare = func() error { return p.createGroups(&all) }
	for _, name := range names(all.Topics) {
		if t, _ := load[topic](p.state, kindTopic, name); !t.shifted() {
			continue
		}
		err := p.eachReader(name, p.step.IgnoreGroups, func(r *reader, b *server) error {
			if !r.reads(name) {
				return nil
			}
			q, err := p.firstUnread(r.name, b, name, time.Now())
			if q >= 0 {
				p.add(blocker("starving", "group", r.name, "topic", name, "broker", b.name, "queue", q))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkForeignTopics returns an error if announcing all of Contrail's topics would attract a third cluster's sends.
func (p *plan) checkForeignTopics() error {
	own, err := settings(p.own...)
	for _, name := range names(own.Topics) {
		route, err := p.route(name)
		if err != nil {
			return err
		}
		if other := p.thirdCluster(&route); other != "" {
			return blocker("shared-topic", "topic", name, "cluster", other)
		}
	}
	return err
}
