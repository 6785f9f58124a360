package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// sendKind is the feature that a message uses.
type sendKind int

const (
	sendPlain sendKind = iota
	sendDeduplicated
	sendScheduled
	sendDistant // scheduled beyond the end of the run, so that it is parked again
	sendHalf
)

// The origins of the messages that clients send. The broker's own copies have none.
const (
	producerRef = iota + 1
	consumerRef
)

// siteTxnSettings never discard a transaction, so that its producer's decision is what must happen.
var siteTxnSettings = txn.Settings{TimeoutMillis: 300, IntervalMillis: 500, ChecksMax: 10_000, MaxAgeMillis: time.Hour.Milliseconds()}

// siteProducers sends messages to whichever sites serve clients. Each seed draws its own features.
type siteProducers struct {
	s       *sites
	w       *world
	kinds   []sendKind
	targets []catalog.Topic // the topics that every group consumes
	topics  []catalog.Topic // all that a primary needs
	charges *catalog.Topic  // deduplicates; may be nil
}

func newSiteProducers(s *sites) *siteProducers {
	w := s.w
	p := &siteProducers{s: s, w: w, kinds: []sendKind{sendPlain, sendPlain, sendPlain}, targets: []catalog.Topic{catalog.NewTopic(topic, 2)}}
	with := func(name, attribute string, d time.Duration) catalog.Topic {
		t := catalog.NewTopic(name, 1)
		t.Attributes = map[string]string{attribute: strconv.FormatInt(d.Milliseconds(), 10)}
		return t
	}
	if w.chance(60) {
		p.targets = append(p.targets, with("ledger", catalog.KeepFor, lettersFor))
	}
	if w.chance(20) {
		p.targets = append(p.targets, with("clicks", catalog.KeepFor, 8*time.Second))
	}
	for _, kinds := range [][]sendKind{{sendScheduled, sendDistant}, {sendHalf}} {
		if w.chance(60) {
			p.kinds = append(p.kinds, kinds...)
		}
	}
	p.topics = append(p.topics, catalog.NewTopic(timer.WheelTopic, 1), catalog.NewTopic(txn.HalfTopic, 1))
	if w.chance(40) {
		p.charges, p.kinds = new(with(dedupTopic, catalog.DedupWindow, time.Hour)), append(p.kinds, sendDeduplicated)
		p.topics = append(p.topics, *p.charges)
	}
	p.topics = append(p.topics, p.targets...)
	p.loop()
	return p
}

// queues returns the queues that every group consumes.
func (p *siteProducers) queues() (all []backQueue) {
	for _, t := range p.targets {
		for id := range t.ReadQueues {
			all = append(all, backQueue{t.Name, id})
		}
	}
	if p.charges != nil {
		all = append(all, backQueue{p.charges.Name, 0})
	}
	return all
}

// hasTopics reports whether all topics exist at n.
func (p *siteProducers) hasTopics(n *node) bool {
	for _, t := range p.topics {
		if n.shard.Index().Lookup(t.Name) == nil {
			return false
		}
	}
	return true
}

func (p *siteProducers) loop() {
	w := p.w
	w.after(w.between(10*milli, 100*milli), func() {
		if w.stopped {
			return
		}
		if m := w.anyLeader(); m != nil && m.node.serves() && p.hasTopics(m.node) {
			p.send(m.node, p.pick())
		}
		p.loop()
	})
}

// pick returns a new message, or a recent one that its producer sends again, perhaps to the other site.
func (p *siteProducers) pick() *siteMessage {
	w, l := p.w, p.s.ledger
	if n := len(l.messages); n > 0 && w.chance(15) {
		if m := l.messages[n-1-w.rng.IntN(min(n, 60))]; m.kind == sendDeduplicated || m.kind != sendDistant && len(m.acks) == 0 {
			w.covered(Resent)
			return m
		}
	}
	m := &siteMessage{id: fmt.Sprint("m", len(l.messages)), kind: p.kinds[w.rng.IntN(len(p.kinds))],
		topic: p.targets[w.rng.IntN(len(p.targets))].Name}
	size := 100
	switch m.kind {
	case sendPlain:
		size = 3000
	case sendDeduplicated:
		m.topic = p.charges.Name
	case sendHalf:
		m.withdrawn = w.chance(25)
	}
	m.body = []byte(m.id + " " + strings.Repeat("x", w.rng.IntN(size)))
	l.messages, l.byID[m.id] = append(l.messages, m), m
	return m
}

func (p *siteProducers) send(n *node, m *siteMessage) {
	w := p.w
	e, _ := n.shard.Catalog().Topic(m.topic)
	d := message.Draft{Topic: []byte(m.topic), QueueID: w.rng.Int32N(e.WriteQueues), Body: m.body, BornHost: host, StoreHost: host,
		Properties: message.AppendProperty(nil, message.PropUniqKey, m.id)}
	it := shard.Item{Producer: &shard.Producer{Producer: entry.Producer{Ref: producerRef, Group: "p"}}}
	switch m.kind {
	case sendDeduplicated:
		it.Dedup = p.charges
	case sendScheduled:
		it.Due = n.millis() + w.between(0, 15_000)
		hold(&d, timer.WheelTopic, it.Due)
	case sendDistant:
		it.Due = n.millis() + time.Hour.Milliseconds()
		hold(&d, timer.WheelTopic, it.Due)
	case sendHalf:
		d.Properties = message.AppendProperty(message.AppendProperty(d.Properties, message.PropTranMsg, "true"), message.PropProducerGroup, "p")
		hold(&d, txn.HalfTopic, 0)
	}
	it.Queue = n.shard.Index().Lookup(string(d.Topic)).Queue(d.QueueID)
	at := n.siteEpoch
	b := &shard.Batch{Done: func(b *shard.Batch) {
		if b.Err == nil {
			m.acks = append(m.acks, siteAck{at, epoch.UnixMilli() + w.now/milli})
			p.acked(n, m, b)
		}
	}}
	b.Put(it, &d)
	if it.Dedup != nil {
		n.shard.Deduplicate(b)
	} else {
		n.shard.Submit(b)
	}
	n.turn()
}

