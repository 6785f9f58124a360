package simulation

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// txnLog is a simple model of transactions, built from the log alone. A half message is open until exactly
// one end record decides it. A message reaches its destination topic only in the entry that commits it.
type txnLog struct {
	t         *txns
	halves    []*loggedHalf // by offset
	copies    map[string]int
	discarded map[string]string // the IDs of the discarded messages that have not been reopened, by their offset
	counts    txn.Counts
	ended     []*loggedHalf // ended by the current entry; copy not seen yet
	asks      []txn.Half    // state of each checked transaction before its check
	skipped   int           // number of leading halves known to be decided
}

type loggedHalf struct {
	txn.Half
	id       string
	content  uint64
	queue    string            // destination queue
	decision entry.TxnDecision // 0 while open
	how      entry.TxnSource
	at       int64
}

func (l *txnLog) init(t *txns) {
	*l = txnLog{t: t, copies: map[string]int{}, discarded: map[string]string{}}
}

func (l *txnLog) find(offset int64) *loggedHalf {
	if offset < 0 || offset >= int64(len(l.halves)) {
		return nil
	}
	return l.halves[offset]
}

func (l *txnLog) idOf(offset int64) string {
	if h := l.find(offset); h != nil {
		return h.id
	}
	return ""
}

func (t *txns) command(k entry.Kind, body []byte, _ entry.Record) error {
	switch k {
	case entry.KindTxnEnd:
		return entry.DecodeTxnEnds(body, t.log.end)
	case entry.KindTxnCheck:
		return entry.DecodeTxnChecks(body, t.log.check)
	}
	return nil
}

// end checks that a decision is the transaction's first and is permitted, and records it.
func (l *txnLog) end(e *entry.TxnEnd) error {
	h := l.find(e.Offset)
	switch {
	case h == nil || h.Position != e.Position:
		return fmt.Errorf("end of nonexistent half message %d at position %d", e.Offset, e.Position)
	case h.decision != 0:
		return fmt.Errorf("half message %d is ended with %d, but was already ended with %d", e.Offset, e.Decision, h.decision)
	case e.AtMillis < max(h.StoredMillis, h.LastCheckMillis):
		return fmt.Errorf("half message %d is ended at %d, stored at %d and checked at %d", e.Offset, e.AtMillis,
			h.StoredMillis, h.LastCheckMillis)
	case (e.Decision == entry.TxnDiscarded) != (e.How == entry.TxnByLastCheck):
		return fmt.Errorf("half message %d is ended with %d by %d", e.Offset, e.Decision, e.How)
	case e.Decision == entry.TxnDiscarded && h.Checks < txnSettings.ChecksMax &&
		e.AtMillis-h.StoredMillis < txnSettings.MaxAgeMillis:
		return fmt.Errorf("half message %d is discarded after only %d checks, %d ms old", e.Offset, h.Checks,
			e.AtMillis-h.StoredMillis)
	case e.How == entry.TxnByProducer && h.ImmunityMillis > 0 &&
		e.AtMillis-h.StoredMillis > max(h.ImmunityMillis, txnSettings.TimeoutMillis):
		return fmt.Errorf("half message %d is ended by its producer after %d ms, past its check immunity of %d ms",
			e.Offset, e.AtMillis-h.StoredMillis, h.ImmunityMillis)
	}
	h.decision, h.how, h.at = e.Decision, e.How, e.AtMillis
	*l.count(e.Decision)++
	l.counts.Open--
	if e.Decision != entry.TxnRollback {
		l.ended = append(l.ended, h)
	}
	return nil
}

func (l *txnLog) count(d entry.TxnDecision) *int64 {
	switch d {
	case entry.TxnCommit:
		l.t.w.covered(Committed)
		return &l.counts.Committed
	case entry.TxnRollback:
		l.t.w.covered(RolledBack)
		return &l.counts.RolledBack
	}
	l.t.w.covered(GivenUp)
	return &l.counts.Parked
}

func (l *txnLog) check(c *entry.TxnCheck) error {
	h := l.find(c.Offset)
	isMissed := c.Client == ""
	if h == nil || h.decision != 0 || c.Group != h.Group || isMissed && c.Times != entry.UncountedCheck || !isMissed && c.Times != h.Checks+1 {
		return fmt.Errorf("check %d of half message %d, of group %s: %+v", c.Times, c.Offset, c.Group, h)
	}
	if isMissed {
		l.t.w.covered(ChecksMissed)
		return nil
	}
	h.Checks, h.LastCheckMillis = c.Times, c.AtMillis
	l.counts.ChecksAsked++
	return nil
}

