package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// In a third of the runs, producers send half messages and end them once, twice, with a racing
// commit and rollback, late, for the wrong group, or never. The leader checks open transactions,
// and a producer of the group responds at random. Some transactions are unknown to all producers,
// and are decided by an operator or discarded. The producers are sometimes away for longer than all
// checks take, and an operator reopens discarded transactions, also twice at once. txnLog checks the log and the responses.

const (
	txnProducers = 2
	txnName      = "x" // prefix of these messages' IDs
	txnTopic     = "payments"
	txnQueues    = 2
)

// txnSettings are a sped-up version of RocketMQ's defaults.
var txnSettings = txn.Settings{TimeoutMillis: 300, IntervalMillis: 500, ChecksMax: 3, MaxAgeMillis: 8000}

// txns is the machine for transactions.
type txns struct {
	w *world
	randomSource
	log      txnLog
	requests outstanding
	sent     map[string]*half
	acked    []*half
	answers  []endAnswer
	returnAt int64 // when the producers can receive checks again
	deletes  bool  // this run sometimes deletes the destination topic
}

// half is a producer's view of a half message.
type half struct {
	id       string
	group    string
	tries    int
	immunity int64 // check immunity, in seconds
	offset   int64 // acknowledged offset
	position int64
	orphan   bool // no producer remembers this transaction
}

type txnProducer struct {
	t     *txns
	group string
	next  int
	again []*half // messages to resend
}

// endAnswer is the response to a request to end a transaction.
type endAnswer struct {
	wish txn.EndRequest
	half *half // the producer's view; nil if the request came from a check or from the broker
	err  error
}

func (w *world) addTxns() {
	if !w.has(FocusTxns) && !w.has(FocusHalves) {
		return
	}
	t := &txns{w: w, randomSource: randomSource{rand.New(rand.NewPCG(w.conf.Seed, 0x2bc))}, requests: outstanding{}, sent: map[string]*half{}}
	t.log.init(t)
	w.machines = append(w.machines, t)
	for i := range txnProducers {
		p := &txnProducer{t: t, group: fmt.Sprintf("%sg%d", txnName, i)}
		p.loop()
	}
	t.deletes = t.chance(25)
}

func (p *txnProducer) loop() {
	longest := 500 * milli
	if p.t.w.conf.Focus == FocusTxns {
		longest = 150 * milli
	}
	p.t.w.after(p.t.between(20*milli, int64(longest)), func() {
		if !p.t.w.stopped {
			p.step()
			p.loop()
		}
	})
}

func (p *txnProducer) step() {
	m := p.t.w.anyLeader()
	if m == nil {
		return
	}
	topics := m.has(txn.HalfTopic, 1)
	topics = m.has(txn.DiscardTopic, 1) && topics
	if m.has(txnTopic, txnQueues) && topics {
		for range p.t.between(1, 3) {
			p.submit(m, p.pick())
		}
	}
	m.turn()
}

func (p *txnProducer) pick() *half {
	if len(p.again) > 0 && p.t.chance(50) {
		h := p.again[0]
		p.again = p.again[1:]
		return h
	}
	p.next++
	h := &half{id: fmt.Sprintf("%s-%d", p.group, p.next), group: p.group, orphan: p.t.chance(15)}
	if p.t.chance(20) {
		h.immunity = p.t.between(1, 2)
	}
	p.t.sent[h.id] = h
	return h
}

// submit sends a half message.
func (p *txnProducer) submit(m *member, h *half) {
	t := p.t
	h.tries++
	b := &shard.Batch{Done: func(b *shard.Batch) { t.requests.done(m); p.stored(h, b) }}
	b.Put(shard.Item{Queue: m.shard.Index().Lookup(txn.HalfTopic).Queue(0)}, t.draft(h))
	t.requests.add(m)
	m.shard.Submit(b)
}

// draft returns a half message in the form in which the service stores it.
func (t *txns) draft(h *half) *message.Draft {
	props := message.AppendProperty(nil, message.PropUniqKey, h.id)
	props = message.AppendProperty(props, message.PropTranMsg, "true")
	props = message.AppendProperty(props, message.PropProducerGroup, h.group)
	if h.immunity > 0 {
		props = message.AppendProperty(props, txn.PropImmunity, strconv.FormatInt(h.immunity, 10))
	}
	props = message.AppendProperty(props, message.PropRealTopic, txnTopic)
	props = message.AppendProperty(props, message.PropRealQueueID, strconv.Itoa(t.IntN(txnQueues)))
	return &message.Draft{
		Topic: []byte(txn.HalfTopic), Body: []byte(h.id + " " + strings.Repeat("x", t.IntN(300))), Properties: props,
		BornTime: t.Int64N(1 << 40), BornHost: host, StoreHost: host,
	}
}

