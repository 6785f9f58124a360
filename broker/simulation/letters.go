package simulation

import (
	"time"
)

// Dead letters outlive the segment that they were stored in (shard.Options.KeepLetters): in the end each member has all
// of them, but for those that found no room, which it tells, and those that its disk corrupted.

const lettersFor = 365 * 24 * time.Hour

// letters checks a member's letters against all that there were.
func (l *backLog) letters(m *member) {
	if !m.up || m.wiped || m.leaving || m.gone || m.damaged || m.w.lettersDropped || len(l.buriedAt) == 0 {
		return
	}
	w := l.b.w
	q := m.shard.Index().Lookup(backDead).Find(0)
	first, end, _ := q.Bounds()
	if first != 0 || end != int64(len(l.buriedAt)) {
		w.violate("%s has dead letters %d to %d, there were %d", m, first, end, len(l.buriedAt))
		return
	}
	for at, id := range l.buriedAt {
		rows, err := q.Rows(nil, int64(at), 1)
		if err != nil || len(rows) != 1 {
			w.violate("%s has no dead letter %d: %v", m, at, err)
			return
		}
		if rows[0].Pos < m.shard.Log().FirstPos() {
			w.covered(Outlived)
		}
		v, err := m.message(rows[0].Pos, int32(rows[0].Size))
		if err != nil || idOf(v) != id {
			w.violate("%s has another dead letter %d than %s: %v", m, at, id, err)
			return
		}
	}
}
