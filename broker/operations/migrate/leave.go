package migrate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
)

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
	if p.src.Finished {
		p.checkStopped()
	} else {
		if err := p.checkReturned(); err != nil {
			return err
		}
		p.add(warning("leave-dead-letters"))
		for _, o := range p.state.List(kindUndo) {
			u, _ := load[undo](p.state, kindUndo, o.Name)
			p.add(warning("undo-by-hand", "command", u.command()))
		}
	}
	p.edits = leaveEdits(p.state, p.src)
	p.add(info("leave", "servers", p.src.NameServers))
	return nil
}

// checkStopped looks at whatever still runs of a finished migration's Apache cluster. Its servers are expected to be gone.
func (p *plan) checkStopped() {
	p.add(warning("leave-clients", "servers", p.src.NameServers))
	p.reopening = true
	if err := p.connect(); err != nil {
		p.add(judgeStopped(p.src.NameServers, nil, err, p.step.Accept)...)
		return
	}
	for _, b := range p.old {
		open, err := p.openTopics(b)
		p.add(judgeStopped(b.name, open, err, p.step.Accept)...)
	}
}

// openTopics returns the topics to which producers may send on an Apache broker.
func (s *session) openTopics(b *server) (open []string, err error) {
	if err = b.loadTopics(); err == nil {
		_, open, err = s.userTopics(b)
	}
	return open, err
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
	if !p.anyListed() {
		return nil
	}
	if err := p.connect(); err != nil {
		return err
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
