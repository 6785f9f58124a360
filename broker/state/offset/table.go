package offset

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Key identifies a consumer group and a queue.
type Key struct {
	Group, Topic string
	QueueID      int32
}

// Commit is a committed offset: the next one to consume.
type Commit struct {
	Offset   int64
	AtMicros int64
	Client   string
}

// Table holds the offsets of all consumer groups. Use New to create one.
type Table struct {
	mu      sync.RWMutex
	slots   map[Key]*slot
	groups  map[string][]*slot        // sorted by key
	readers map[string]map[string]int // the number of slots, by topic and group
	dirty   []*slot                   // staged but not yet proposed
	lite    LiteStore
}

// A slot holds one group's offset in one queue. While it is in a Table, it has an applied or a staged commit, or both.
type slot struct {
	Key
	applied, staged       Commit
	hasApplied, hasStaged bool
	queued                bool  // it is in Table.dirty
	changedAt             int64 // when the applied offset last changed, in Unix µs
}

// latest returns the staged commit if there is one, and otherwise the applied one.
func (s *slot) latest() Commit {
	if s.hasStaged {
		return s.staged
	}
	return s.applied
}

// LiteStore is the separate store for offsets in lite topics, of which there can be millions. Those offsets do
// not appear in the Table's listings, and their commits become visible only once applied.
type LiteStore interface {
	Committed(Key) (Commit, bool)
	Commit(Key, Commit)
}

// SetLiteStore sets the store for offsets in lite topics. Call it once, before the table is used.
func (t *Table) SetLiteStore(a LiteStore) { t.lite = a }

func (t *Table) isLite(k Key) bool { return message.IsLite(k.QueueID) && t.lite != nil }

// New returns an empty table.
func New() *Table {
	return &Table{slots: map[Key]*slot{}, groups: map[string][]*slot{}, readers: map[string]map[string]int{}}
}

// Get returns a group's latest commit in a queue, whether staged or applied.
func (t *Table) Get(k Key) (Commit, bool) {
	if t.isLite(k) {
		return t.lite.Committed(k)
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if s := t.slots[k]; s != nil {
		return s.latest(), true
	}
	return Commit{}, false
}

// Applied returns a group's latest applied commit in a queue, which is the same on every replica.
func (t *Table) Applied(k Key) (Commit, bool) {
	if t.isLite(k) {
		return t.lite.Committed(k)
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if s := t.slots[k]; s != nil {
		return s.applied, s.hasApplied
	}
	return Commit{}, false
}

// ChangedAt returns the time at which a group's offset last changed, in Unix microseconds, or 0 if it has none. This
// can be earlier than the last commit, because some clients commit periodically without consuming, and popping a
// message again also commits. After a restart, it falls back to the time of the last commit.
func (t *Table) ChangedAt(k Key) int64 {
	if t.isLite(k) {
		c, _ := t.lite.Committed(k)
		return c.AtMicros
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	s := t.slots[k]
	if s == nil {
		return 0
	}
	if s.hasStaged && (!s.hasApplied || s.staged.Offset != s.applied.Offset) {
		return s.staged.AtMicros
	}
	return s.changedAt
}

// Max is the maximum number of offsets across all groups.
const Max = 1_000_000

// CanCommit reports whether k can be committed: either it already has an offset, or the table holds
// fewer than Max.
func (t *Table) CanCommit(k Key) bool {
	if t.isLite(k) {
		return true
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.slots) < Max || t.slots[k] != nil
}

// Stage records a client's commit in memory and reports whether it must be proposed. If the offset is unchanged or
// belongs to a lite topic, Stage records nothing and returns false.
func (t *Table) Stage(o *entry.Offset) bool {
	k := Key{o.Group, o.Topic, o.QueueID}
	if t.isLite(k) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s, known := t.slotLocked(k)
	if known && s.latest().Offset == o.Offset {
		return false
	}
	s.staged, s.hasStaged = Commit{o.Offset, o.AtMicros, o.Client}, true
	t.queueLocked(s)
	return true
}

// Retag stages the latest commit of k again with the client to, if its client is from. It reports whether it did.
func (t *Table) Retag(k Key, from, to string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.slots[k]
	if s == nil || s.latest().Client != from {
		return false
	}
	s.staged, s.hasStaged = s.latest(), true
	s.staged.Client = to
	t.queueLocked(s)
	return true
}

// slotLocked returns the slot of k, and whether it existed. The caller must store a commit in a new one.
func (t *Table) slotLocked(k Key) (s *slot, known bool) {
	if s = t.slots[k]; s != nil {
		return s, true
	}
	s = &slot{Key: k}
	t.slots[k] = s
	at, _ := slices.BinarySearchFunc(t.groups[k.Group], k, func(other *slot, k Key) int {
		return cmp.Or(strings.Compare(other.Topic, k.Topic), cmp.Compare(other.QueueID, k.QueueID))
	})
	t.groups[k.Group] = slices.Insert(t.groups[k.Group], at, s)
	if t.readers[k.Topic] == nil {
		t.readers[k.Topic] = map[string]int{}
	}
	t.readers[k.Topic][k.Group]++
	return s, false
}

func (t *Table) queueLocked(s *slot) {
	if !s.queued {
		s.queued = true
		t.dirty = append(t.dirty, s)
	}
}

// Take appends up to limit staged commits that have not been proposed yet to dst, as a KindOffsets body, and marks
// them as proposed.
func (t *Table) Take(dst []byte, limit int) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := min(limit, len(t.dirty))
	for _, s := range t.dirty[:n] {
		s.queued = false
		if s.hasStaged {
			dst = entry.AppendOffset(dst, &entry.Offset{
				Group: s.Group, Topic: s.Topic, QueueID: s.QueueID, Offset: s.staged.Offset, Client: s.staged.Client,
				AtMicros: s.staged.AtMicros,
			})
		}
	}
	t.dirty = slices.Delete(t.dirty, 0, n)
	return dst
}

// Requeue marks the commits in body, which came from Take, as not yet proposed, so that Take returns them again. Call
// it after their proposal was rejected. Commits that are no longer staged are skipped.
func (t *Table) Requeue(body []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = entry.DecodeOffsets(body, func(o *entry.Offset) error { // cannot fail: Take encoded body
		if s := t.slots[Key{o.Group, o.Topic, o.QueueID}]; s != nil && s.hasStaged {
			t.queueLocked(s)
		}
		return nil
	})
}

// Waiting returns the number of commits waiting to be proposed.
func (t *Table) Waiting() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.dirty)
}

