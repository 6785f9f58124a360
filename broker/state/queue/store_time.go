package queue

// storeTimeCache holds the most recent results of StoreTimeAt, newest first. It has space for two
// consumer groups, each of which is queried at two offsets: its first in-flight message and its
// first ready one.
type storeTimeCache [4]struct{ offset, millis int64 }

// StoreTimeAt returns the store time of the message at offset, in Unix milliseconds, or 0 if there
// is no such message. Every metrics scrape calls it for each queue with a backlog. Results are
// cached, because a stalled consumer group would otherwise cause the same disk read each time.
func (q *Queue) StoreTimeAt(offset int64) (int64, error) {
	if first, _, _ := q.Bounds(); offset < first {
		return 0, nil
	}
	var known storeTimeCache
	if p := q.storeTimes.Load(); p != nil {
		known = *p
	}
	for _, k := range known {
		if k.offset == offset && k.millis != 0 {
			return k.millis, nil
		}
	}
	rows, err := q.Rows(nil, offset, 1)
	if err != nil || len(rows) == 0 {
		return 0, err
	}
	next := &storeTimeCache{{offset, rows[0].Millis}}
	copy(next[1:], known[:])
	q.storeTimes.Store(next)
	return rows[0].Millis, nil
}
