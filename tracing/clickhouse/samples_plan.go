package clickhouse

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// What a sample looks at, so that its time does not grow with the trail. Each moment of each topic costs a granule or
// two of the table.
const (
	lookedMax   = 50_000 // messages
	momentsMax  = 8      // unless more parts of the time are asked for
	granulesMax = 480    // moments times topics
	countsMax   = 4_000  // sums of the stored messages that say how busy a time was
)

// slots divides a time into n parts. Of one with more than its share of the messages, a moment around its middle
// message is looked at. counts are sums of width µs each, ascending.
func slots(counts []trail.Bucket, width, from, to int64, most float64, n int) []trail.SamplePart {
	stored := func(until int64) (sum float64) { // before a time, as if each sum were spread evenly
		for _, c := range counts {
			sum += float64(c.Count) * float64(min(max(until-c.AtMicros, 0), width)) / float64(width)
		}
		return sum
	}
	each := most / float64(n)
	even := (to-from)/int64(n) + 1
	list := make([]trail.SamplePart, 0, n)
	for at := from; at < to; at += even {
		s := trail.SamplePart{FromMicros: at, ToMicros: min(to, at+even)}
		s.LookedMicros, s.BehindMicros = s.FromMicros, s.ToMicros
		before, within := stored(s.FromMicros), stored(s.ToMicros)-stored(s.FromMicros)
		if within > each {
			middle := s.FromMicros
			for step := (s.ToMicros - s.FromMicros) / 2; step > 0; step /= 2 {
				if stored(middle+step)-before < within/2 {
					middle += step
				}
			}
			near := max(1, (s.ToMicros-s.FromMicros)/64)
			rate := (stored(middle+near) - stored(middle-near)) / float64(2*near)
			half := int64(each / max(rate, within/float64(s.ToMicros-s.FromMicros)) / 2)
			s.LookedMicros, s.BehindMicros = max(s.FromMicros, middle-half), min(s.ToMicros, middle+half+1)
		}
		list = append(list, s)
	}
	return list
}

// inSlots is the filter for messages in these moments. The index is asked with plain ranges, and each row with a
// lookup: comparing it with all ranges would take longer than reading it.
func inSlots(list []trail.SamplePart) string {
	if len(list) == 1 {
		return during(&list[0])
	}
	var ranges, places, looked, behind []string
	for i := range list {
		s := &list[i]
		ranges = append(ranges, "("+during(s)+")")
		places = append(places, strconv.Itoa(i))
		looked = append(looked, strconv.FormatInt(s.LookedMicros, 10))
		behind = append(behind, strconv.FormatInt(s.BehindMicros, 10))
	}
	at := micros("m.appended")
	place := fmt.Sprintf("intDiv(%s - %d, %d)", at, list[0].FromMicros, list[0].ToMicros-list[0].FromMicros)
	const none = "toInt64(-1)"
	return fmt.Sprintf("indexHint(%s) AND %s >= transform(%s, [%s], [%s], %s) AND %s < transform(%s, [%s], [%s], %s)",
		strings.Join(ranges, " OR "), at, place, strings.Join(places, ", "), strings.Join(looked, ", "), none,
		at, place, strings.Join(places, ", "), strings.Join(behind, ", "), none)
}

func during(s *trail.SamplePart) string {
	return fmt.Sprintf("m.appended >= %s AND m.appended < %s", microsText(s.LookedMicros), microsText(s.BehindMicros))
}

func microsText(at int64) string { return fmt.Sprintf("fromUnixTimestamp64Micro(%d, 'UTC')", at) }

// ofUsers says that a topic is no one of the broker's, nor a group's own.
const ofUsers = "NOT startsWith(topic, '%') AND NOT startsWith(lower(topic), 'rmq_sys_') AND topic NOT IN ('" +
	trail.ScheduleTopic + "', '" + trail.DiscardTopic + "', 'OFFSET_MOVED_EVENT')"

// plan is what of a query's messages is looked at.
type plan struct {
	where  filter
	slots  []trail.SamplePart
	looked trail.Looked
}

func (s *Store) plan(ctx context.Context, q *trail.SampleQuery) (*plan, error) {
	from := max(q.FromMicros, time.Now().Add(-s.o.KeepFor).UnixMicro())
	to := max(q.ToMicros, from+1)
	p := &plan{looked: trail.Looked{FromMicros: from, ToMicros: to, Share: 1}}
	parts := q.Parts
	if parts == 0 {
		parts = momentsMax
	}
	topics, err := s.busiest(ctx, q, p, granulesMax/parts)
	if err != nil || len(topics) == 0 {
		return p, err
	}
	p.where.add("has({topics:Array(String)}, topic)", arg("topics", topics))
	width := time.Minute.Microseconds()
	width *= max(1, (to-from)/(width*countsMax)+1)
	counts, err := s.storedBy(ctx, &p.where, from, to, width)
	if err != nil {
		return p, err
	}
	for _, c := range counts {
		p.looked.Stored += c.Count
	}
	p.slots = []trail.SamplePart{{FromMicros: from, ToMicros: to, LookedMicros: from, BehindMicros: to}}
	if p.looked.Stored > lookedMax {
		p.slots = slots(counts, width, from, to, lookedMax, parts)
	}
	p.looked.Moments = len(p.slots)
	p.where.add("m.timing IN ('', '" + trail.TimingFired + "')")
	p.where.add(inSlots(p.slots))
	return p, nil
}

// busiest are the topics that are looked at.
func (s *Store) busiest(ctx context.Context, q *trail.SampleQuery, p *plan, most int) ([]string, error) {
	f := &filter{args: []any{arg("from", p.looked.FromMicros), arg("to", p.looked.ToMicros)}}
	f.add(minutesOf)
	f.equal("topic", "topic", q.Topic)
	if q.Topic == "" {
		f.add(ofUsers)
	}
	if q.Group != "" {
		f.add(fmt.Sprintf("topic IN (SELECT topic FROM %s.rollup_minute WHERE group_name = {group:String} AND step = 'deliver' AND %s)",
			s.o.Database, minutesOf), arg("group", q.Group))
	}
	all, err := collect(ctx, s, scanText, fmt.Sprintf("SELECT toString(topic) FROM %s.rollup_minute WHERE step = 'store' AND %s"+
		" GROUP BY topic ORDER BY sum(count) DESC, topic LIMIT %d", s.o.Database, f.where(), queryRows-1), f.args...)
	p.looked.TopicsOf = len(all)
	all = all[:min(len(all), most)]
	p.looked.Topics = len(all)
	return all, err
}

// minutesOf are the minutes that a time touches.
const minutesOf = "minute >= toStartOfMinute(toDateTime(intDiv({from:Int64}, 1000000), 'UTC'))" +
	" AND minute <= toDateTime(intDiv({to:Int64}, 1000000), 'UTC')"

// storedBy counts what was stored, from the minutes' sums.
func (s *Store) storedBy(ctx context.Context, f *filter, from, to, width int64) ([]trail.Bucket, error) {
	sql := fmt.Sprintf("SELECT intDiv(toInt64(toUnixTimestamp(minute)) * 1000000, {width:Int64}) * {width:Int64} AS t,"+
		" sum(count) FROM %s.rollup_minute WHERE step = 'store' AND %s AND %s GROUP BY t ORDER BY t", s.o.Database,
		f.where(), minutesOf)
	return collect(ctx, s, scanBucket, sql, append(append([]any{}, f.args...), arg("from", from), arg("to", to),
		arg("width", width))...)
}
