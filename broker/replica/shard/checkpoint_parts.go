package shard

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// part identifies a piece of the state together with its canonical encoding. Adding a field or
// changing the encoding requires a new number (see DESIGN.md), so that older replicas do not
// compare the part.
type part uint16

// The parts. State that is local to one replica is not hashed.
const (
	partProgress part = 1 // applied index, term, timestamps and membership
	partTopics   part = 2
	partGroups   part = 3
	partOffsets  part = 4
	partQueues   part = 5
	partLocks    part = 6
	partTimers   part = 7
	partTxn      part = 8
	partDelivery part = 9
	partSettings part = 10
	partLite     part = 11

	// These replace partOffsets and partQueues once lite topics exist, because older replicas
	// include lite topics in those parts.
	partOwnOffsets part = 12
	partOwnQueues  part = 13

	partRegistry part = 14
	partArchive  part = 15
	partExpired  part = 16
	partFloor    part = 17
)

var partNames = map[part]string{
	partProgress: "progress and members",
	partTopics:   "topics", partGroups: "groups", partOffsets: "offsets", partQueues: "queues",
	partLocks:  "queue locks",
	partTimers: "timers", partTxn: "transactions", partDelivery: "deliveries", partSettings: "settings",
	partLite: "lite topics", partOwnOffsets: "offsets excluding lite topics",
	partOwnQueues: "queues excluding lite topics", partRegistry: "registry", partArchive: "archive",
	partExpired: "expired messages", partFloor: "deletion floor",
}

func (p part) String() string {
	if name, ok := partNames[p]; ok {
		return name
	}
	return fmt.Sprintf("part %d", uint16(p))
}

const hashBytes = sha256.Size

// hashes returns the hash of each part.
func (c *checkpoint) hashes() (out []partHash) {
	offsets, queues := partOffsets, partQueues
	if len(c.Lite) > 0 {
		offsets, queues = partOwnOffsets, partOwnQueues
	}
	for _, p := range []struct {
		part  part
		write func(*canonicalWriter)
	}{
		{partProgress, c.writeProgress}, {partTopics, func(w *canonicalWriter) { each(w, c.Topics, writeTopic) }},
		{partGroups, func(w *canonicalWriter) { each(w, c.Groups, writeGroup) }},
		{offsets, func(w *canonicalWriter) { each(w, c.Offsets, writeOffset) }},
		{queues, func(w *canonicalWriter) { each(w, c.Queues, writeQueueEnd) }},
		{partLocks, c.writeLocks},
		{partTimers, func(w *canonicalWriter) { w.names(string(c.Timers)) }},
		{partTxn, func(w *canonicalWriter) { w.names(string(c.Txn)) }},
		{partDelivery, func(w *canonicalWriter) { w.names(string(c.Deliveries)) }},
		{partSettings, func(w *canonicalWriter) {
			each(w, c.Settings, func(w *canonicalWriter, k *catalog.Setting) { w.names(k.Name, string(k.Value)) })
		}},
		{partLite, func(w *canonicalWriter) { w.bytes(c.Lite) }},
		{partRegistry, func(w *canonicalWriter) { w.bytes(c.Registry) }},
		{partArchive, func(w *canonicalWriter) { w.bytes(c.Archive) }},
		{partExpired, func(w *canonicalWriter) { each(w, c.Expired, writeExpired) }},
		{partFloor, c.writeFloor},
	} {
		w := &canonicalWriter{h: sha256.New()}
		p.write(w)
		out = append(out, partHash{p.part, w.h.Sum(w.b[:0])})
	}
	return out
}

// canonicalWriter hashes values in an unambiguous encoding: numbers take 8 little-endian bytes, and
// lists and strings are prefixed with their length.
type canonicalWriter struct {
	h hash.Hash
	b []byte
}

func (w *canonicalWriter) number(v uint64) {
	w.b = binary.LittleEndian.AppendUint64(w.b[:0], v)
	w.h.Write(w.b)
}

func (w *canonicalWriter) numbers(vs ...int64) {
	for _, v := range vs {
		w.number(uint64(v))
	}
}

func (w *canonicalWriter) ids(list []uint64) {
	w.number(uint64(len(list)))
	for _, id := range list {
		w.number(id)
	}
}