// Dirty reports whether any commits are waiting to be proposed.
func (t *Table) Dirty() bool { return t.Waiting() > 0 }

// Apply stores a commit from the log.
func (t *Table) Apply(o *entry.Offset) {
	k, c := Key{o.Group, o.Topic, o.QueueID}, Commit{o.Offset, o.AtMicros, o.Client}
	if t.isLite(k) {
		t.lite.Commit(k, c)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.applyLocked(k, c)
}

func (t *Table) applyLocked(k Key, c Commit) {
	s, _ := t.slotLocked(k)
	if !s.hasApplied || s.applied.Offset != c.Offset {
		s.changedAt = c.AtMicros
	}
	s.applied, s.hasApplied = c, true
	if s.staged == c {
		s.unstage()
	}
}

func (s *slot) unstage() { s.staged, s.hasStaged = Commit{}, false }

// DropGroup discards a group's applied and staged commits.
func (t *Table) DropGroup(group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropLocked(group, func(*slot) bool { return true })
}

// DropTopic discards all groups' commits in a topic.
func (t *Table) DropTopic(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for group := range t.readers[topic] {
		t.dropLocked(group, func(s *slot) bool { return s.Topic == topic })
	}
}

// dropLocked removes the slots of a group for which gone returns true.
func (t *Table) dropLocked(group string, gone func(*slot) bool) {
	kept := slices.DeleteFunc(t.groups[group], func(s *slot) bool {
		if !gone(s) {
			return false
		}
		s.unstage() // it may still be in t.dirty
		delete(t.slots, s.Key)
		readers := t.readers[s.Topic]
		readers[group]--
		if readers[group] == 0 {
			delete(readers, group)
		}
		if len(readers) == 0 {
			delete(t.readers, s.Topic)
		}
		return true
	})
	t.groups[group] = kept
	if len(kept) == 0 {
		delete(t.groups, group)
	}
}

// Saved is a commit together with its key, as stored in a checkpoint.
type Saved struct {
	Key
	Commit
}

// Save returns the applied commits, sorted by key.
func (t *Table) Save() []Saved {
	t.mu.RLock()
	defer t.mu.RUnlock()
	out := make([]Saved, 0, len(t.slots))
	for _, group := range slices.Sorted(maps.Keys(t.groups)) {
		for _, s := range t.groups[group] {
			if s.hasApplied {
				out = append(out, Saved{s.Key, s.applied})
			}
		}
	}
	return out
}

// Restore loads the output of Save.
func (t *Table) Restore(saved []Saved) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range saved {
		t.applyLocked(s.Key, s.Commit)
	}
}

// DropStaged discards the commits that were staged but not applied. A replica calls it when it loses leadership.
func (t *Table) DropStaged() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.slots {
		s.unstage()
		s.queued = false
	}
	t.dirty = nil
	for group := range t.groups {
		t.dropLocked(group, func(s *slot) bool { return !s.hasApplied })
	}
}

// Reset empties the table.
func (t *Table) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.slots)
	clear(t.groups)
	clear(t.readers)
	t.dirty = nil
}

// Group returns a group's latest commits, whether staged or applied, sorted by key.
func (t *Table) Group(group string) []Saved {
	t.mu.RLock()
	defer t.mu.RUnlock()
	slots := t.groups[group]
	out := slices.Grow([]Saved(nil), len(slots))
	for _, s := range slots {
		out = append(out, Saved{s.Key, s.latest()})
	}
	return out
}

// HasGroup reports whether a group has any commit.
func (t *Table) HasGroup(group string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.groups[group]) > 0
}

// Groups returns the sorted names of all groups that have commits.
func (t *Table) Groups() []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	names := slices.AppendSeq(make([]string, 0, len(t.groups)), maps.Keys(t.groups))
	slices.Sort(names)
	return names
}

// GroupsInTopic returns the groups that have commits in a topic, in unspecified order.
func (t *Table) GroupsInTopic(topic string) []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Keys(t.readers[topic]))
}

// ByTopic is like GroupsInTopic for all topics at once.
func (t *Table) ByTopic() map[string][]string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	out := make(map[string][]string, len(t.readers))
	for topic, groups := range t.readers {
		out[topic] = slices.Collect(maps.Keys(groups))
	}
	return out
}
