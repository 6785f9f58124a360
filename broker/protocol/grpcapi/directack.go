package grpcapi

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// An ackCall is an AckMessage call on the fast path. Push consumers make one call per message, so
// ackCalls are pooled.
type ackCall struct {
	d         *direct
	stream    *h2.Stream
	start     time.Time
	raw       []byte // encoded request
	entries   []ackEntry
	runs      []*ackRun    // entries grouped by queue; spare capacity holds runs for reuse
	left      atomic.Int32 // runs that have not completed
	notLeader atomic.Bool
}

// An ackEntry is one entry of an ackCall.
type ackEntry struct {
	raw, receipt []byte   // slices of ackCall.raw
	renewal      *renewal // paused until the ack completes; nil if this node does not renew the lease
	err          *service.Error
}

// An ackRun is a sequence of consecutive entries whose messages are in the same queue.
type ackRun struct {
	m       *Member
	kind    string     // pop.Handle.Type of all entries
	entries []ackEntry // slice of ackCall.entries
	pop.AckRun
}

var ackCalls = sync.Pool{New: func() any { return &ackCall{} }}

// free returns k to the pool. The caller must hold the last reference.
func (k *ackCall) free() {
	if cap(k.raw) > maxPooledAckBytes {
		return
	}
	clear(k.entries)
	// A pooled run must not keep a connection or a Member alive.
	for _, r := range k.runs {
		r.m, r.entries = nil, nil
		r.Clear()
	}
	if len(k.runs) > maxPooledAckRuns {
		k.runs = nil
	}
	k.d, k.stream = nil, nil
	k.entries, k.runs = k.entries[:0], k.runs[:0]
	k.notLeader.Store(false)
	ackCalls.Put(k)
}

// Limits on the memory that a pooled ackCall retains.
const (
	maxPooledAckBytes = 64 << 10
	maxPooledAckRuns  = 8
)

// Field numbers in AckMessageRequest, AckMessageResponse and their entries.
const (
	ackGroup, ackTopic, ackEntries                = 1, 2, 3
	ackedStatus, ackedEntry                       = 1, 2
	ackEntryID, ackEntryReceipt, ackedEntryStatus = 1, 2, 3

	ackEntryBytes = 128 // lower bound on the encoded size of a typical entry, used to size ackCall.entries
)

// ack is the fast path for AckMessage. It returns false if the call needs the regular handler.
//
// The acks go to pop.Service.AckAll (broker/service/pop), which batches the acks of a queue into
// one raft proposal. Once that entry is committed and applied, the service calls ackCall.runDone
// and then respondAcks, which writes the response. With the default log.ack setting, the acks are
// durable by then: they have been fsynced on a majority of the replicas.
func (d *direct) ack(r *h2.Request) bool {
	k := ackCalls.Get().(*ackCall)
	k.d, k.stream, k.start, k.raw = d, r.Stream, d.readAt, append(k.raw[:0], r.Message...)
	if !d.submitAcks(k, r) {
		k.free()
		return false
	}
	return true
}

