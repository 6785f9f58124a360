package grpcapi

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// ackCall is an AckMessage. Push consumers acknowledge each message with a call of its own.
type ackCall struct {
	d       *direct
	stream  *h2.Stream
	began   time.Time
	raw     []byte // the request
	entries []ackEntry
	handles []pop.Acked  // of entries
	runs    []*ackRun    // entries by queue; runs beyond the length are kept for reuse
	left    atomic.Int32 // entries that are not recorded yet
	notLed  atomic.Bool
}

// ackEntry is an entry of it.
type ackEntry struct {
	id, receipt []byte   // of the request
	renewal     *renewal // paused until the ack is recorded; nil: the message is not renewed here
	err         *service.Error
}

// ackRun is entries that follow each other, and whose messages stand in the same queue.
type ackRun struct {
	m       *Member
	kind    string     // of the handles
	entries []ackEntry // the call's, from the run's first one on
	pop.AckRun
}

var ackCalls = sync.Pool{New: func() any { return &ackCall{} }}

// free gives the memory of a call to the next one. Nobody has it at hand any more.
func (k *ackCall) free() {
	if cap(k.raw) > ackBytesKept {
		return
	}
	clear(k.entries)
	for _, r := range k.runs { // a spare run keeps no connection or member alive
		r.m, r.Client, r.Flush = nil, nil, nil
	}
	if len(k.runs) > ackRunsKept {
		k.runs = nil
	}
	k.d, k.stream = nil, nil
	k.entries, k.runs = k.entries[:0], k.runs[:0]
	k.notLed.Store(false)
	ackCalls.Put(k)
}

// Limits of a call whose memory is used again.
const (
	ackBytesKept = 64 << 10
	ackRunsKept  = 8
)

// Numbers of fields of AckMessageRequest, AckMessageResponse, and their entries.
const (
	ackGroup, ackTopic, ackEntries                = 1, 2, 3
	ackedStatus, ackedEntry                       = 1, 2
	ackEntryID, ackEntryReceipt, ackedEntryStatus = 1, 2, 3

	ackEntryBytes = 128 // of an entry at least, with ids and receipts as they usually are
)

// ack takes an AckMessage; false: the regular handler is to answer it.
func (d *direct) ack(r *h2.Request) bool {
	k := ackCalls.Get().(*ackCall)
	k.d, k.stream, k.began, k.raw = d, r.Stream, d.began, append(k.raw[:0], r.Message...)
	if !d.settle(k, r) {
		k.free()
		return false
	}
	return true
}

// settle has the service record an AckMessage.
func (d *direct) settle(k *ackCall, r *h2.Request) bool {
	p, ok := k.read()
	if !ok || !d.checked(p) {
		return false
	}
	c := d.consumer(r, p)
	if c == nil {
		return false
	}
	if !d.prepare(k, c, p) {
		for i := range k.entries {
			k.entries[i].release(&d.s.renewals, false)
		}
		return false
	}
	k.left.Store(int32(len(k.entries)))
	for _, r := range k.runs { // k must not be touched after the last AckAll: it may be freed
		r.m.Service.Pop.AckAll(&r.AckRun)
	}
	return true
}

// read parses the request in place.
func (k *ackCall) read() (p pair, ok bool) {
	if k.entries == nil {
		k.entries = make([]ackEntry, 0, min(1+len(k.raw)/ackEntryBytes, acksMax))
	}
	var e *ackEntry // the last one
	read := func(field protowire.Number, text []byte, n uint64) bool { return e.read(field, text, n) }
	ok = fields(k.raw, func(field protowire.Number, text []byte, _ uint64) bool {
		switch field {
		case ackGroup:
			return p.group == "" && named(text, &p.group)
		case ackTopic:
			return p.topic == "" && named(text, &p.topic)
		case ackEntries:
			k.entries = append(k.entries, ackEntry{})
			e = &k.entries[len(k.entries)-1]
			return len(k.entries) <= acksMax && fields(text, read)
		}
		return false
	})
	return p, ok && p.group != "" && p.topic != "" && len(k.entries) > 0
}

// named reads a Resource without a namespace.
func named(b []byte, name *string) bool {
	return b != nil && fields(b, func(field protowire.Number, text []byte, _ uint64) bool {
		if field != resourceName || *name != "" || !clean(text) {
			return false
		}
		*name = string(text)
		return true
	})
}

func (e *ackEntry) read(field protowire.Number, text []byte, _ uint64) bool {
	switch field {
	case ackEntryID:
		e.id = text
		return text != nil && clean(text)
	case ackEntryReceipt:
		e.receipt = text
		return text != nil && utf8.Valid(text)
	}
	return false
}

// checked says that nothing is wrong with a request's names.
func (d *direct) checked(p pair) bool {
	if d.pairs[p] {
		return true
	}
	if len(d.members) == 0 { // only a member knows the system topics
		return false
	}
	_, wrong := d.s.checkTopic(&pb.Resource{Name: p.topic})
	if wrong == nil {
		_, wrong = checkGroup(&pb.Resource{Name: p.group})
	}
	if wrong != nil {
		return false
	}
	if len(d.pairs) >= routesMax {
		clear(d.pairs)
	}
	d.pairs[p] = true
	return true
}