func (p *txnProducer) stored(h *half, b *shard.Batch) {
	t := p.t
	switch {
	case b.Err == nil:
		h.offset, h.position = b.Items[0].Offset, b.Items[0].Position
		t.w.covered(Halves)
		known := *h
		t.acked = append(t.acked, &known)
		t.decide(&known)
	case definite(b.Err):
		h.tries--
		if h.tries < t.log.copies[h.id] {
			t.w.violate("half message %s was rejected (%v) but is stored", h.id, b.Err)
		}
		p.again = append(p.again, h)
	case t.chance(50):
		p.again = append(p.again, h)
	}
}

// decide schedules the producer's end requests for a stored half message, if any.
func (t *txns) decide(h *half) {
	if h.orphan {
		if t.chance(30) {
			t.operate(h)
		}
		return
	}
	var ends []entry.TxnDecision
	switch n := t.IntN(100); {
	case n < 40:
		ends = []entry.TxnDecision{entry.TxnCommit}
	case n < 55:
		ends = []entry.TxnDecision{entry.TxnRollback}
	case n < 75: // both, in random order
		ends = []entry.TxnDecision{entry.TxnCommit, entry.TxnRollback}
	}
	for _, d := range ends {
		for again := true; again; again = t.chance(30) {
			t.endLater(h, d)
		}
	}
}

// operate schedules an operator's decision for an orphaned transaction.
func (t *txns) operate(h *half) {
	w := txn.EndRequest{Offset: h.offset, Position: h.position, Decision: entry.TxnCommit, How: entry.TxnByAdmin}
	if t.chance(50) {
		w.Decision = entry.TxnRollback
	}
	t.w.after(t.between(0, 3*second), func() { t.endAnywhere(w, h) })
}

func (t *txns) endLater(h *half, d entry.TxnDecision) {
	w := txn.EndRequest{Offset: h.offset, Position: h.position, Group: h.group, Decision: d, How: entry.TxnByProducer}
	switch n := t.IntN(40); n {
	case 0:
		w.Group = "another"
	case 1:
		w.Position++
	}
	longest := 300 * milli
	if t.chance(20) {
		longest = 3 * second
	}
	t.w.after(t.between(0, int64(longest)), func() { t.endAnywhere(w, h) })
}

func (t *txns) endAnywhere(wish txn.EndRequest, h *half) {
	m := t.w.anyLeader()
	if m == nil || t.w.stopped {
		return
	}
	t.end(m, wish, h)
	m.turn()
	for _, other := range t.w.members { // also try other replicas that claim to lead, as after a timeout
		if other != m && other.leads() && t.chance(70) {
			t.end(other, wish, h)
			other.turn()
		}
	}
}

// end mimics the service's handling of a request to end a transaction.
func (t *txns) end(m *member, wish txn.EndRequest, h *half) {
	answer := func(err error) { t.answered(m, endAnswer{wish, h, err}) }
	open, again, err := m.shard.Txn().CanEnd(m.millis(), txnSettings.TimeoutMillis, &wish)
	if again {
		answer(nil)
		return
	}
	b := &shard.Batch{Done: func(b *shard.Batch) { t.requests.done(m); answer(b.Err) }}
	if err != nil {
		b.Proposal = m.shard.RejectEnd(&wish, txnSettings.TimeoutMillis)
	} else {
		b.Proposal = m.shard.EndProposal(&wish, "", txnSettings.TimeoutMillis)
		if wish.Decision != entry.TxnRollback && !m.putEnded(b, &open, wish.Decision) {
			return
		}
	}
	t.requests.add(m)
	m.shard.Submit(b)
	if t.deletes && t.chance(3) { // race a topic deletion with the commit; a producer recreates the topic
		t.w.logf("%s is asked to delete topic %s", m, txnTopic)
		m.shard.Command(entry.KindTopicDelete, []byte(txnTopic))
	}
}

