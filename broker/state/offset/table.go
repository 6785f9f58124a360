package offset

import (
	"sort"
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
	mu        sync.RWMutex
	applied   map[Key]Commit
	changedAt map[Key]int64 // when the offset last changed (Unix µs); set only if the same offset was committed again since
	staged    map[Key]Commit
	dirty     []Key // staged but not yet proposed
	queued    map[Key]bool
	groups    map[string]map[Key]struct{} // keys of each group
	lite      LiteStore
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
	return &Table{applied: map[Key]Commit{}, changedAt: map[Key]int64{}, staged: map[Key]Commit{}, queued: map[Key]bool{},
		groups: map[string]map[Key]struct{}{}}
}

// Get returns a group's latest commit in a queue, whether staged or applied.
func (t *Table) Get(k Key) (Commit, bool) {
	if t.isLite(k) {
		return t.lite.Committed(k)
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if c, ok := t.staged[k]; ok {
		return c, true
	}
	c, ok := t.applied[k]
	return c, ok
}

// Applied returns a group's latest applied commit in a queue, which is the same on every replica.
func (t *Table) Applied(k Key) (Commit, bool) {
	if t.isLite(k) {
		return t.lite.Committed(k)
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	c, ok := t.applied[k]
	return c, ok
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
	c, stored := t.applied[k]
	if n, ok := t.staged[k]; ok && (!stored || n.Offset != c.Offset) {
		return n.AtMicros
	}
	if at, ok := t.changedAt[k]; ok {
		return at
	}
	return c.AtMicros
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
	if _, ok := t.groups[k.Group][k]; ok {
		return true
	}
	return len(t.applied)+len(t.staged) < Max // a key in both maps briefly counts twice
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
	old, ok := t.staged[k]
	if !ok {
		old, ok = t.applied[k]
	}
	if ok && old.Offset == o.Offset {
		return false
	}
	t.staged[k] = Commit{o.Offset, o.AtMicros, o.Client}
	t.indexLocked(k)
	if !t.queued[k] {
		t.queued[k] = true
		t.dirty = append(t.dirty, k)
	}
	return true
}

func (t *Table) indexLocked(k Key) {
	g := t.groups[k.Group]
	if g == nil {
		g = map[Key]struct{}{}
		t.groups[k.Group] = g
	}
	g[k] = struct{}{}
}

// Take appends up to limit staged commits that have not been proposed yet to dst, as a KindOffsets body, and marks
// them as proposed.
func (t *Table) Take(dst []byte, limit int) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := min(limit, len(t.dirty))
	for _, k := range t.dirty[:n] {
		delete(t.queued, k)
		c, ok := t.staged[k]
		if !ok {
			continue
		}
		dst = entry.AppendOffset(dst, &entry.Offset{
			Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Offset: c.Offset, Client: c.Client,
			AtMicros: c.AtMicros,
		})
	}
	t.dirty = append(t.dirty[:0], t.dirty[n:]...)
	return dst
}

// Requeue marks the commits in body, which came from Take, as not yet proposed, so that Take returns them again. Call
// it after their proposal was rejected. Commits that are no longer staged are skipped.
func (t *Table) Requeue(body []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = entry.DecodeOffsets(body, func(o *entry.Offset) error { // cannot fail: Take encoded body
		k := Key{o.Group, o.Topic, o.QueueID}
		if _, ok := t.staged[k]; ok && !t.queued[k] {
			t.queued[k] = true
			t.dirty = append(t.dirty, k)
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
func (t *Table) Dirty() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.dirty) > 0
}

// Apply stores a commit from the log.
func (t *Table) Apply(o *entry.Offset) {
	k, c := Key{o.Group, o.Topic, o.QueueID}, Commit{o.Offset, o.AtMicros, o.Client}
	if t.isLite(k) {
		t.lite.Commit(k, c)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	old, known := t.applied[k]
	if !known {
		t.indexLocked(k)
	}
	t.keepChangeTimeLocked(k, old, known && old.Offset == c.Offset)
	t.applied[k] = c
	if t.staged[k] == c {
		delete(t.staged, k)
	}
}

// keepChangeTimeLocked updates t.changedAt before the commit old is overwritten. If the offset is unchanged, it
// preserves the time of the last change. Otherwise it removes the entry, because the new commit's own time applies.
func (t *Table) keepChangeTimeLocked(k Key, old Commit, unchanged bool) {
	if !unchanged {
		delete(t.changedAt, k)
	} else if _, known := t.changedAt[k]; !known {
		t.changedAt[k] = old.AtMicros
	}
}

// DropGroup discards a group's applied and staged commits.
func (t *Table) DropGroup(group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k := range t.groups[group] {
		t.dropLocked(k)
	}
	delete(t.groups, group)
}

// DropTopic discards all groups' commits in a topic.
func (t *Table) DropTopic(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, keys := range t.groups {
		for k := range keys {
			if k.Topic == topic {
				t.dropLocked(k)
				delete(keys, k)
			}
		}
	}
}

func (t *Table) dropLocked(k Key) {
	delete(t.applied, k)
	delete(t.changedAt, k)
	delete(t.staged, k)
}

// Saved is a commit together with its key, as stored in a checkpoint.
type Saved struct {
	Key
	Commit
}

// Save returns the applied commits, sorted by key.
func (t *Table) Save() []Saved {
	t.mu.RLock()
	out := make([]Saved, 0, len(t.applied))
	for k, c := range t.applied {
		out = append(out, Saved{k, c})
	}
	t.mu.RUnlock()
	sort.Slice(out, func(i, j int) bool { return less(out[i].Key, out[j].Key) })
	return out
}

func less(a, b Key) bool {
	if a.Group != b.Group {
		return a.Group < b.Group
	}
	if a.Topic != b.Topic {
		return a.Topic < b.Topic
	}
	return a.QueueID < b.QueueID
}

// Restore loads the output of Save.
func (t *Table) Restore(saved []Saved) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range saved {
		t.applied[s.Key] = s.Commit
		t.indexLocked(s.Key)
	}
}

// DropStaged discards the commits that were staged but not applied. A replica calls it when it loses leadership.
func (t *Table) DropStaged() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.staged)
	clear(t.queued)
	t.dirty = nil
	for g, keys := range t.groups {
		for k := range keys {
			if _, ok := t.applied[k]; !ok {
				delete(keys, k)
			}
		}
		if len(keys) == 0 {
			delete(t.groups, g)
		}
	}
}

// Reset empties the table.
func (t *Table) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.applied)
	clear(t.changedAt)
	clear(t.staged)
	clear(t.queued)
	clear(t.groups)
	t.dirty = nil
}

