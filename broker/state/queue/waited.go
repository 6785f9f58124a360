package queue

// waited is the last store times that WaitsSince looked up, the newest first. A consumer group is asked about at two
// offsets: its first message in flight and its first ready one. So two consumer groups of a queue fit.
type waited [4]struct{ offset, millis int64 }

// WaitsSince is the store time, ms, of a message at which a consumer group stands; 0: it is gone. Each scrape asks it
// of each queue with a backlog. A stalled consumer group stands in a sealed segment, so the last answers are kept.
func (q *Queue) WaitsSince(offset int64) (int64, error) {
	if first, _, _ := q.Bounds(); offset < first {
		return 0, nil
	}
	var known waited
	if p := q.waited.Load(); p != nil {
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
	next := &waited{{offset, rows[0].Millis}}
	copy(next[1:], known[:])
	q.waited.Store(next)
	return rows[0].Millis, nil
}