func (l *txnLog) asked(h *txn.Half) { l.asks = append(l.asks, *h) }

// checkSentCheck checks that a check sent to a producer was counted in the log.
func (l *txnLog) checkSentCheck(before *txn.Half) {
	if h := l.find(before.Offset); h == nil || h.Checks <= before.Checks {
		l.t.w.violate("check of half message %d, after %d earlier checks, was sent but not counted: %+v",
			before.Offset, before.Checks, h)
	}
}

func (t *txns) message(id string, v message.View) (known bool, err error) {
	switch string(v.Topic()) {
	case txn.HalfTopic:
		return true, t.log.open(id, v)
	case txn.DiscardTopic, txnTopic:
		return true, t.log.delivered(id, v)
	}
	return false, nil
}

// open adds a half message to the model.
func (l *txnLog) open(id string, v message.View) error {
	h := &loggedHalf{Half: txn.HalfOf(v), id: id, content: contentOf(v),
		queue: string(message.Property(v.Properties(), message.PropRealQueueID))}
	if err := l.account(h, string(message.Property(v.Properties(), message.PropResentFrom))); err != nil {
		return err
	}
	if h.Offset != int64(len(l.halves)) {
		return fmt.Errorf("half message %s has offset %d, want %d", id, h.Offset, len(l.halves))
	}
	l.halves = append(l.halves, h)
	l.counts.Put++
	l.counts.Open++
	return nil
}

// account checks that a producer has sent a half message, or that it is the only one for the discarded message at an offset.
func (l *txnLog) account(h *loggedHalf, reopens string) error {
	if reopens != "" {
		if l.discarded[reopens] != h.id {
			return fmt.Errorf("half message %s reopens the discarded message %s, which is not waiting for that", h.id, reopens)
		}
		delete(l.discarded, reopens)
		l.t.w.covered(Reopened)
		return nil
	}
	a := l.t.sent[h.id]
	if a == nil || h.Group != a.group || h.ImmunityMillis != a.immunity*1000 {
		return fmt.Errorf("half message %s is stored as %+v, which no producer sent", h.id, h)
	}
	l.copies[h.id]++
	if l.copies[h.id] > a.tries {
		return fmt.Errorf("half message %s is stored %d times and was sent %d times", h.id, l.copies[h.id], a.tries)
	}
	return nil
}

// contentOf returns a hash of the parts of a message that copies must preserve.
func contentOf(v message.View) uint64 {
	var h maphash.Hash
	h.SetSeed(hashSeed)
	_, _ = h.Write(v.Body())
	maphash.WriteComparable(&h, [2]int64{v.BornTime(), int64(v.Flag())})
	return h.Sum64()
}

// delivered checks that v is the copy of a half message that the current entry ends.
func (l *txnLog) delivered(id string, v message.View) error {
	i := slices.IndexFunc(l.ended, func(h *loggedHalf) bool { return h.Offset == v.PreparedOffset() })
	if i < 0 {
		return fmt.Errorf("%s is stored in topic %s, but this entry does not end half message %d", id, v.Topic(),
			v.PreparedOffset())
	}
	h := l.ended[i]
	l.ended = slices.Delete(l.ended, i, i+1)
	if h.id != id || contentOf(v) != h.content {
		return fmt.Errorf("%s is stored as the copy of half message %d, which is %s", id, h.Offset, h.id)
	}
	if (h.decision == entry.TxnDiscarded) != (string(v.Topic()) == txn.DiscardTopic) {
		return fmt.Errorf("%s, ended with %d, is stored in topic %s", id, h.decision, v.Topic())
	}
	if h.decision == entry.TxnDiscarded {
		l.discarded[fmt.Sprint(v.QueueOffset())] = id
	}
	run := v.Properties()
	hidden := message.Property(run, message.PropRealTopic) != nil
	if h.decision == entry.TxnCommit &&
		(hidden || fmt.Sprint(v.QueueID()) != h.queue || v.SysFlag()&message.FlagTxMask != message.FlagTxCommit) {
		return fmt.Errorf("%s is committed into queue %d with properties %q and flags %d, it was sent to queue %s", id,
			v.QueueID(), run, v.SysFlag(), h.queue)
	}
	return nil
}

