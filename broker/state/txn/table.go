package txn

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"sync"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// HalfTopic stores half messages, in queue 0. DiscardTopic stores those that were discarded.
const (
	HalfTopic    = "RMQ_SYS_TRANS_HALF_TOPIC"
	DiscardTopic = "TRANS_CHECK_MAX_TIME_TOPIC"
)

// Limits and properties of half messages.
const (
	// MaxOpen is the maximum number of open half messages; see Table.CheckCapacity.
	MaxOpen           = 1 << 20
	MaxImmunityMillis = 366 * 86_400_000                 // maximum delay before the first check
	PropImmunity      = "CHECK_IMMUNITY_TIME_IN_SECONDS" // property that sets the delay before the first check
)

// Half is an open half message.
type Half struct {
	Offset          int64  // offset in the half queue
	Position        int64  // log position
	Size            int32  // stored size, in bytes
	Group           string // producer group
	StoredMillis    int64
	ImmunityMillis  int64  // the message's own delay before the first check; 0 for the broker's default
	Checks          int32  // number of checks so far
	LastCheckMillis int64  // 0 before the first check
	Sum             uint32 // CRC-32C of the stored message; 0 if unknown, such as after a restart
}

// Counts holds the current number of open transactions (Open) and totals since the start of the log. Put counts stored
// half messages, and Parked counts discarded ones.
type Counts struct {
	Open                                            int
	Put, Committed, RolledBack, Parked, ChecksAsked int64
}

func (c *Counts) of(d entry.TxnDecision) *int64 {
	switch d {
	case entry.TxnCommit:
		return &c.Committed
	case entry.TxnRollback:
		return &c.RolledBack
	case entry.TxnDiscarded:
		return &c.Parked
	}
	return nil
}

// GroupOpen summarizes the open half messages of a producer group.
type GroupOpen struct {
	Group              string
	Open               int
	OldestStoredMillis int64
}

// Table holds the transactions of a broker group. Use New to create one.
type Table struct {
	mu       sync.RWMutex
	next     int64 // lowest valid offset for the next half message
	open     map[int64]int32
	slots    []slot
	free     []int32
	all      list
	groups   []producerGroup
	groupAt  map[string]int32
	spare    []int32 // unused indexes in groups
	decided  ring
	counts   Counts
	schedule *schedule // nil until Due is called
}

type producerGroup struct {
	name string
	list list
}

// New returns an empty table.
func New() *Table {
	t := &Table{}
	t.resetLocked()
	return t
}

func (t *Table) resetLocked() {
	t.next, t.open, t.slots, t.free = 0, map[int64]int32{}, nil, nil
	t.all, t.groups, t.groupAt, t.spare = newList(), nil, map[string]int32{}, nil
	t.decided, t.counts, t.schedule = newRing(), Counts{}, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// HalfOf returns the Half for a stored half message.
func HalfOf(v message.View) Half {
	run := v.Properties()
	return Half{
		Offset: v.QueueOffset(), Position: v.Position(), Size: int32(len(v)), StoredMillis: v.StoreTime(),
		Group:          string(message.Property(run, message.PropProducerGroup)),
		ImmunityMillis: parseImmunity(message.Property(run, PropImmunity)),
		Sum:            crc32.Checksum(v, castagnoli),
	}
}

// parseImmunity converts a PropImmunity value to milliseconds, capped at MaxImmunityMillis. It
// returns 0 unless the value is a positive integer (TransactionalMessageUtil.getImmunityTime).
func parseImmunity(seconds []byte) int64 {
	n, err := strconv.ParseInt(string(seconds), 10, 64)
	if err != nil || n <= 0 {
		return 0
	}
	return min(n, MaxImmunityMillis/1000) * 1000
}

// Put adds a stored half message. It does not enforce MaxOpen, because the message is already in the log.
func (t *Table) Put(h *Half) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h.Offset < t.next {
		return fmt.Errorf("half message %d at position %d: its offset is not after the previous offset %d",
			h.Offset, h.Position, t.next-1)
	}
	if h.Size < 0 || h.ImmunityMillis < 0 || h.ImmunityMillis > MaxImmunityMillis {
		return fmt.Errorf("half message %d has an invalid size (%d bytes) or check immunity time (%d ms, limit %d)",
			h.Offset, h.Size,
			h.ImmunityMillis, int64(MaxImmunityMillis))
	}
	t.next = h.Offset + 1
	t.counts.Put++
	t.addLocked(h)
	return nil
}

