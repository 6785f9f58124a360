package clickhouse

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A judgment is a row of the query that Reader.countMisses takes.
type judgment struct {
	message                            uint64 // the hash of its ID
	deadline                           int64
	unchecked, missed, exempt, doubted bool
}

// tallyMisses is Reader.countMisses for a store in memory.
func tallyMisses(all []judgment) (sum missCounts) {
	slices.SortStableFunc(all, func(a, b judgment) int { return cmp.Compare(a.deadline, b.deadline) })
	var minutes fold[int64, trail.MissCount]
	for _, j := range all {
		if j.exempt {
			continue
		}
		start := j.deadline / minuteMicros * minuteMicros
		minute := minutes.at(start, func() trail.MissCount { return trail.MissCount{AtMicros: start} })
		sum.doubted = sum.doubted || j.missed && j.doubted
		if j.unchecked {
			sum.unchecked++
			continue
		}
		minute.Total++
		if j.missed {
			minute.Missed++
			sum.missed = append(sum.missed, j.message)
		}
	}
	sum.minutes = minutes.values
	return sum
}

// unmatchedInGo is unmatchedSQL for a store in memory.
func (s *Reader) unmatchedInGo(ctx context.Context, q trail.DeadlineQuery, f *trail.FollowUp) (missCounts, error) {
	var keys []string
	var stored int64
	var later []sighting
	err := s.each(ctx, messageRows.between(q.FromMicros-2*q.WithinMicros, q.ToMicros+1, inSteps(f.In...)), func() {
		for _, key := range keys {
			later = append(later, sighting{int64(trail.KeyHash(key)), stored})
		}
	}, expectedKeys(f).To(&keys), col.Appended.To(&stored))
	if err != nil {
		return missCounts{}, err
	}
	slices.SortFunc(later, compareSightings)
	isMissing := func(key string) bool {
		return !isSighted(later, int64(trail.KeyHash(key)), stored-q.WithinMicros, stored+q.WithinMicros)
	}
	var id string
	var all fold[uint64, judgment]
	err = s.each(ctx, originalsOf(q), func() {
		j := judgment{message: trail.KeyHash(id), deadline: stored + q.WithinMicros, unchecked: len(keys) == 0, missed: slices.ContainsFunc(keys, isMissing)}
		all.add(j.message, &j, func(sum, again *judgment) {
			sum.deadline, sum.unchecked, sum.missed = min(sum.deadline, again.deadline), sum.unchecked && again.unchecked, sum.missed || again.missed
		})
	}, col.ID.To(&id), expectedKeys(f).To(&keys), col.Appended.To(&stored))
	return tallyMisses(all.values), err
}