// hold redirects a message to a holding topic, as the service does. due is 0 unless it is scheduled.
func hold(d *message.Draft, holding string, due int64) {
	d.Properties = message.AppendProperty(d.Properties, message.PropRealTopic, string(d.Topic))
	d.Properties = message.AppendProperty(d.Properties, message.PropRealQueueID, strconv.Itoa(int(d.QueueID)))
	d.Topic, d.QueueID = []byte(holding), 0
	if due != 0 {
		d.Properties = message.AppendProperty(d.Properties, message.PropTimerOutMillis, string(timer.AppendDue(nil, due)))
	}
}

// acked sometimes recalls a message or ends its transaction, at the same node. The other transactions are left to the checks.
func (p *siteProducers) acked(n *node, m *siteMessage, b *shard.Batch) {
	w := p.w
	w.covered(Acked)
	w.result.Coverage[Deduplicated] += len(b.Originals)
	if m.kind == sendHalf && w.chance(10) {
		p.strayDecision(n, m, b.Items[0])
	}
	switch {
	case m.kind == sendHalf && w.chance(70):
		it := b.Items[0]
		n.later(w.between(0, 300*milli), func() { p.end(n, m, it.Offset, it.Position, entry.TxnByProducer) })
	case m.kind == sendDistant && w.chance(30):
		due := b.Items[0].Due
		n.later(w.between(0, 15*second), func() { p.recall(n, m, due) })
	}
}

// strayDecision decides a transaction of another epoch, as if its log had stored it where n has just stored m. Such a coincidence is
// too rare to wait for.
func (p *siteProducers) strayDecision(n *node, m *siteMessage, it shard.Item) {
	for _, other := range slices.Backward(p.s.ledger.messages) {
		if other != m && other.kind == sendHalf && len(other.acks) > 0 && other.acks[0].epoch != n.siteEpoch {
			p.w.covered(StrayDecisions)
			n.later(milli, func() { p.end(n, other, it.Offset, it.Position, entry.TxnByProducer) })
			return
		}
	}
}

func (p *siteProducers) recall(n *node, m *siteMessage, due int64) {
	if !n.serves() || p.w.stopped {
		return
	}
	b, err := n.shard.CancelTimer(m.topic, m.id, due)
	if err != nil {
		return
	}
	m.withdrawn = true
	b.Done = func(b *shard.Batch) {
		if m.recalled = b.Err == nil; m.recalled {
			p.w.covered(Cancelled)
		}
	}
	n.shard.Submit(b)
	n.turn()
}

// end submits the producer's decision about a half message.
func (p *siteProducers) end(n *node, m *siteMessage, offset, pos int64, how entry.TxnSource) {
	wish, counter := txn.EndRequest{Offset: offset, Position: pos, Group: "p", Decision: entry.TxnCommit, How: how}, Committed
	if m.withdrawn {
		wish.Decision, counter = entry.TxnRollback, RolledBack
	}
	open, again, err := n.shard.Txn().CanEnd(n.millis(), siteTxnSettings.TimeoutMillis, &wish)
	if again || err != nil || !n.serves() {
		return
	}
	if v, err := n.shard.HalfMessage(&open); err != nil || n.shard.IsOtherMessage(v, m.id) {
		return
	}
	b := &shard.Batch{Proposal: n.shard.EndProposal(&wish, "", siteTxnSettings.TimeoutMillis), Done: func(b *shard.Batch) {
		if b.Err == nil {
			p.w.covered(counter)
		}
	}}
	if m.withdrawn || n.putEnded(b, &open, wish.Decision) {
		n.shard.Submit(b)
		n.turn()
	}
}

// runBackground makes a leader create the missing topics and check its open transactions.
func (p *siteProducers) runBackground(n *node) {
	if !n.serves() {
		return
	}
	for i, t := range p.topics {
		if _, ok := n.shard.Catalog().Topic(t.Name); !ok {
			n.configure(&p.topics[i])
		}
	}
	check, _, _ := n.shard.Txn().Due(n.millis(), siteTxnSettings, 64)
	for _, h := range check {
		v, err := n.shard.HalfMessage(&h)
		if err != nil {
			continue
		}
		m := p.s.ledger.byID[idOf(v)]
		n.shard.Submit(&shard.Batch{Proposal: n.shard.CheckProposal(&h, "", true, 0),
			Done: func(b *shard.Batch) {
				if b.Err == nil {
					n.later(p.w.between(0, 300*milli), func() { p.end(n, m, h.Offset, h.Position, entry.TxnByCheck) })
				}
			}})
	}
	n.turn()
}
