package simulation

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
)

const (
	serveTimeout    = 8 * second  // for a send to succeed after the faults end
	convergeTimeout = 30 * second // for all replicas to converge
)

// finish ends the faults, waits for service to resume, stops the clients, waits for the replicas to
// converge, and runs the final checks.
func (w *world) finish() {
	if w.result.Violation != "" {
		return
	}
	w.heal()
	acked := w.result.Coverage[Acked]
	w.run(w.now+serveTimeout, func() bool { return w.result.Coverage[Acked] > acked })
	if w.result.Coverage[Acked] == acked && w.result.Violation == "" {
		w.violate("no send succeeded within %d s after the faults ended: %s", serveTimeout/second, w.states())
	}
	w.run(w.now+second, never)
	w.stopped = true
	w.run(w.now+convergeTimeout, w.converged)
	if w.result.Violation != "" {
		return
	}
	if !w.converged() {
		w.violate("members have not converged %d s after the last message: %s", convergeTimeout/second, w.states())
		return
	}
	w.checkAcked()
	w.checkGone()
	w.checkRegisters()
	w.checkTimed()
	for _, m := range w.machines {
		m.final()
	}
	for _, m := range w.members {
		if m.up && !m.wiped && !m.leaving {
			w.checkMember(m)
		}
	}
}

func (w *world) heal() {
	w.calm = true
	w.logf("faults end")
	w.net.usual = 0
	w.net.heal()
	for _, m := range w.members {
		if m.disk.Capacity() > 0 {
			m.crampedAt = w.now
		}
		m.disk.SetCapacity(0)
		m.clockError = 0
		m.slow, m.slowSeal = false, false
		m.disks.heal()
		m.resume()
		if m.up && m.sealing {
			m.later(milli, m.seal)
		}
		if m.failed() != nil {
			m.crash(true)
		}
		if !m.up {
			w.restart(m, w.between(10*milli, 100*milli))
		}
	}
}

func (w *world) states() (out []string) {
	for _, m := range w.members {
		if m.gone {
			continue
		}
		if !m.up {
			out = append(out, m.String()+" is down")
			continue
		}
		s := m.shard.Status()
		text := "applied"
		if err := m.failed(); err != nil {
			text = err.Error()
		}
		out = append(out, m.String()+": "+text+" "+utoa(s.Applied)+" commit "+utoa(s.Commit)+" term "+utoa(s.Term)+
			" lead "+utoa(s.Lead))
	}
	return out
}

// converged reports whether there is a leader, no request is outstanding, and all live replicas have
// applied the same entries.
func (w *world) converged() bool {
	l := w.leader()
	if l == nil {
		return false
	}
	for _, c := range w.clients {
		if len(c.inflight) > 0 {
			return false
		}
	}
	if w.timed != nil && (!w.timed.quiet() || !w.nothingDue(l)) {
		return false
	}
	for _, m := range w.machines {
		if !m.idle(l) {
			return false
		}
	}
	for _, m := range w.members {
		if m.gone || m.wiped || m.leaving {
			continue
		}
		if !m.up || m.shard.Committed() != l.shard.Committed() || m.read != uint64(len(w.truth.entries)) ||
			m.shard.SealPending() || l.shard.Offsets().Dirty() {
			return false
		}
	}
	return true
}

// checkAcked checks that each acknowledged message is at the offset given in its response.
func (w *world) checkAcked() {
	for _, a := range w.truth.acked {
		q := w.truth.queues[a.place]
		if a.offset >= int64(len(q)) {
			w.violate("acknowledged message %s at offset %d of %s is lost: the queue ends at %d", a.id, a.offset,
				a.place, len(q))
		} else if q[a.offset] != a.id {
			w.violate("acknowledged message %s at offset %d of %s is lost: found %s instead", a.id, a.offset, a.place,
				q[a.offset])
		}
	}
}

// checkMember checks that m's index yields exactly the messages of the reference log, and that its
// state matches the other replicas'.
func (w *world) checkMember(m *member) {
	w.checkPending(m)
	w.checkFirstOffsets(m)
	for _, name := range slices.Sorted(maps.Keys(w.truth.made)) {
		t, created := m.shard.Index().Lookup(name), w.truth.made[name]
		if t == nil {
			continue
		}
		for _, q := range t.Queues() {
			from, end, _ := q.Bounds()
			p := queueKey{name, created, q.ID}
			if want := int64(len(w.truth.queues[p])); end != want {
				w.violate("%s: %s ends at %d, want %d", m, p, end, want)
			}
			for off := from; off < end && w.result.Violation == ""; {
				off = w.checkRows(m, q, p, off)
			}
		}
	}
	for _, other := range w.members {
		if other != m && other.up && !other.wiped && !other.leaving && m.failed() == nil && other.failed() == nil {
			w.checkSame(m, other)
		}
	}
}

// checkSame checks that two replicas have identical offsets, transactions and deliveries.
func (w *world) checkSame(a, b *member) {
	switch {
	case !reflect.DeepEqual(a.shard.Offsets().Save(), b.shard.Offsets().Save()):
		w.violate("%s and %s have different offsets", a, b)
	case !bytes.Equal(a.shard.Txn().Save(), b.shard.Txn().Save()):
		w.violate("%s and %s have different transactions", a, b)
	case !bytes.Equal(a.shard.Deliveries().Save(), b.shard.Deliveries().Save()):
		w.violate("%s and %s have different deliveries", a, b)
	}
}

func (w *world) checkRows(m *member, q *queue.Queue, p queueKey, off int64) int64 {
	queue := q.ID
	rows, err := q.Rows(nil, off, 64)
	if err != nil && m.isExcusedReadError(err) {
		return off + 1
	}
	if err != nil || len(rows) == 0 {
		w.violate("%s: queue %d at %d: %d rows, %v", m, queue, off, len(rows), err)
		return off
	}
	for _, r := range rows {
		raw, err := m.shard.Message(nil, r.Pos, int(r.Size))
		if err != nil {
			if !m.isExcusedReadError(err) {
				w.violate("%s: queue %d at %d: %v", m, queue, off, err)
			}
			return off + 1
		}
		v, err := message.Parse(raw)
		if err != nil || v.QueueOffset() != off || v.QueueID() != queue || idOf(v) != w.truth.queues[p][off] {
			if !m.damaged {
				w.violate("%s: queue %d at %d: got %q, want %s (%v)", m, queue, off, idOf(v),
					w.truth.queues[p][off], err)
			}
		}
		off++
	}
	return off
}

func utoa(n uint64) string { return strconv.FormatUint(n, 10) }
