package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"strings"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// truth is the reference log, as applied by the first replica to reach each entry, and the model
// derived from it.
type truth struct {
	entries []truthEntry     // entries[i] is the entry with index i+1
	made    map[string]int64 // creation position of each existing topic
	queues  map[queueKey][]string
	sent    map[string]int // attempts that may be stored, by message ID
	stored  map[string]int // stored copies, by message ID
	all     []Stored
	acked   []ackedMessage
	gone    []goneMessage
	commits map[int64]uint64 // entry index, by register value
	refused map[int64]bool   // register values that were definitely rejected
	certain map[offsetKey]uint64
	noted   map[offset.Commit]uint64
}

type truthEntry struct {
	term uint64
	pos  int64
	hash uint64
}

type ackedMessage struct {
	id     string
	place  queueKey
	offset int64
}

type offsetKey struct {
	group string
	queue int32
}

var hashSeed = maphash.MakeSeed() // hashes are compared only within one process

func (t *truth) init() {
	t.made = map[string]int64{}
	t.queues, t.sent, t.stored = map[queueKey][]string{}, map[string]int{}, map[string]int{}
	t.commits, t.refused, t.certain = map[int64]uint64{}, map[int64]bool{}, map[offsetKey]uint64{}
	t.noted = map[offset.Commit]uint64{}
}

// observe compares m's newly applied entries with the reference log, and extends it.
func (w *world) observe(m *member) {
	if !m.up {
		return
	}
	if m.replica != nil {
		w.checkRunning(m)
		m.replica.server.c.ledger.observe(m.replica)
		return
	}
	if s := m.shard.Status(); s.Leads {
		w.led(m, s.Term)
	}
	w.checkRunning(m)
	if m.node != nil {
		m.node.s.ledger.read(m.node)
		return
	}
	m.disks.watched = true
	defer func() { m.disks.watched = false }()
	for m.read < m.shard.Committed() || w.conf.Bug.Is(inject.ReadPastCommit) {
		next, err := m.entries(m.read+1, func(r entry.Record) error { return w.compare(m, r) })
		if errors.Is(err, seglog.ErrCompacted) {
			m.read = m.shard.First() - 1
			continue
		}
		if err != nil {
			if !m.isExcusedReadError(err) {
				w.violate("%s: %v", m, err)
			}
			return
		}
		if next == m.read+1 {
			return
		}
		m.read = next - 1
	}
	w.checkTimer(m)
	w.compareMachines(m)
}

// isExcusedReadError reports whether err is an acceptable read failure, caused by a disk fault or
// corruption. Returning wrong data is never acceptable.
func (m *member) isExcusedReadError(err error) bool {
	var damage *seglog.CorruptError
	reported := errors.As(err, &damage) || errors.Is(err, queue.ErrMissing) || errors.Is(err, queue.ErrSidecar) ||
		errors.Is(err, retained.ErrDamaged)
	return errors.Is(err, errDisk) || m.damaged && reported || m.shard.Failed() != nil
}

// checkRunning checks that m has stopped only because of a disk fault, if at all.
func (w *world) checkRunning(m *member) {
	var damage *seglog.CorruptError
	if err := m.failed(); err != nil && !errors.Is(err, errDisk) && !errors.Is(err, vfs.ErrNoSpace) &&
		!(m.damaged && errors.As(err, &damage)) {
		w.violate("%s stops: %v", m, err)
	}
}

func (w *world) led(m *member, term uint64) {
	if other, ok := w.leaders[term]; ok && other != m.id {
		w.violate("members %d and %d both lead in term %d", other+1, m.id+1, term)
	} else if !ok {
		w.leaders[term], w.newestTerm = m.id, max(w.newestTerm, term)
		w.covered(Terms)
		w.logf("%s leads in term %d", m, term)
	}
}

func (w *world) compare(m *member, r entry.Record) error {
	t := &w.truth
	e := truthEntry{r.Term, r.Pos, maphash.Bytes(hashSeed, r.Data)}
	if r.Index <= uint64(len(t.entries)) {
		if known := t.entries[r.Index-1]; known != e {
			return fmt.Errorf("entry %d is term %d at %d here, another member showed term %d at %d, bytes equal %t",
				r.Index, e.term, e.pos, known.term, known.pos, e.hash == known.hash)
		}
		w.show(m, r)
		return nil
	}
	if r.Index != uint64(len(t.entries))+1 {
		return fmt.Errorf("entry %d is shown after %d", r.Index, len(t.entries))
	}
	t.entries = append(t.entries, e)
	w.show(m, r)
	w.rec.entry(r)
	return w.add(r)
}

