package ship

import "github.com/contrailmq/contrail/broker/storage/journal"

// maxPendingTimes limits the entry times that are waiting for their entries. At the limit, reading
// the journal pauses.
const maxPendingTimes = 1 << 16

// timesQueue holds entry times from the journal, in index order, until their entries are read from the log. An entry's
// times say when it was synced, committed and acknowledged.
type timesQueue struct {
	waiting []pendingTimes
	from    int    // waiting[from:] is the live part
	newest  uint64 // highest index added so far
}

type pendingTimes struct {
	seq uint64 // sequence number of the journal record
	journal.EntryTimes
}

func (q *timesQueue) put(seq uint64, t journal.EntryTimes) {
	if t.Index <= q.newest {
		return // a duplicate, from rereading the journal
	}
	if q.from > 0 && len(q.waiting) == cap(q.waiting) {
		q.waiting = q.waiting[:copy(q.waiting, q.waiting[q.from:])]
		q.from = 0
	}
	q.waiting = append(q.waiting, pendingTimes{seq, t})
	q.newest = t.Index
}

func (q *timesQueue) full() bool { return len(q.waiting)-q.from >= maxPendingTimes }

// take returns the times of an entry. The resolved result is true if the times were found, or if
// they will never arrive because a later entry's times already have.
func (q *timesQueue) take(index uint64) (t journal.EntryTimes, resolved bool) {
	q.dropBefore(index)
	if q.from < len(q.waiting) && q.waiting[q.from].Index == index {
		return q.waiting[q.from].EntryTimes, true
	}
	return journal.EntryTimes{}, q.newest >= index
}

// dropBefore discards the times of the entries before index.
func (q *timesQueue) dropBefore(index uint64) {
	for q.from < len(q.waiting) && q.waiting[q.from].Index < index {
		q.from++
	}
	if q.from == len(q.waiting) {
		q.waiting, q.from = q.waiting[:0], 0
	}
}

// oldest returns the first journal record that holds times for entries at or after index, or next
// if there is none. A restarted shipper must read the journal from there.
func (q *timesQueue) oldest(index, next uint64) uint64 {
	for i := q.from; i < len(q.waiting); i++ {
		if q.waiting[i].Index >= index {
			return q.waiting[i].seq
		}
	}
	return next
}