func (t *txns) finish(entry.Record) error {
	if l := &t.log; len(l.ended) > 0 {
		return fmt.Errorf("half message %d is ended with %d, but its copy is missing from the entry", l.ended[0].Offset,
			l.ended[0].decision)
	}
	return nil
}

// anyDue reports whether any transaction is due to be checked or discarded at now.
func (l *txnLog) anyDue(now int64) bool {
	for l.skipped < len(l.halves) && l.halves[l.skipped].decision != 0 {
		l.skipped++
	}
	s := &txnSettings
	for _, h := range l.halves[l.skipped:] {
		at := h.StoredMillis + max(s.TimeoutMillis, h.ImmunityMillis)
		if h.Checks > 0 {
			at = h.LastCheckMillis + s.IntervalMillis
		}
		if h.decision == 0 && min(at, h.StoredMillis+s.MaxAgeMillis) <= now {
			return true
		}
	}
	return false
}

// held returns the positions of the open half messages.
func (t *txns) held() (out []int64) {
	for _, h := range t.log.halves[t.log.skipped:] {
		if h.decision == 0 {
			out = append(out, h.Position)
		}
	}
	return out
}

// checkResponse checks a response against the model. Decisions are permanent, so this is valid at any later time.
func (l *txnLog) checkResponse(resp *endAnswer) {
	w, wish := l.t.w, &resp.wish
	h := l.find(wish.Offset)
	right := h != nil && wish.Position == h.Position && (wish.Group == h.Group || wish.How == entry.TxnByAdmin)
	if resp.err == nil || errors.Is(resp.err, txn.ErrDecided) {
		if !right || h.decision != wish.Decision {
			w.violate("ending half message %d with %d was wrongly confirmed: %+v", wish.Offset, wish.Decision, h)
		}
		return
	}
	var r *txn.Rejection
	errors.As(resp.err, &r)
	switch {
	case !right: // an invalid request may get any rejection
	case r.Code == txn.CodeSystemError:
		w.violate("half message %d, %s, was wrongly reported as missing: %v", wish.Offset, h.id,
			resp.err)
	case (wish.How != entry.TxnByProducer || h.ImmunityMillis == 0) && (h.decision == 0 || h.decision == wish.Decision):
		w.violate("ending half message %d, %s, with %d was wrongly rejected (%v): %+v", wish.Offset, h.id, wish.Decision,
			resp.err, h)
	}
}

func (t *txns) compare(m *member, all bool) {
	w, l := t.w, &t.log
	if have := m.shard.Txn().Counts(); have != l.counts {
		w.violate("%s counts transactions %+v, the log %+v", m, have, l.counts)
	}
	if !all || w.result.Violation != "" {
		return
	}
	open := m.shard.Txn().Open("", txn.MaxOpen)
	for _, h := range l.halves {
		if h.decision == 0 {
			want := h.Half
			if len(open) > 0 && open[0].Sum == 0 { // restored from a checkpoint, which omits the checksum
				want.Sum = 0
			}
			if len(open) == 0 || open[0] != want {
				w.violate("%s has open %+v, the log %+v", m, open[:min(len(open), 1)], h.Half)
				return
			}
			open = open[1:]
			continue
		}
		d, ok := m.shard.Txn().Decided(h.Offset)
		if want := (txn.Decided{Offset: h.Offset, Position: h.Position, AtMillis: h.at, Group: h.Group,
			Decision: h.decision, How: h.how}); !ok || d != want {
			w.violate("%s knows that a transaction was decided as %+v, the log %+v", m, d, want)
			return
		}
	}
}

// final checks all replicas, acknowledgments and responses against the final model.
func (t *txns) final() {
	for _, m := range t.w.members {
		if m.up && m.failed() == nil && !m.wiped && !m.leaving {
			t.compare(m, true)
		}
	}
	for _, a := range t.acked {
		if h := t.log.find(a.offset); h == nil || h.id != a.id || h.Position != a.position {
			t.w.violate("half message %s was acknowledged at offset %d, position %d, but the log has %+v", a.id,
				a.offset, a.position, h)
		}
	}
	for i := range t.log.asks {
		t.log.checkSentCheck(&t.log.asks[i])
	}
	for i := range t.answers {
		t.log.checkResponse(&t.answers[i])
	}
}