// submitAcks parses and authorizes the call and submits its acks to the service. It returns false,
// having submitted nothing, if the call needs the regular handler.
func (d *direct) submitAcks(k *ackCall, r *h2.Request) bool {
	p, ok := k.read()
	if !ok || !d.namesValid(p) {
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
	k.left.Store(int32(len(k.runs)))
	// Do not use k after the last AckAll, which may complete the call and free it.
	for _, r := range k.runs {
		r.m.Service.Pop.AckAll(&r.AckRun)
	}
	return true
}

// read parses the request in place.
func (k *ackCall) read() (p topicGroup, ok bool) {
	if k.entries == nil {
		k.entries = make([]ackEntry, 0, min(1+len(k.raw)/ackEntryBytes, maxAckEntries))
	}
	ok = fields(k.raw, func(field protowire.Number, text []byte, _ uint64) bool {
		switch field {
		case ackGroup:
			return p.group == "" && readResourceName(text, &p.group)
		case ackTopic:
			return p.topic == "" && readResourceName(text, &p.topic)
		case ackEntries:
			k.entries = append(k.entries, ackEntry{})
			return len(k.entries) <= maxAckEntries && k.entries[len(k.entries)-1].read(text)
		}
		return false
	})
	return p, ok && p.group != "" && p.topic != "" && len(k.entries) > 0
}

// readResourceName parses a Resource into name. It returns false if the Resource has a namespace or
// is malformed.
func readResourceName(b []byte, name *string) bool {
	return b != nil && fields(b, func(field protowire.Number, text []byte, _ uint64) bool {
		if field != resourceName || *name != "" || !clean(text) {
			return false
		}
		*name = string(text)
		return true
	})
}

// read parses an entry. It accepts only the usual encoding: an optional message ID followed by the receipt.
func (e *ackEntry) read(b []byte) bool {
	e.raw = b
	if field, id := shortField(b); field == ackEntryID {
		if !clean(id) {
			return false
		}
		b = b[2+len(id):]
	}
	if len(b) == 0 || b[0] != byte(protowire.EncodeTag(ackEntryReceipt, protowire.BytesType)) {
		return false
	}
	var n int
	e.receipt, n = protowire.ConsumeBytes(b[1:])
	return n == len(b)-1
}

// namesValid reports whether the topic and group names are valid. It caches positive results.
func (d *direct) namesValid(p topicGroup) bool {
	if d.validNames[p] {
		return true
	}
	if len(d.members) == 0 { // system topics cannot be recognized without a broker group
		return false
	}
	_, st := d.s.checkTopic(&pb.Resource{Name: p.topic})
	if st == nil {
		_, st = d.s.checkGroup(&pb.Resource{Name: p.group})
	}
	if st != nil {
		return false
	}
	if len(d.validNames) >= maxCachedRoutes {
		clear(d.validNames)
	}
	d.validNames[p] = true
	return true
}

// prepare verifies the call's receipts and groups its entries into runs. It returns false if the
// call needs the regular handler.
func (d *direct) prepare(k *ackCall, c *caller, p topicGroup) bool {
	var props *ackRun
	renewed := d.s.renewals.any()
	for i := range k.entries {
		e, h := &k.entries[i], &d.receipts.handle
		follows := i > 0 && d.receipts.readNext(d.s, e.receipt)
		if !follows && d.receipts.read(d.s, e.receipt) != nil {
			return false
		}
		if renewed {
			held, newest, free := d.s.renewals.tryHold(e.receipt, p.group, p.topic)
			if !free {
				return false
			}
			if held != nil {
				e.renewal, h = held, &newest
			}
		}
		if expired(h, d.readAt) {
			return false
		}
		if props == nil || (renewed || !follows) && !props.accepts(h) {
			props = k.nextRun()
			if !d.initRun(props, h, c, p) {
				return false
			}
			props.entries = k.entries[i:i]
		}
		props.entries = props.entries[:len(props.entries)+1]
		props.Add(h)
	}
	return true
}

// accepts reports whether h belongs in this run: its message is in the same queue and was popped in
// the same mode.
func (r *ackRun) accepts(h *pop.Handle) bool {
	return r.m.Name == h.Broker && r.kind == h.Type && r.QueueID == h.QueueID && r.Ordered == h.Ordered()
}

// nextRun appends a run to the call, reusing one from an earlier call if possible.
func (k *ackCall) nextRun() *ackRun {
	n := len(k.runs)
	k.runs = slices.Grow(k.runs, 1)[:n+1]
	if k.runs[n] == nil {
		r := &ackRun{}
		r.Done = func(outcomes []*service.Error) { k.runDone(r.entries, outcomes) }
		k.runs[n] = r
	}
	return k.runs[n]
}

// initRun sets up r for the queue of h's message. It returns false if the call needs the regular handler.
func (d *direct) initRun(r *ackRun, h *pop.Handle, c *caller, p topicGroup) bool {
	realTopic, rejection := pop.RealTopic(p.topic, p.group, h.Type)
	for _, m := range d.members {
		if m.Name == h.Broker && m.Service.Leads() && rejection == nil {
			r.m = m
			r.kind = h.Type
			r.Client, r.Flush = c.handle(m), d.flushAcks
			r.Group, r.Topic, r.QueueID, r.Ordered = p.group, realTopic, h.QueueID, h.Ordered()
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

// runDone records the outcomes of a run, once its acks are committed or have failed. After the last
// run, it queues the call for respondAcks.
func (k *ackCall) runDone(entries []ackEntry, outcomes []*service.Error) {
	for i, err := range outcomes {
		entries[i].err = err
		if err.NotLeader() {
			k.notLeader.Store(true)
		}
	}
	for i := range entries {
		entries[i].release(&k.d.s.renewals, entries[i].err == nil)
	}
	if k.left.Add(-1) > 0 {
		return
	}
	k.d.mu.Lock()
	k.d.acked = append(k.d.acked, k)
	k.d.mu.Unlock()
}

// respondAcks writes the responses to this connection's completed ack calls. It runs after a log
// entry has been applied, so all acks in that entry are answered with one write.
func (d *direct) respondAcks() {
	d.mu.Lock()
	all := d.acked
	d.acked = nil
	d.mu.Unlock()
	if len(all) == 0 {
		return
	}
	d.conn.Reply(func() {
		for _, k := range all {
			if !k.needsForward() {
				d.conn.Respond(k.stream, k.append)
			}
		}
	})
	for _, k := range all {
		// Acks are idempotent, so the regular handler can repeat the whole call.
		if k.needsForward() {
			d.conn.Fallback(k.stream, k.raw)
			continue
		}
		d.s.recordCall(ackPath, time.Since(k.start))
		k.free()
	}
}

// needsForward reports whether the call must be forwarded because this node lost leadership.
func (k *ackCall) needsForward() bool { return k.d.clustered && k.notLeader.Load() }

// append appends the encoded AckMessageResponse to dst.
func (k *ackCall) append(dst []byte) []byte {
	var codes []*pb.AckMessageResultEntry // nil if all entries succeeded
	for i := range k.entries {
		if k.entries[i].err != nil {
			codes = k.results()
			break
		}
	}
	all := okStatus
	if codes != nil {
		all = appendStatus(nil, overallStatus(codes))
	}
	dst = appendMessage(dst, ackedStatus, all)
	for i := range k.entries {
		e, st := &k.entries[i], okEntry
		if e.err != nil {
			st = appendMessage(nil, ackedEntryStatus, appendStatus(nil, codes[i].Status))
		}
		dst = append(append(appendSize(dst, ackedEntry, len(e.raw)+len(st)), e.raw...), st...)
	}
	return dst
}

// okEntry is the encoded status field of a successful entry. Appending it to a request entry yields
// the response entry, because the ID and the receipt have the same field numbers in both.
var okEntry = appendMessage(nil, ackedEntryStatus, okStatus)

// results returns the status of each entry.
func (k *ackCall) results() []*pb.AckMessageResultEntry {
	all := make([]*pb.AckMessageResultEntry, len(k.entries))
	for i := range k.entries {
		all[i] = &pb.AckMessageResultEntry{Status: statusOK}
		if err := k.entries[i].err; err != nil {
			all[i].Status = ackStatus(err)
		}
	}
	return all
}