func (t *Table) addLocked(h *Half) {
	i := int32(len(t.slots))
	if n := len(t.free); n > 0 {
		i, t.free = t.free[n-1], t.free[:n-1]
	} else {
		t.slots = append(t.slots, slot{})
	}
	g := t.groupLocked(h.Group)
	t.slots[i] = slot{
		offset: h.Offset, position: h.Position, size: h.Size, stored: h.StoredMillis, immunity: h.ImmunityMillis,
		checks: h.Checks, checked: h.LastCheckMillis, group: g, sum: h.Sum,
	}
	t.open[h.Offset] = i
	t.all.push(t.slots, i, tableLink)
	t.groups[g].list.push(t.slots, i, groupLink)
	t.scheduleLocked(i)
}

func (t *Table) groupLocked(name string) int32 {
	if g, ok := t.groupAt[name]; ok {
		return g
	}
	g := int32(len(t.groups))
	if n := len(t.spare); n > 0 {
		g, t.spare = t.spare[n-1], t.spare[:n-1]
	} else {
		t.groups = append(t.groups, producerGroup{})
	}
	t.groups[g] = producerGroup{name, newList()}
	t.groupAt[name] = g
	return g
}

// End applies a decision. An error means that the log is inconsistent.
func (t *Table) End(e *entry.TxnEnd) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, ok := t.open[e.Offset]
	if !ok {
		return fmt.Errorf("cannot end transaction %d: it is not open", e.Offset)
	}
	s := &t.slots[i]
	if s.position != e.Position {
		return fmt.Errorf("cannot end transaction %d at position %d: the half message is at position %d", e.Offset,
			e.Position, s.position)
	}
	if e.How < entry.TxnByProducer || e.How > entry.TxnByAdmin {
		return fmt.Errorf("cannot end transaction %d: unknown source %d", e.Offset, e.How)
	}
	n := t.counts.of(e.Decision)
	if n == nil {
		return fmt.Errorf("cannot end transaction %d: unknown decision %d", e.Offset, e.Decision)
	}
	*n++
	t.decided.add(Decided{e.Offset, e.Position, e.AtMillis, t.groups[s.group].name, e.Decision, e.How})
	t.dropLocked(i)
	return nil
}

func (t *Table) dropLocked(i int32) {
	s := &t.slots[i]
	t.all.remove(t.slots, i, tableLink)
	g := &t.groups[s.group]
	g.list.remove(t.slots, i, groupLink)
	if g.list.n == 0 {
		delete(t.groupAt, g.name)
		t.spare = append(t.spare, s.group)
		*g = producerGroup{}
	}
	delete(t.open, s.offset)
	*s = slot{}
	t.free = append(t.free, i)
}

// Check records that a producer was asked about a transaction. An error means that the log is inconsistent.
func (t *Table) Check(c *entry.TxnCheck) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.canCheckLocked(c); err != nil || c.Times == entry.UncountedCheck {
		return err
	}
	i := t.open[c.Offset]
	s := &t.slots[i]
	s.checks, s.checked, s.missed = c.Times, c.AtMillis, 0
	t.counts.ChecksAsked++
	t.scheduleLocked(i)
	return nil
}

func (t *Table) halfLocked(i int32) Half {
	s := &t.slots[i]
	return Half{s.offset, s.position, s.size, t.groups[s.group].name, s.stored, s.immunity, s.checks, s.checked, s.sum}
}

// Find returns the open half message at offset.
func (t *Table) Find(offset int64) (Half, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	i, ok := t.open[offset]
	if !ok {
		return Half{}, false
	}
	return t.halfLocked(i), true
}

// Oldest returns the oldest open half message. Retention must keep its segment and all later ones.
func (t *Table) Oldest() (Half, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.all.head == none {
		return Half{}, false
	}
	return t.halfLocked(t.all.head), true
}

// Open returns up to limit open half messages of a producer group, oldest first. An empty group
// selects all groups.
func (t *Table) Open(group string, limit int) []Half {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l, p := &t.all, linkFunc(tableLink)
	if group != "" {
		g, ok := t.groupAt[group]
		if !ok {
			return nil
		}
		l, p = &t.groups[g].list, groupLink
	}
	var out []Half
	for i := l.head; i != none && len(out) < limit; i = p(&t.slots[i]).next {
		out = append(out, t.halfLocked(i))
	}
	return out
}

// Groups returns the producer groups that have open half messages, sorted by name.
func (t *Table) Groups() []GroupOpen {
	t.mu.RLock()
	out := make([]GroupOpen, 0, len(t.groupAt))
	for name, g := range t.groupAt {
		l := &t.groups[g].list
		out = append(out, GroupOpen{name, l.n, t.slots[l.head].stored})
	}
	t.mu.RUnlock()
	slices.SortFunc(out, func(a, b GroupOpen) int { return cmp.Compare(a.Group, b.Group) })
	return out
}

// Counts returns the number of open transactions and the totals.
func (t *Table) Counts() Counts {
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := t.counts
	c.Open = t.all.n
	return c
}

// Reset empties the table.
func (t *Table) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resetLocked()
}
