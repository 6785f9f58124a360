package locks

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
)

// Lock durations, in milliseconds.
const (
	// DurationMillis is how long a lock lasts without renewal (RebalanceLockManager).
	DurationMillis = 60_000
	// FreshMillis is the remaining time that a lock needs for a renewal to be confirmed without
	// writing a record. Clients trust a confirmation for 30 s
	// (ProcessQueue.REBALANCE_LOCK_MAX_LIVE_TIME) and renew every 20 s, so every second renewal
	// writes a record.
	FreshMillis     = 38_000
	lockPurgeMillis = 10_000 // interval at which expired locks are removed
)

// Max is the maximum number of locks across all groups. No new locks are granted beyond it.
const Max = 200_000

// Queue identifies a queue.
type Queue struct {
	Topic   string `json:"topic"`
	Broker  string `json:"brokerName"`
	QueueID int32  `json:"queueId"`
}

// Record is a lock or unlock request, stored in the log as JSON. Now is the leader's lock clock; see Table.
type Record struct {
	Now    int64   `json:"now"`
	For    int64   `json:"for"` // lock duration in milliseconds; 0 to unlock
	Group  string  `json:"group"`
	Client string  `json:"client"`
	Queues []Queue `json:"queues"`
}

// Lock is a client's lock on one queue.
type Lock struct {
	Group  string `json:"group"`
	Queue  Queue  `json:"queue"`
	Client string `json:"client"`
	Until  int64  `json:"until"`
}

type lockKey struct {
	group string
	queue Queue
}

type heldLock struct {
	client string
	until  int64
}

// Table holds the queue locks applied from the log.
//
// Expiry uses a logical clock, the highest Now of any record. The leader advances it no faster than real time, and a
// new leader resumes from the last record, so clock skew never makes a lock expire early. The now parameters of the
// methods are times on this clock, in milliseconds.
//
// Only one goroutine may call Apply, Restore and Reset. The other methods are safe for concurrent use.
type Table struct {
	mu           sync.RWMutex
	clock        int64
	held         map[lockKey]heldLock
	countByGroup map[string]int // number of locks per group, including expired ones not yet purged
}

// New returns an empty table.
func New() *Table { return &Table{held: map[lockKey]heldLock{}, countByGroup: map[string]int{}} }

// Apply applies a JSON-encoded Record.
func (l *Table) Apply(body []byte) error {
	var r Record
	if err := json.Unmarshal(body, &r); err != nil {
		return fmt.Errorf("decode queue lock record: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceClockLocked(r.Now)
	for _, q := range r.Queues {
		l.applyLocked(lockKey{r.Group, q}, r.Client, r.For)
	}
	return nil
}

func (l *Table) applyLocked(k lockKey, client string, millis int64) {
	h, ok := l.held[k]
	switch {
	case ok && h.client != client && h.until > l.clock: // held by another client
	case millis == 0:
		if h.client == client {
			l.dropLocked(k)
		}
	case ok || len(l.held) < Max:
		l.putLocked(k, heldLock{client, l.clock + millis})
	}
}

func (l *Table) putLocked(k lockKey, h heldLock) {
	if _, ok := l.held[k]; !ok {
		l.countByGroup[k.group]++
	}
	l.held[k] = h
}

func (l *Table) dropLocked(k lockKey) {
	if _, ok := l.held[k]; !ok {
		return
	}
	delete(l.held, k)
	l.countByGroup[k.group]--
	if l.countByGroup[k.group] == 0 {
		delete(l.countByGroup, k.group)
	}
}

// advanceClockLocked advances the clock and periodically purges expired locks. Purging depends only
// on the logical clock, so all replicas stay identical.
func (l *Table) advanceClockLocked(now int64) {
	before := l.clock
	l.clock = max(l.clock, now)
	if l.clock/lockPurgeMillis == before/lockPurgeMillis {
		return
	}
	for k, h := range l.held {
		if h.until <= l.clock {
			l.dropLocked(k)
		}
	}
}

// Clock returns the logical clock, in milliseconds.
func (l *Table) Clock() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.clock
}

// Held returns the subset of queues that client has locked at now.
func (l *Table) Held(now int64, group, client string, queues []Queue) []Queue {
	l.mu.RLock()
	defer l.mu.RUnlock()
	held := []Queue{}
	for _, q := range queues {
		if h := l.held[lockKey{group, q}]; h.client == client && h.until > now {
			held = append(held, q)
		}
	}
	return held
}

// Holder returns the client that has locked q for group, or "" if there is none.
func (l *Table) Holder(now int64, group string, q Queue) string {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if h := l.held[lockKey{group, q}]; h.until > now {
		return h.client
	}
	return ""
}

// Of returns the queues on which a client of a group holds a lock.
func (l *Table) Of(now int64, group, client string) (queues []Queue) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for k, h := range l.held {
		if k.group == group && h.client == client && h.until > now {
			queues = append(queues, k.queue)
		}
	}
	return queues
}

// Any reports whether a group holds any lock, which indicates that it consumes in order.
func (l *Table) Any(now int64, group string) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.countByGroup[group] == 0 { // most groups are not ordered
		return false
	}
	for k, h := range l.held {
		if k.group == group && h.until > now {
			return true
		}
	}
	return false
}

// UpToDate reports whether a lock request can be handled without writing a record. For that, each queue must be locked
// either by another client, or by this client for at least fresh more milliseconds.
func (l *Table) UpToDate(now, fresh int64, group, client string, queues []Queue) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, q := range queues {
		h, ok := l.held[lockKey{group, q}]
		if !ok || h.until <= now || h.client == client && h.until < now+fresh {
			return false
		}
	}
	return true
}

// Save returns the clock and all locks, sorted by group and queue.
func (l *Table) Save() (clock int64, all []Lock) {
	l.mu.RLock()
	for k, h := range l.held {
		all = append(all, Lock{k.group, k.queue, h.client, h.until})
	}
	clock = l.clock
	l.mu.RUnlock()
	slices.SortFunc(all, func(a, b Lock) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Queue.Topic, b.Queue.Topic),
			cmp.Compare(a.Queue.Broker, b.Queue.Broker), cmp.Compare(a.Queue.QueueID, b.Queue.QueueID))
	})
	return clock, all
}

// Restore loads the output of Save.
func (l *Table) Restore(clock int64, all []Lock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock = clock
	for _, h := range all {
		l.putLocked(lockKey{h.Group, h.Queue}, heldLock{h.Client, h.Until})
	}
}

// Reset empties the table.
func (l *Table) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock, l.held, l.countByGroup = 0, map[lockKey]heldLock{}, map[string]int{}
}
