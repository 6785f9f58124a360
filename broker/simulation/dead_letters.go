package simulation

import (
	"time"
)

// lettersFor is the dead-letter retention (shard.Options.LetterRetention). It is long enough that every replica
// must still have all dead letters at the end, unless some were dropped for lack of space or corrupted.
const lettersFor = 365 * 24 * time.Hour

// letters checks that m has every dead letter in the model.
func (l *backLog) letters(m *member) {
	if !m.up || m.wiped || m.leaving || m.gone || m.damaged || m.w.lettersDropped || len(l.buriedAt) == 0 {
		return
	}
	w := l.b.w
	q := m.shard.Index().Lookup(backDead).Find(0)
	first, end, _ := q.Bounds()
	if first != 0 || end != int64(len(l.buriedAt)) {
		w.violate("%s has dead letters %d to %d, want all %d", m, first, end, len(l.buriedAt))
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
			w.violate("%s: dead letter %d is not %s: %v", m, at, id, err)
			return
		}
	}
}
