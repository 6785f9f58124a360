package clickhouse

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
)

// The table of places is the index of keys, message IDs and business IDs. A bloom filter must be read in full to find its few
// candidates, whereas a lookup here reads one granule of each part. It only narrows down the query of the messages, which
// still compares the names themselves.

// PlacesTable is the name of that table.
const PlacesTable = "places"

var placesViews = []string{"places_of_keys", "places_of_ids", "places_of_business_ids", "places_of_id_states"}

const (
	// blockSize is the number of offsets in one place, which is the number of rows in a granule.
	blockSize = 8192
	// Beyond maxPlaces, a condition lists only their minutes, and beyond maxMinutes it matches everything.
	maxPlaces  = 20_000
	maxMinutes = 50_000
	// maxKeptPlaces limits the places of one lookup that are kept in memory. Beyond it, only their minutes are used.
	maxKeptPlaces = 300_000
	// placesAtOnce limits one scan to about 20 million rows. The memory that the embedded engine counts for a scan grows with
	// the rows that it has read.
	placesAtOnce = 2500
)

// nameHash returns the SQL for the hash of a key. Its 44 bits give a false match in one of a thousand lookups among ten
// billion keys. It is never 0.
func nameHash(name string) string { return "greatest(bitShiftRight(cityHash64(" + name + "), 20), 1)" }

// idHash is like nameHash for a message ID. It leaves out the digits that change within about four seconds.
func idHash(id string) string {
	return nameHash(fmt.Sprintf("if(length(%[1]s) >= 32, substring(%[1]s, 1, length(%[1]s) - 7), %[1]s)", id))
}

func blockOf(offset string) string { return fmt.Sprintf("intDiv(%s, %d)", offset, blockSize) }

// hashOfName and hashOfID compute what the SQL of nameHash and idHash does.
func hashOfName(name string) int64 { return int64(max(expr.CityHash64(name)>>20, 1)) }

func hashOfID(id string) int64 {
	if len(id) >= 32 {
		id = id[:len(id)-7]
	}
	return hashOfName(id)
}

// placesOfID returns a hint for the messages with one of the IDs, in any letter case.
func (s index) placesOfID(ctx context.Context, ids ...string) (expr.Bool, error) {
	return s.placesHint(ctx, hashesOf(spellings(ids), hashOfID), 0, recent.Never)
}

func spellings(ids []string) (all []string) {
	for _, id := range ids {
		all = append(all, parse.Spellings(id)...)
	}
	return all
}

// placesOfKeys returns a hint for the messages of a time range that have one of the keys.
func (s index) placesOfKeys(ctx context.Context, keys []string, from, to int64) (expr.Bool, error) {
	return s.placesHint(ctx, hashesOf(keys, hashOfName), from, to)
}