// putEnded appends the message that results from ending a transaction. It returns false if the half
// message is unreadable or its topic is missing.
func (m *member) putEnded(b *shard.Batch, open *txn.Half, d entry.TxnDecision) bool {
	v, err := m.shard.HalfMessage(open)
	if err != nil {
		return false
	}
	draft, err := txn.FinalMessage(v, d)
	if err != nil {
		m.w.violate("%s: %v", m, err)
		return false
	}
	to := m.shard.Index().Lookup(string(draft.Topic))
	if to == nil {
		return false
	}
	b.Put(shard.Item{Queue: to.Queue(draft.QueueID)}, &draft)
	return true
}

// runBackground checks open transactions, and discards those that have run out of checks or time.
func (t *txns) runBackground(m *member) {
	check, give, _ := m.shard.Txn().Due(m.millis(), txnSettings, 64)
	for i := range give {
		h := &give[i]
		t.end(m, *txnSettings.DiscardRequest(h), nil)
	}
	if t.chance(3) {
		t.returnAt = t.w.now + t.between(second, 4*second)
	}
	for i := range check {
		t.check(m, check[i])
	}
	if t.chance(10) && !t.w.stopped {
		t.reopen(m)
	}
}

func (t *txns) check(m *member, h txn.Half) {
	client, received := "", t.w.now >= t.returnAt || t.w.calm
	if received {
		client = "producer"
	}
	proposal := m.shard.CheckProposal(&h, client, received, m.millis()+txnSettings.IntervalMillis)
	if proposal == nil {
		return
	}
	t.requests.add(m)
	m.shard.Submit(&shard.Batch{Proposal: proposal, Done: func(b *shard.Batch) {
		t.requests.done(m)
		if b.Err == nil && received {
			t.onCheck(m, &h)
		}
	}})
}

// reopen mimics the service's handling of a request to check a discarded transaction again.
func (t *txns) reopen(m *member) {
	if m.shard.Index().Lookup(txn.DiscardTopic) == nil || m.shard.Index().Lookup(txn.HalfTopic) == nil {
		return
	}
	q := m.queueOf(txn.DiscardTopic)
	first, end, _ := q.Bounds()
	if first == end || m.damaged {
		return
	}
	v := m.messageAt(q, t.between(first, end-1))
	for again := v != nil; again; again = t.chance(30) {
		draft := txn.Reopened(v, strconv.FormatInt(v.QueueOffset(), 10), "")
		b := &shard.Batch{Proposal: m.shard.HandleProposal(q, v.QueueOffset()), Done: func(*shard.Batch) { t.requests.done(m) }}
		b.Put(shard.Item{Queue: m.queueOf(txn.HalfTopic)}, &draft)
		t.requests.add(m)
		m.shard.Submit(b)
	}
}

// onCheck delivers a transaction check to a producer, which may or may not respond.
func (t *txns) onCheck(m *member, h *txn.Half) {
	t.w.covered(HalfChecks)
	t.log.asked(h)
	if t.w.modelsAreCurrent(m) {
		t.log.checkSentCheck(h)
	}
	if a := t.sent[t.log.idOf(h.Offset)]; a == nil || a.orphan {
		return
	}
	d := entry.TxnCommit
	switch n := t.IntN(100); {
	case n < 40:
		return
	case n < 60:
		d = entry.TxnRollback
	}
	wish := txn.EndRequest{Offset: h.Offset, Position: h.Position, Group: h.Group, Decision: d, How: entry.TxnByCheck}
	t.w.after(t.between(0, 700*milli), func() { t.endAnywhere(wish, nil) })
}

func (t *txns) answered(m *member, resp endAnswer) {
	var refused *txn.Rejection
	switch {
	case resp.err == nil, errors.Is(resp.err, txn.ErrDecided):
		t.w.covered(EndsDone)
	case errors.As(resp.err, &refused):
		t.w.covered(EndsRefused)
	default:
		return // no outcome, or an unknown one
	}
	if t.w.modelsAreCurrent(m) {
		t.log.checkResponse(&resp)
	}
	t.answers = append(t.answers, resp)
}

func (t *txns) lost(m *member) { delete(t.requests, m) }

func (t *txns) idle(l *member) bool { return len(t.requests) == 0 && !t.log.anyDue(l.millis()) }
