package txn

import (
	"math/bits"

	"github.com/contrailmq/contrail/broker/state/dueheap"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// Settings configures transaction checks. The fields correspond to RocketMQ's transactionTimeOut,
// transactionCheckInterval, transactionCheckMax and fileReservedTime.
type Settings struct {
	TimeoutMillis  int64 // minimum delay before the first check
	IntervalMillis int64 // delay between checks, and between the last check and discarding
	ChecksMax      int32 // checks that a producer has received
	MaxAgeMillis   int64 // age at which a half message is discarded, regardless of its checks
}

// DefaultSettings returns RocketMQ's defaults.
func DefaultSettings() Settings {
	return Settings{TimeoutMillis: 6_000, IntervalMillis: 30_000, ChecksMax: 15, MaxAgeMillis: 72 * 3_600_000}
}

// Hurried returns settings under which a transaction waits only as long as all its checks would take.
func (s Settings) Hurried() Settings {
	s.MaxAgeMillis = min(s.MaxAgeMillis, s.TimeoutMillis+int64(s.ChecksMax)*s.IntervalMillis)
	return s
}

// DueRetryMillis is how long Due waits before it returns a half message again if no check or end was applied.
const DueRetryMillis = 5_000

// schedule orders the open half messages by due time. Items are not removed when a slot changes; an
// item is stale if its time differs from the slot's wake time.
type schedule struct {
	settings Settings
	heap     dueheap.Heap
	latest   int64 // the latest time that Due was called with
}

// maxStaleItems is how far the heap may grow beyond twice the number of open half messages before
// stale items are removed.
const maxStaleItems = 1024

// Due returns the half messages that should be checked or discarded at now, up to limit in total. next is the next due
// time, or 0 if no transaction is open; it is at or before now if limit truncated the result. A half message is
// returned again after DueRetryMillis unless a check or end has been applied. Due builds the schedule on the first
// call, after DropSchedule, and whenever the settings change.
func (t *Table) Due(now int64, s Settings, limit int) (check, discard []Half, next int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// After the clock is set back, the retries that were scheduled by the old time would wait for that time.
	if t.schedule == nil || t.schedule.settings != s || t.schedule.latest-now > DueRetryMillis {
		t.schedule = &schedule{settings: s}
		t.rescheduleLocked()
	}
	t.schedule.latest = max(t.schedule.latest, now)
	for {
		top, ok := t.schedule.heap.Top()
		switch {
		case !ok:
			return check, discard, 0
		case t.slots[top.ID].wake != top.At:
			t.schedule.heap.Pop()
			continue
		case top.At > now || len(check)+len(discard) >= limit:
			return check, discard, top.At
		}
		t.schedule.heap.Pop()
		if h := t.halfLocked(top.ID); s.ShouldDiscard(now, &h) {
			discard = append(discard, h)
		} else {
			check = append(check, h)
		}
		t.wakeLocked(top.ID, now+DueRetryMillis)
	}
}

// ShouldDiscard reports whether h has used up its checks or reached the maximum age.
func (s *Settings) ShouldDiscard(now int64, h *Half) bool {
	return h.Checks >= s.ChecksMax || now-h.StoredMillis >= s.MaxAgeMillis
}

// DiscardRequest returns the request that discards an undecided half message.
func (s *Settings) DiscardRequest(h *Half) *EndRequest {
	w := &EndRequest{Offset: h.Offset, Position: h.Position, Group: h.Group, Decision: entry.TxnDiscarded,
		How: entry.TxnByLastCheck}
	if h.Checks < s.ChecksMax {
		w.NotBefore = h.StoredMillis + s.MaxAgeMillis
	}
	return w
}

// dueAt returns the time at which h is next checked or discarded.
func (s *Settings) dueAt(h *slot) int64 { return s.dueTime(h.stored, h.immunity, h.checked, h.checks) }

func (s *Settings) dueTime(stored, immunity, checked int64, checks int32) int64 {
	at := stored + max(s.TimeoutMillis, immunity)
	if checks > 0 {
		at = checked + s.IntervalMillis
	}
	return max(min(at, stored+s.MaxAgeMillis), 1) // 0 means "not scheduled"
}

// Next returns the time at which h is next due, in Unix milliseconds, and whether it will then be
// discarded instead of checked. Only the leader knows that a check was postponed.
func (t *Table) Next(s Settings, h *Half) (at int64, discard bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	at = s.dueTime(h.StoredMillis, h.ImmunityMillis, h.LastCheckMillis, h.Checks)
	if i, open := t.open[h.Offset]; open && t.schedule != nil && t.slots[i].missed > 0 {
		at = t.slots[i].wake
	}
	return at, s.ShouldDiscard(at, h)
}

// recordedMisses is how many missed checks in a row are all recorded. After those, only each doubling of their number is.
const recordedMisses = 16

// Postpone makes Due return a half message again at the given time, because no producer received its check. It reports whether
// that is worth a record, which becomes rarer the longer an outage lasts.
func (t *Table) Postpone(offset, until int64) (isNews bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, open := t.open[offset]
	if !open || t.schedule == nil {
		return false
	}
	s := &t.slots[i]
	s.missed++
	t.wakeLocked(i, min(until, s.stored+t.schedule.settings.MaxAgeMillis))
	return s.missed <= recordedMisses || bits.OnesCount32(s.missed) == 1
}

// DropSchedule discards the check schedule, which only the leader needs. Due rebuilds it.
func (t *Table) DropSchedule() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.schedule = nil
}

// scheduleLocked schedules slot i, if there is a schedule.
func (t *Table) scheduleLocked(i int32) {
	if t.schedule != nil {
		t.wakeLocked(i, t.schedule.settings.dueAt(&t.slots[i]))
	}
}

func (t *Table) wakeLocked(i int32, at int64) {
	t.slots[i].wake = at
	t.schedule.heap.Push(dueheap.Item{At: at, ID: i})
	if t.schedule.heap.Len() > 2*t.all.n+maxStaleItems {
		t.sweepLocked()
	}
}

// sweepLocked rebuilds the heap without its stale items.
func (t *Table) sweepLocked() {
	items := make([]dueheap.Item, 0, t.all.n)
	for i := t.all.head; i != none; i = t.slots[i].all.next {
		if wake := t.slots[i].wake; wake != 0 { // 0 if the slot is not scheduled yet
			items = append(items, dueheap.Item{At: wake, ID: i})
		}
	}
	t.schedule.heap = dueheap.Make(items)
}

func (t *Table) rescheduleLocked() {
	items := make([]dueheap.Item, 0, t.all.n)
	for i := t.all.head; i != none; i = t.slots[i].all.next {
		at := t.schedule.settings.dueAt(&t.slots[i])
		t.slots[i].wake = at
		items = append(items, dueheap.Item{At: at, ID: i})
	}
	t.schedule.heap = dueheap.Make(items)
}
