package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits that keep the cost of a sample independent of the trail's size. Each window of each topic
// costs one or two granules.
const (
	maxSampled     = 50_000 // messages
	defaultWindows = 8      // default number of windows
	maxGranules    = 480    // windows times topics
	maxCounts      = 4_000  // buckets in the histogram used to place the windows
)

// slots divides a time range into n intervals. If an interval has more than most/n messages, only a window around its
// median message is read. counts is a histogram of the messages in ascending order of time, with buckets of width
// microseconds.
func slots(counts []trail.Bucket, width, from, to int64, most float64, n int) []trail.SamplePart {
	// stored returns the number of messages before a time, assuming an even spread within each bucket
	stored := func(until int64) (sum float64) {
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

// inSlots returns the condition for messages in the windows. The index gets plain ranges, but the server checks each row
// by a lookup, because comparing it with every range would cost more than reading it.
func inSlots(list []trail.SamplePart) expr.Bool {
	var windows []expr.Bool
	var places, looked, behind []int64
	for i, s := range list {
		windows = append(windows, col.Appended.Between(s.LookedMicros, s.BehindMicros))
		places, looked, behind = append(places, int64(i)), append(looked, s.LookedMicros), append(behind, s.BehindMicros)
	}
	in := expr.Or(windows...)
	if len(list) > 1 {
		at := col.Appended.Micros()
		place := at.Minus(expr.Int(list[0].FromMicros)).Over(list[0].ToMicros - list[0].FromMicros)
		bound := func(of []int64) string {
			return fmt.Sprintf("transform(%s, %s, %s, toInt64(-1))", place.SQL, expr.NumberArray(places), expr.NumberArray(of))
		}
		in.SQL = fmt.Sprintf("(indexHint(%s) AND %s >= %s AND %[2]s < %[4]s)", in.SQL, at.SQL, bound(looked), bound(behind))
	}
	return in
}

// plan describes which messages a sample reads.
type plan struct {
	rows  scan
	slots []trail.SamplePart
	info  trail.SampleInfo
}

func (s samples) plan(ctx context.Context, q *trail.SampleQuery) (*plan, error) {
	from := max(q.FromMicros, time.Now().Add(-s.o.KeepFor).UnixMicro())
	to := max(q.ToMicros, from+1)
	p := &plan{info: trail.SampleInfo{FromMicros: from, ToMicros: to, Share: 1}}
	parts := cmp.Or(q.Parts, q.Windows, defaultWindows)
	topics, err := s.busiest(ctx, q, p, maxGranules/parts)
	if err != nil || len(topics) == 0 {
		return p, err
	}
	width := time.Minute.Microseconds()
	width *= max(1, (to-from)/(width*maxCounts)+1)
	counts, err := s.storedBy(ctx, topics, from, to, width)
	if err != nil {
		return p, err
	}
	for _, c := range counts {
		p.info.Stored += c.Count
	}
	p.slots = []trail.SamplePart{{FromMicros: from, ToMicros: to, LookedMicros: from, BehindMicros: to}}
	if p.info.Stored > maxSampled {
		p.slots = slots(counts, width, from, to, maxSampled, parts)
	}
	p.info.Moments = len(p.slots)
	p.rows = messageRows.between(from, to, col.Topic.In(topics...), isReadable, inSlots(p.slots))
	return p, nil
}

// busiest returns the topics to sample, busiest first, up to the limit most. It records the numbers of topics in
// p.info.
func (s samples) busiest(ctx context.Context, q *trail.SampleQuery, p *plan, most int) ([]string, error) {
	countByTopic := func(step string, where func(topic, group, step expr.Text) expr.Bool) (map[string]uint64, error) {
		sums, err := s.minutes(ctx, minuteQuery{from: p.info.FromMicros / minuteMicros * minuteMicros, to: p.info.ToMicros + 1, step: step,
			where: where, byName: true})
		counts := map[string]uint64{}
		for i, key := range sums.keys {
			counts[key.topic] += sums.values[i].count
		}
		return counts, err
	}
	wanted := inUserTopic
	if q.Topic != "" {
		wanted = col.Topic.Is(q.Topic)
	}
	stored, err := countByTopic(trail.StepStore, func(_, _, _ expr.Text) expr.Bool { return wanted })
	if err == nil && q.Group != "" {
		var delivered map[string]uint64
		delivered, err = countByTopic(trail.StepDeliver, func(_, group, _ expr.Text) expr.Bool { return group.Is(q.Group) })
		maps.DeleteFunc(stored, func(topic string, _ uint64) bool { _, read := delivered[topic]; return !read })
	}
	all := slices.SortedFunc(maps.Keys(stored), func(a, b string) int { return cmp.Or(cmp.Compare(stored[b], stored[a]), cmp.Compare(a, b)) })
	p.info.TopicsOf = len(all)
	all = all[:min(len(all), most)]
	p.info.Topics = len(all)
	return all, err
}