func (w *canonicalWriter) bools(vs ...bool) {
	for _, v := range vs {
		if v {
			w.number(1)
		} else {
			w.number(0)
		}
	}
}

func (w *canonicalWriter) names(vs ...string) {
	for _, v := range vs {
		w.number(uint64(len(v)))
		w.b = append(w.b[:0], v...)
		w.h.Write(w.b)
	}
}

func (w *canonicalWriter) bytes(b []byte) {
	w.number(uint64(len(b)))
	w.h.Write(b)
}

func (w *canonicalWriter) table(m map[string]string) {
	w.number(uint64(len(m)))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		w.names(k, m[k])
	}
}

func each[T any](w *canonicalWriter, list []T, write func(*canonicalWriter, *T)) {
	w.number(uint64(len(list)))
	for i := range list {
		write(w, &list[i])
	}
}

func (c *checkpoint) writeProgress(w *canonicalWriter) {
	w.number(c.Applied)
	w.number(c.Term)
	w.numbers(c.LastMicros, c.Born)
	m := c.members()
	for _, ids := range [][]uint64{m.GetVoters(), m.GetVotersOutgoing(), m.GetLearners(), m.GetLearnersNext()} {
		w.ids(ids)
	}
	w.bools(m.GetAutoLeave())
}

func writeTopic(w *canonicalWriter, t *catalog.Entry) {
	w.names(t.Name, t.FilterType)
	w.numbers(int64(t.ReadQueues), int64(t.WriteQueues), int64(t.Perm), int64(t.SysFlag), t.CreatedPos)
	w.bools(t.Order)
	w.table(t.Attributes)
}

func writeGroup(w *canonicalWriter, g *catalog.Group) {
	w.names(g.Name)
	w.bools(g.ConsumeEnable, g.ConsumeFromMinEnable, g.ConsumeBroadcastEnable, g.ConsumeMessageOrderly,
		g.NotifyIDsChangedEnable)
	w.numbers(int64(g.RetryQueues), int64(g.RetryMaxTimes), g.BrokerID, g.WhichBrokerWhenSlow, int64(g.SysFlag),
		int64(g.ConsumeTimeoutMinutes))
	writeRetry(w, g.RetryPolicy)
	each(w, g.SubscriptionDataSet, func(w *canonicalWriter, s *catalog.GroupSubscription) {
		w.names(s.Topic, s.ExpressionType, s.Expression)
		w.numbers(s.Version)
	})
	w.table(g.Attributes)
}

func writeRetry(w *canonicalWriter, p *catalog.RetryPolicy) {
	w.bools(p != nil)
	if p == nil {
		return
	}
	w.names(p.Type)
	e, c := p.Exponential, p.Customized
	w.bools(e != nil, c != nil)
	if e != nil {
		w.numbers(e.InitialMillis, e.MaxMillis, e.Multiplier)
	}
	if c != nil {
		w.numbers(int64(len(c.NextMillis)))
		w.numbers(c.NextMillis...)
	}
}

func writeOffset(w *canonicalWriter, o *offset.Saved) {
	w.names(o.Group, o.Topic, o.Client)
	w.numbers(int64(o.QueueID), o.Offset, o.AtMicros)
}

func writeQueueEnd(w *canonicalWriter, q *queueEnd) {
	w.names(q.Topic)
	w.numbers(int64(q.ID), q.End, q.Last)
}

func (c *checkpoint) writeLocks(w *canonicalWriter) {
	w.numbers(c.LockClock)
	each(w, c.Locks, func(w *canonicalWriter, l *locks.Lock) {
		w.names(l.Group, l.Queue.Topic, l.Queue.Broker, l.Client)
		w.numbers(int64(l.Queue.QueueID), l.Until)
	})
}

func (c *checkpoint) writeFloor(w *canonicalWriter) {
	if c.Floor != nil {
		w.numbers(c.Floor.Log, c.Floor.Letters)
		if c.Floor.KeepsRetries { // earlier checkpoints keep their hashes
			w.bools(true)
		}
		if c.Floor.LiteKept > 0 {
			w.numbers(c.Floor.LiteKept)
		}
	}
}
