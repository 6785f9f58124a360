package simulation

import (
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// Clients use the offsets of two groups as registers, and read and write them on any replica that
// claims to lead. Each value is unique, so a read identifies the write it saw. The registers must
// be linearizable: a read sees at least the latest write, in log order, that had completed or been
// read before it started. porcupine.go checks the same histories without using the log.

const registers = 2

// registerTopic is never created or deleted, because offsets do not require their topic to exist.
const registerTopic = "registers"

type reading struct {
	m     *member
	done  <-chan error
	key   offsetKey
	floor uint64 // the read must see the write in the entry with this index, or a later one
	call  int64
}

type writing struct {
	m     *member
	done  <-chan error
	key   offsetKey
	value int64
	call  int64
}

func (w *world) addCommitter(i int) {
	c := &client{w: w, name: fmt.Sprintf("c%d", i), number: i, inflight: map[*try]bool{}}
	w.clients = append(w.clients, c)
	c.loop(c.commitOrRead)
}

func (c *client) register() offsetKey {
	i := c.w.rng.IntN(registers)
	return offsetKey{fmt.Sprintf("g%d", i), int32(i)}
}

func (c *client) commitOrRead() {
	c.collect()
	m := c.w.anyLeader()
	if m == nil || c.reading != nil || c.writing != nil {
		return
	}
	key := c.register()
	if c.w.chance(50) {
		c.write(m, key)
	} else {
		c.read(m, key)
	}
	if m.leads() {
		c.noteSome(m)
	}
	c.collect()
}

func (c *client) write(m *member, key offsetKey) {
	c.w.values++
	o := entry.Offset{Group: key.group, Topic: registerTopic, QueueID: key.queue, Offset: c.w.values, Client: c.name,
		AtMicros: m.now().UnixMicro()}
	c.writing = &writing{m, m.shard.Command(entry.KindOffsets, entry.AppendOffset(nil, &o)), key, o.Offset, c.w.now}
	m.turn()
}

func (c *client) read(m *member, key offsetKey) {
	r := &reading{m: m, key: key, floor: c.w.truth.certain[key], call: c.w.now}
	if c.w.conf.SkipBarrier {
		c.sawRead(r)
		return
	}
	r.done = m.shard.Barrier()
	c.reading = r
	m.turn()
}

// collect handles the responses that have arrived.
func (c *client) collect() {
	if r := c.reading; r != nil {
		select {
		case err := <-r.done:
			c.reading = nil
			if err == nil && r.m.up {
				c.sawRead(r)
			}
		default:
		}
	}
	if wr := c.writing; wr != nil {
		select {
		case err := <-wr.done:
			c.writing = nil
			c.wrote(wr, err)
		default:
		}
	}
}

// recordCertain records that all later reads of key must see the write at index, or a newer one.
func (w *world) recordCertain(key offsetKey, index uint64) {
	w.truth.certain[key] = max(w.truth.certain[key], index)
}

func (c *client) wrote(wr *writing, err error) {
	w := c.w
	index, stored := w.truth.commits[wr.value]
	switch {
	case err == nil && !stored:
		w.violate("commit %d was acknowledged and is not in the log", wr.value)
	case err == nil:
		w.covered(Writes)
		w.recordCertain(wr.key, index)
		w.judge.wrote(c.number, wr, w.now)
	case definite(err):
		w.truth.refused[wr.value] = true
		if stored {
			w.violate("commit %d was rejected (%v) but is in the log", wr.value, err)
		}
	default:
		w.judge.recordUncertain(c.number, wr)
	}
}

// definite reports whether err guarantees that the write was not stored.
func definite(err error) bool {
	for _, refusal := range []error{shard.ErrNotLeader, shard.ErrBusy, shard.ErrNoSpace, shard.ErrBehind} {
		if errors.Is(err, refusal) {
			return true
		}
	}
	return false
}

func (c *client) sawRead(r *reading) {
	w := c.w
	got, ok := r.m.shard.Offsets().Get(offset.Key{Group: r.key.group, Topic: registerTopic, QueueID: r.key.queue})
	if !r.m.leads() {
		return
	}
	w.covered(Reads)
	index := uint64(0)
	if ok {
		index = w.truth.commits[got.Offset]
		if index == 0 {
			w.violate("%s reads commit %d of %s, which is not in the log", r.m, got.Offset, r.key.group)
		}
	}
	if index < r.floor {
		w.violate("%s reads commit %d of %s from entry %d, but entry %d was already visible", r.m, got.Offset,
			r.key.group, index, r.floor)
	}
	w.recordCertain(r.key, index)
	w.judge.read(c.number, r, got.Offset, w.now)
}