// Group returns a group's latest commits, whether staged or applied, sorted by key.
func (t *Table) Group(group string) []Saved {
	t.mu.RLock()
	var out []Saved
	for k := range t.groups[group] {
		c, ok := t.staged[k]
		if !ok {
			c, ok = t.applied[k]
		}
		if ok {
			out = append(out, Saved{k, c})
		}
	}
	t.mu.RUnlock()
	sort.Slice(out, func(i, j int) bool { return less(out[i].Key, out[j].Key) })
	return out
}

// Groups returns the sorted names of all groups that have commits.
func (t *Table) Groups() []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	out := make([]string, 0, len(t.groups))
	for g := range t.groups {
		out = append(out, g)
	}
	sort.Strings(out)
	return out
}

// GroupsInTopic returns the groups that have commits in a topic, in unspecified order.
func (t *Table) GroupsInTopic(topic string) []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var out []string
	for g, keys := range t.groups {
		for k := range keys {
			if k.Topic == topic {
				out = append(out, g)
				break
			}
		}
	}
	return out
}

// ByTopic is like GroupsInTopic for all topics at once.
func (t *Table) ByTopic() map[string][]string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	out := map[string][]string{}
	for g, keys := range t.groups {
		for k := range keys {
			if of := out[k.Topic]; len(of) == 0 || of[len(of)-1] != g { // list each group once, not once per queue
				out[k.Topic] = append(of, g)
			}
		}
	}
	return out
}