func hashesOf(names []string, hash func(string) int64) (all []int64) {
	for _, name := range names {
		all = append(all, hash(name))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// placesHint returns a condition that holds for the messages of a time range that have one of the hashes. The index lacks the unwritten
// rows, so the condition is valid only for a scan of the same snapshot; see scan.hint.
func (s index) placesHint(ctx context.Context, hashes []int64, from, to int64) (expr.Bool, error) {
	v, err := s.view(ctx)
	if err != nil {
		return expr.False, err
	}
	cut := v.cut(messageRows)
	if from >= cut {
		return expr.True, nil
	}
	// An explanation looks a text up as an ID and then as a key. Both use one query if the key's range is the whole trail.
	if now := time.Now(); from <= now.Add(time.Minute-s.o.KeepFor).UnixMicro() && to >= now.UnixMicro() {
		from, to = 0, recent.Never
	}
	p, err := shared(ctx, s.snapshot, fmt.Sprint("places", hashes, from, to, v.at), func() (*placeSet, error) {
		return s.places(ctx, hashes, from, min(to, cut))
	})
	if err != nil {
		return expr.False, err
	}
	return p.condition(), nil
}

// A place is a row of the index.
type place struct {
	topic         string
	minute, block int64
	queue         int32
}

// A placeSet is the result of a lookup. Its times are in Unix seconds.
type placeSet struct {
	byMinute  map[int64][]place // the lists are incomplete if count exceeds maxKeptPlaces
	count     int
	unindexed int64 // the index may lack earlier messages; 0 if that does not affect the lookup
}

// places looks up hashes among the stored rows.
func (s index) places(ctx context.Context, hashes []int64, from, to int64) (*placeSet, error) {
	if from >= to {
		return &placeSet{}, nil
	}
	const marks = 0 // the hash of the rows that DistrustPlaces writes
	wanted := expr.NumberList(append(slices.Clip(hashes), marks))
	if len(hashes) > maxJoined { // that many constants would exceed the query's memory limit
		wanted = "(SELECT toUInt64(arrayJoin(splitByChar(',', materialize('" + strings.Trim(wanted, "()") + "')))))"
	}
	// See compacted for why it sorts.
	sql := fmt.Sprintf("SELECT DISTINCT hash = 0, topic, minute, queue_id, block FROM %s WHERE hash IN %s AND (hash = 0 OR minute BETWEEN %d AND %d)"+
		" ORDER BY block", tableParam(PlacesTable), wanted, max(from/1e6-60, 0), min(to, expr.LastMicros)/1e6)
	p := &placeSet{byMinute: map[int64][]place{}}
	return p, s.run(ctx, statement{sql: sql, streams: true, ignoresHeld: true}, func(rows driver.Rows) error {
		var marker bool
		var topic string
		var minute, block int64
		var queue int32
		err := rows.Scan(&marker, &topic, &minute, &queue, &block)
		if marker {
			if end := minute + 120; end*1e6 > from { // its whole minute, and one more for a replica that was behind
				p.unindexed = max(p.unindexed, end)
			}
			return err
		}
		list := p.byMinute[minute]
		p.count++
		if p.count <= maxKeptPlaces {
			list = append(list, place{topic, minute, block, queue})
		}
		p.byMinute[minute] = list
		return err
	})
}

// condition returns a condition that holds for all messages that were looked up.
func (p *placeSet) condition() expr.Bool {
	where := p.in(slices.Sorted(maps.Keys(p.byMinute)))
	if p.unindexed > 0 {
		where = expr.Or(where, expr.OnServer(fmt.Sprintf("toStartOfMinute(appended) < toDateTime(%d, 'UTC')", p.unindexed)))
	}
	return where
}

// hints returns conditions for disjoint sets of minutes, each with about placesAtOnce places. Together they match the
// messages in p. For the time before p.unindexed, they match every minute in which a scan has a message.
func (s index) hints(ctx context.Context, p *placeSet, q scan) (all []expr.Bool, err error) {
	sizes := map[int64]int{} // in places, by minute
	if p.unindexed > 0 {
		var minute, count int64
		q.to = min(q.to, p.unindexed*1e6)
		err = s.each(ctx, q, func() { sizes[minute] = int(count/blockSize) + 1 }, col.Appended.Minute().To(&minute), expr.Count(&count))
		for _, minutes := range inParts(sizes) {
			all = append(all, inMinutes(minutes))
		}
		clear(sizes)
	}
	for minute, places := range p.byMinute {
		if minute >= p.unindexed {
			sizes[minute] = max(len(places), p.count/len(p.byMinute))
		}
	}
	for _, minutes := range inParts(sizes) {
		all = append(all, expr.And(inMinutes(minutes), expr.OnServer("indexHint("+p.in(minutes).SQL+")")))
	}
	return all, err
}

// inParts divides minutes, in order, into lists whose sizes add up to about placesAtOnce.
func inParts(sizes map[int64]int) (parts [][]int64) {
	size := placesAtOnce
	for _, minute := range slices.Sorted(maps.Keys(sizes)) {
		if size >= placesAtOnce {
			parts, size = append(parts, nil), 0
		}
		parts[len(parts)-1], size = append(parts[len(parts)-1], minute), size+sizes[minute]
	}
	return parts
}

// in returns a condition that holds for the places of some minutes.
func (p *placeSet) in(minutes []int64) expr.Bool {
	exact := map[expr.Tuple]bool{}
	for _, minute := range minutes {
		for _, e := range p.byMinute[minute] {
			exact[expr.Tuple{Texts: [2]string{e.topic}, Numbers: [3]int64{e.minute, int64(e.queue), e.block}}] = true
		}
	}
	switch {
	case len(minutes) > maxMinutes:
		return expr.True
	case len(exact) > maxPlaces || p.count > maxKeptPlaces:
		return inMinutes(minutes)
	}
	return expr.TupleIn([]expr.Text{col.Topic}, []expr.Number{col.Appended.Minute(), col.QueueID, col.QueueOffset.Over(blockSize)}, exact)
}

// inMinutes returns the condition for the messages of some minutes, which are in Unix seconds.
func inMinutes(minutes []int64) expr.Bool { return col.Appended.Minute().In(minutes...) }

// DistrustPlaces records that the index may lack messages up to a time. Lookups then search those without it.
func (s *Store) DistrustPlaces(ctx context.Context, toMicros int64) error {
	return s.exec(forWriter(ctx), "INSERT INTO %s.%s (minute) SELECT toDateTime(%d, 'UTC')", s.o.Database, PlacesTable, toMicros/1e6)
}