// prepare makes the service's requests of a call; false: the regular handler is to look at it.
func (d *direct) prepare(k *ackCall, c *caller, p pair) bool {
	k.handles = slices.Grow(k.handles[:0], len(k.entries))[:len(k.entries)]
	var run *ackRun
	for i := range k.entries {
		h, ok := d.handleOf(&k.entries[i], p)
		if !ok {
			return false
		}
		if run == nil || run.m.Name != h.Broker || run.kind != h.Type || run.QueueID != h.QueueID {
			run = k.nextRun()
			if !d.begin(run, &h, c, p) {
				return false
			}
			run.entries, run.Messages = k.entries[i:], k.handles[i:i]
		}
		run.Messages = run.Messages[:len(run.Messages)+1]
		m := &k.handles[i]
		m.Start, m.PopMillis, m.Offset = h.Start, h.PopMillis, h.Offset
		m.Ordered = h.Ordered()
	}
	return true
}

// handleOf is the newest handle of an entry's message; false: the regular handler is to look at it.
func (d *direct) handleOf(e *ackEntry, p pair) (h pop.Handle, ok bool) {
	h, st := d.receipts.read(d.s, e.receipt)
	if st != nil {
		return h, false
	}
	held, newest, ok := d.s.renewals.tryHold(e.receipt, p.group, p.topic)
	if held != nil {
		e.renewal, h = held, newest
	}
	return h, ok && !expired(&h, d.began)
}

// nextRun adds a run to the call: one of an earlier call, if there is any.
func (k *ackCall) nextRun() *ackRun {
	n := len(k.runs)
	k.runs = slices.Grow(k.runs, 1)[:n+1]
	if k.runs[n] == nil {
		r := &ackRun{}
		r.Done = func(i int, err *service.Error) { k.recorded(&r.entries[i], err) }
		k.runs[n] = r
	}
	return k.runs[n]
}

// begin makes r a run that begins with h's message; false: the regular handler is to look at it.
func (d *direct) begin(r *ackRun, h *pop.Handle, c *caller, p pair) bool {
	stands, refused := pop.RealTopic(p.topic, p.group, h.Type)
	for _, m := range d.members {
		if m.Name == h.Broker && m.Service.Leads() && refused == nil {
			r.m = m
			r.kind = h.Type
			r.Client, r.Flush = c.handle(m), d.flushAcks
			r.Group, r.Topic, r.QueueID = p.group, stands, h.QueueID
			return true
		}
	}
	return false
}

func (e *ackEntry) release(l *renewals, done bool) {
	if e.renewal != nil {
		l.release(e.renewal, done)
	}
}

// recorded takes the outcome of an entry.
func (k *ackCall) recorded(e *ackEntry, err *service.Error) {
	e.err = err
	e.release(&k.d.s.renewals, err == nil)
	if err.NotLed() {
		k.notLed.Store(true)
	}
	if k.left.Add(-1) > 0 {
		return
	}
	k.d.mu.Lock()
	k.d.acked = append(k.d.acked, k)
	k.d.mu.Unlock()
}

// answerAcks answers the calls of this connection that one log entry has recorded, with one write.
func (d *direct) answerAcks() {
	d.mu.Lock()
	all := d.acked
	d.acked = nil
	d.mu.Unlock()
	if len(all) == 0 {
		return
	}
	d.conn.Reply(func() {
		for _, k := range all {
			if !k.goesOn() {
				d.conn.Answer(k.stream, k.append)
			}
		}
	})
	for _, k := range all {
		if k.goesOn() { // an ack may be given twice
			d.conn.Again(k.stream, k.raw)
			continue
		}
		d.s.counted(ackPath, time.Since(k.began))
		k.free()
	}
}

// goesOn says whether the leader is asked.
func (k *ackCall) goesOn() bool { return k.d.grouped && k.notLed.Load() }

// append appends the AckMessageResponse.
func (k *ackCall) append(dst []byte) []byte {
	var codes []*pb.AckMessageResultEntry // nil: all are OK
	for i := range k.entries {
		if k.entries[i].err != nil {
			codes = k.results()
			break
		}
	}
	all := okStatus
	if codes != nil {
		all = appendStatus(nil, summed(codes))
	}
	dst = appendMessage(dst, ackedStatus, all)
	for i := range k.entries {
		e, st := &k.entries[i], okStatus
		if e.err != nil {
			st = appendStatus(nil, codes[i].Status)
		}
		n := protowire.SizeTag(ackEntryID) + protowire.SizeBytes(len(e.id)) +
			protowire.SizeTag(ackEntryReceipt) + protowire.SizeBytes(len(e.receipt)) +
			protowire.SizeTag(ackedEntryStatus) + protowire.SizeBytes(len(st))
		dst = appendSize(dst, ackedEntry, n)
		dst = appendMessage(dst, ackEntryID, e.id)
		dst = appendMessage(dst, ackEntryReceipt, e.receipt)
		dst = appendMessage(dst, ackedEntryStatus, st)
	}
	return dst
}

// results are the entries' statuses.
func (k *ackCall) results() []*pb.AckMessageResultEntry {
	all := make([]*pb.AckMessageResultEntry, len(k.entries))
	for i := range k.entries {
		all[i] = &pb.AckMessageResultEntry{Status: statusOK}
		if err := k.entries[i].err; err != nil {
			all[i].Status = settleStatus(err)
		}
	}
	return all
}
