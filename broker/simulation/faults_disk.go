package simulation

import (
	"strings"

	"github.com/contrailmq/contrail/broker/storage/seglog"
)

func (w *world) slowDisk(m *member) {
	w.logf("%s has a slow disk", m)
	m.slow = true
	w.after(w.between(second, 5*second), func() { m.slow = false })
}

// slowSeal delays checkpoints, which retention must wait for.
func (w *world) slowSeal(m *member) {
	w.logf("%s writes checkpoints slowly", m)
	m.slowSeal = true
	w.after(w.between(5*second, 20*second), func() { m.slowSeal = false })
}

// crashInside crashes the machine after a random number of disk operations, for example during a
// segment roll, a truncation, a snapshot installation or a recovery.
func (w *world) crashInside(m *member) {
	w.logf("%s will crash during a disk operation", m)
	m.disks.countdown, m.disks.power = int(w.between(1, 60)), w.chance(70)
}

// crashAtCut crashes replicas just after a log truncation, a moment that random crashes rarely hit.
// crashAtInstall does the same for snapshot installations.
func (w *world) crashAtCut(*member) {
	for _, m := range w.members {
		m.disks.atTruncate, m.disks.power = true, w.chance(80)
	}
}

func (w *world) crashAtInstall(*member) {
	for _, m := range w.members {
		m.disks.atInstall, m.disks.power = true, w.chance(50)
	}
}

// syncError fails the next sync. Like other disk errors, that stops the replica until its
// supervisor restarts it.
func (w *world) syncError(m *member) {
	m.disks.failSync = true
	w.revive(m)
}

func (w *world) writeError(m *member) {
	m.disks.failWrite = true
	w.revive(m)
}

func (w *world) readError(m *member) {
	m.disks.failRead = true
	w.revive(m)
}

func (w *world) revive(m *member) {
	w.after(w.between(second, 4*second), func() {
		m.disks.failSync, m.disks.failWrite, m.disks.failRead = false, false, false
		w.restartFailed(m)
	})
}

// restartFailed acts as the supervisor, and restarts m if it has stopped with an error.
func (w *world) restartFailed(m *member) {
	if m.failed() != nil {
		m.crash(w.chance(50))
		w.restart(m, w.between(10*milli, second))
	}
}

func (w *world) fullDisk(m *member) {
	if m.gone || m.disk.Capacity() != 0 {
		return
	}
	w.covered(FullDisks)
	m.disk.SetCapacity(m.disk.Used() + w.between(0, 100<<10))
	w.logf("%s has a full disk", m)
	w.after(w.between(second, 5*second), func() {
		m.disk.SetCapacity(0)
		m.crampedAt = w.now
		w.logf("%s has space again", m)
		w.after(second, func() { w.restartFailed(m) })
	})
}

func (w *world) allFull(*member) {
	for _, m := range w.members {
		w.fullDisk(m)
	}
}

// provenEnd returns the newest segment's file name and the length that is known to be synced.
// Corruption beyond that point is indistinguishable from a torn write.
func (m *member) provenEnd() (name string, end int64) {
	segs := m.shard.Log().Segments()
	return segs[len(segs)-1].Name, m.shard.Log().Proven()
}

// flip stops a replica and flips a bit in one of its segments. Only one replica's disk is corrupt
// at a time. Sometimes the leader dies during the repair, and the next leader must still have every
// committed entry.
func (w *world) flip(m *member) {
	if !m.up || w.disksBad(m) {
		return
	}
	newest, end := m.provenEnd()
	m.crash(false)
	var segments []string
	for _, n := range m.disk.Names("log") {
		if strings.HasSuffix(n, ".seg") && !strings.Contains(n, "/incoming/") && !strings.Contains(n, "/damaged/") {
			segments = append(segments, n)
		}
	}
	if len(segments) == 0 {
		return
	}
	name, at := segments[w.rng.IntN(len(segments))], w.between(0, 60<<10)
	if name == newest {
		at = w.between(0, max(end-1, 0))
	}
	if name == newest && end == 0 {
		w.restart(m, w.between(10*milli, second))
		return
	}
	if err := m.disk.Flip(name, at, uint(w.rng.IntN(8))); err == nil {
		m.damaged = true
		w.covered(Flips)
		w.logf("a bit of %s of %s flips at %d", name, m, at)
	}
	w.restart(m, w.between(10*milli, second))
	if l := w.leader(); l != nil && w.chance(50) {
		w.after(w.between(10*milli, 2*second), func() { w.powerOff(l, w.between(100*milli, 4*second)) })
	}
}

// flipParked flips a bit on the running leader, in or near a message that the broker will later copy, such as a
// scheduled, half or leased message. The corruption must not reach the copy.
func (w *world) flipParked(*member) {
	m := w.leader()
	held := w.held()
	if len(held) == 0 || m == nil || w.disksBad(m) {
		return
	}
	newest, end := m.provenEnd()
	var names []string
	var places []int64
	for _, pos := range held {
		for _, seg := range m.shard.Log().Segments() {
			at := pos - seg.FirstPos + seglog.SegmentHeaderSize
			if pos >= seg.FirstPos && pos < seg.EndPos && len(names) < flipAmong &&
				(seg.Name != newest || at+flipWithin < end) {
				names, places = append(names, seg.Name), append(places, at)
			}
		}
	}
	if len(names) == 0 {
		return
	}
	by := randomSource{w.rng}
	if w.timed != nil {
		by = w.timed.randomSource
	}
	i, at := by.IntN(len(names)), by.between(90, flipWithin)
	if err := m.disk.Flip(names[i], places[i]+at, uint(w.rng.IntN(8))); err == nil {
		m.damaged = true
		w.covered(Flips)
		w.logf("a bit of a parked message flips at %d of %s of %s", places[i]+at, names[i], m)
	}
}

// held returns the positions of the messages that will be copied later.
func (w *world) held() (out []int64) {
	if w.timed != nil {
		for _, c := range w.timed.log.pending {
			out = append(out, c.pos)
		}
	}
	for _, x := range w.machines {
		if h, ok := x.(holder); ok {
			out = append(out, h.held()...)
		}
	}
	return out
}

// holder is a machine with messages that will be copied later.
type holder interface{ held() []int64 }

// flipParked picks one of the first flipAmong messages, and a byte within its first flipWithin.
const (
	flipAmong  = 5
	flipWithin = 200
)
