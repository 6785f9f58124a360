package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// sendHash identifies a send. Grouping by it takes a fraction of the memory that the ID and the topic would.
var sendHash = col.ID.Measure("cityHash64($1)", cityHash).With(col.Topic.Measure("toUInt64(cityHash64($1))", cityHash), "toInt64(bitXor($1, $2))",
	func(id, topic int64) int64 { return id ^ topic })

func cityHash(text string) int64 { return int64(expr.CityHash64(text)) }

const (
	maxSuspects        = 500 // above this many repeated hashes, Repeats searches the whole range
	maxSearchedMinutes = 1500
	maxHashedSends     = 1_000_000 // the server looks for repeats among more sends than this
)

// Repeats implements trail.History.
func (reader *Reader) Repeats(ctx context.Context, q trail.HistoryQuery, visit func(*trail.Copies) error) error {
	s := reader.histories()
	sends := sendsOf(q, q.FromMicros, q.ToMicros)
	suspects, err := s.suspects(ctx, q, sends)
	if err != nil {
		return err
	}
	sends = sends.and(suspects)
	repeated := func(c *trail.Copies) error {
		if c.Count < 2 {
			return nil
		}
		return visit(c)
	}
	fields := func(c *copyRow) []expr.Output {
		return []expr.Output{col.ID.To(&c.id), col.Topic.To(&c.topic), col.BodySum.To(&c.bodySum), col.BodyBytes.To(&c.bodyBytes)}
	}
	all, few, err := s.fewCopies(ctx, sends, fields)
	if err != nil || few {
		return errors.Join(err, visitEach(all, repeated))
	}
	return s.manyCopies(ctx, sends, fields, repeated)
}

// suspects returns a condition that holds for all repeated sends, and for few others.
func (s histories) suspects(ctx context.Context, q trail.HistoryQuery, sends scan) (expr.Bool, error) {
	var hashes, minutes []int64
	var err error
	known, when := true, expr.True
	inMemory := s.memory != nil
	if q.Nearby && s.scope.Restriction() == nil && !inMemory {
		minutes, hashes, err = s.nearbyRepeats(ctx, q)
		when = inMinutes(minutes)
	} else if known = q.Sends < maxHashedSends || inMemory; known {
		hashes, known, err = listFew(ctx, s.snapshot, sends, maxHashedSends, func(h *int64) []expr.Output { return []expr.Output{sendHash.To(h)} })
		hashes = repeatedAmong(hashes)
	}
	if known && len(hashes) < maxSuspects || inMemory {
		return expr.And(when, sendHash.In(hashes...)), err
	}
	return expr.OnServer(fmt.Sprintf("%s IN (%s)", sendHash.SQL, repeatedHashes(sends))), err
}

// repeatedAmong returns the values that occur more than once. It sorts its argument.
func repeatedAmong(values []int64) (repeated []int64) {
	slices.Sort(values)
	for i := 1; i < len(values); i++ {
		if values[i] == values[i-1] {
			repeated = append(repeated, values[i])
		}
	}
	return slices.Compact(repeated)
}

func sendsOf(q trail.HistoryQuery, from, to int64) scan {
	return messageRows.between(from, to, inUserTopic, col.PopGroup.Is(""), col.Topic.IsIfSet(q.Topic))
}

func repeatedHashes(sends scan) string {
	return fmt.Sprintf("SELECT %s AS h FROM %s WHERE %s GROUP BY h HAVING count() > 1", sendHash.SQL, messagesTable, sends.condition().SQL)
}

// A searchedMinute identifies the sends of a minute and of the following trail.NearbyRepeats. It includes their number,
// so a minute is searched again if rows arrive late.
type searchedMinute struct {
	topic       string
	start, rows int64
}

// duplicateCache holds the hashes that occur more than once in each searched minute.
type duplicateCache struct {
	mu     sync.Mutex
	hashes map[searchedMinute][]int64
}

func (c *duplicateCache) get(m searchedMinute, search func() ([]int64, error)) ([]int64, error) {
	c.mu.Lock()
	hashes, ok := c.hashes[m]
	c.mu.Unlock()
	if ok {
		return hashes, nil
	}
	hashes, err := search()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hashes == nil || len(c.hashes) >= maxSearchedMinutes {
		c.hashes = map[searchedMinute][]int64{}
	}
	c.hashes[m] = hashes
	return hashes, nil
}

// nearbyRepeats returns the hashes of the repeated sends, and the minutes that contain them, in Unix seconds. It stops once
// it has maxSuspects hashes.
func (s histories) nearbyRepeats(ctx context.Context, q trail.HistoryQuery) (minutes, hashes []int64, err error) {
	minute, overlap := time.Minute.Microseconds(), trail.NearbyRepeats.Microseconds()
	from, to := q.FromMicros/minute*minute, (q.ToMicros+minute-1)/minute*minute
	rows := map[int64]int64{}
	var step, n int64
	sends, interval := sendsOf(q, from, to+overlap).bySteps(overlap, &step)
	err = s.each(ctx, sends.streamed(), func() {
		at := step * overlap
		rows[at/minute*minute] += n
		if at%minute == 0 {
			rows[at-minute] += n
		}
	}, interval, expr.Count(&n))
	for _, start := range slices.Sorted(maps.Keys(rows)) {
		if err != nil || len(hashes) >= maxSuspects || start < from || start >= to {
			continue
		}
		var found []int64
		found, err = s.duplicates.get(searchedMinute{q.Topic, start, rows[start]}, func() (all []int64, err error) {
			var hash int64
			err = s.stream(ctx, appending(&all, &hash, &hash), fmt.Sprint(
				repeatedHashes(sendsOf(q, start, start+minute+overlap)), " LIMIT ", maxSuspects))
			return all, err
		})
		hashes = append(hashes, found...)
		if len(found) > 0 {
			minutes = append(minutes, start/1e6, (start+minute)/1e6)
		}
	}
	return minutes, hashes, err
}