func (w *world) show(m *member, r entry.Record) {
	if w.conf.Entries != nil {
		w.conf.Entries(m.id, r)
	}
}

// add applies a new entry to the models.
func (w *world) add(r entry.Record) error {
	b, err := entry.Decode(r.Data)
	if err != nil {
		return err
	}
	w.covered(Entries)
	if err := b.Commands(func(k entry.Kind, body []byte) error { return w.addCommand(k, body, r) }); err != nil {
		return err
	}
	err = b.Messages(func(_ int, v message.View, _ entry.Origin) error {
		return w.addMessage(idOf(v), v)
	})
	for _, m := range w.machines {
		if err == nil {
			err = m.finish(r)
		}
	}
	if err == nil && w.timed != nil {
		err = w.timed.log.checkEntryComplete(r, w.truth.created(topic) != noTopic)
	}
	return err
}

func (w *world) addCommand(k entry.Kind, body []byte, r entry.Record) error {
	if err := w.addDeletionCommand(k, body, r); err != nil {
		return err
	}
	if w.timed != nil {
		if err := w.timed.log.command(k, body, r); err != nil {
			return err
		}
	}
	for _, m := range w.machines {
		if err := m.command(k, body, r); err != nil {
			return fmt.Errorf("entry %d: %w", r.Index, err)
		}
	}
	switch k {
	case entry.KindTopicPut, entry.KindTopicDelete:
		return w.addTopicCommand(k, body, r.Pos)
	case entry.KindOffsets:
		return entry.DecodeOffsets(body, func(o *entry.Offset) error {
			switch {
			case o.Group == notedGroup:
				return w.addLoggedCommit(o, r)
			case o.Topic == registerTopic:
				return w.addRegisterWrite(o, r)
			}
			return nil
		})
	}
	return nil
}

func (w *world) addRegisterWrite(o *entry.Offset, r entry.Record) error {
	if w.truth.refused[o.Offset] {
		return fmt.Errorf("entry %d holds commit %d, which was rejected", r.Index, o.Offset)
	}
	if at, twice := w.truth.commits[o.Offset]; twice {
		return fmt.Errorf("entry %d holds commit %d, which entry %d holds, too", r.Index, o.Offset, at)
	}
	w.truth.commits[o.Offset] = r.Index
	return nil
}

func (w *world) addMessage(id string, v message.View) error {
	if err := w.explain(id, v); err != nil {
		return err
	}
	t := &w.truth
	name := string(v.Topic())
	p := queueKey{name, t.created(name), v.QueueID()}
	if p.created == noTopic {
		return fmt.Errorf("message %s is stored in nonexistent topic %s", id, name)
	}
	if want := int64(len(t.queues[p])); v.QueueOffset() != want {
		return fmt.Errorf("%s: message %s has offset %d, expected %d", p, id, v.QueueOffset(), want)
	}
	t.queues[p] = append(t.queues[p], id)
	w.deletions.stored[p] = append(w.deletions.stored[p], v.StoreTime())
	w.rec.stored(v)
	if name == topic {
		t.all = append(t.all, Stored{id, p.queue, v.QueueOffset(), v.Position()})
	}
	return nil
}

// explain passes a stored message to the model that accounts for it.
func (w *world) explain(id string, v message.View) error {
	if w.timed != nil && strings.HasPrefix(id, timedName) {
		if timer.IsParkingTopic(string(v.Topic())) {
			return w.timed.log.park(id, v)
		}
		return w.timed.log.delivered(id, v)
	}
	for _, m := range w.machines {
		if known, err := m.message(id, v); known || err != nil {
			return err
		}
	}
	return w.truth.store(id)
}

// store counts a stored copy of an ordinary send.
func (t *truth) store(id string) error {
	if t.sent[id] == 0 {
		return fmt.Errorf("message %q was never sent", id)
	}
	t.stored[id]++
	if t.stored[id] > t.sent[id] {
		return fmt.Errorf("message %s is stored %d times and was sent %d times", id, t.stored[id], t.sent[id])
	}
	return nil
}

// idOf returns a message's ID, which is the first word of its body.
func idOf(v message.View) string {
	id, _, _ := bytes.Cut(v.Body(), []byte{' '})
	return string(id)
}

// Stored is one message in the log.
type Stored struct {
	ID       string
	Queue    int32
	Offset   int64
	Position int64
}

// Truth lists the main topic's messages in log order, so that other packages can compare their
// results with it.
type Truth struct {
	Topic    string
	Messages []Stored
}

func (t *truth) export() Truth { return Truth{topic, t.all} }
