package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Of a long span the last minute of each step is read, and the newest one. Where minutes hold many messages the steps
// are longer, so that an answer about a day costs little more than one about an hour.
const (
	groupSlice     = time.Minute
	groupSliceRows = 2_000_000 // messages that a history reads, about
	groupStepsMin  = 24
)

// cut says how much of each step is read, and makes steps longer than was asked for if need be. The minute sums tell
// how many messages there are.
func (a *groupAsk) cut(ctx context.Context) error {
	minute, span := groupSlice.Microseconds(), a.q.ToMicros-a.q.FromMicros
	a.out.StepMicros = a.q.StepMicros
	if a.q.StepMicros <= 2*minute {
		return nil
	}
	var n uint64
	err := a.s.query(ctx, func(rows driver.Rows) error { return rows.Scan(&n) },
		fmt.Sprintf("SELECT toUInt64(sum(count)) FROM %s.rollup_minute WHERE step = '%s' AND group_name = '' AND %s"+
			" AND minute >= toDateTime(intDiv({from:Int64}, 1000000), 'UTC') AND minute < toDateTime(intDiv({to:Int64}, 1000000) + 1, 'UTC')",
			a.s.o.Database, trail.StepStore, a.inTopics()), a.args...)
	if err != nil {
		return err
	}
	a.q.StepMicros = longerStep(a.q.StepMicros, span, int64(n))
	a.out.StepMicros, a.out.SliceMicros = a.q.StepMicros, minute
	return nil
}

// longerStep is a step of whole minutes, at least as long as one that was asked for, in a span that holds so many
// messages.
func longerStep(step, span, messages int64) int64 {
	minute := groupSlice.Microseconds()
	each := int64(float64(messages) / float64(span) * float64(minute))
	step = max(step, span/max(groupStepsMin, groupSliceRows/max(1, each)))
	return (step + minute - 1) / minute * minute
}

// slices limits a column to what is read of each step.
func (a *groupAsk) slices(column string) string {
	if a.out.SliceMicros == 0 {
		return spanned(column, "from")
	}
	step, minute := a.q.StepMicros, a.out.SliceMicros
	newest := (a.q.ToMicros - 1) / minute
	minutes := []int64{newest - 1, newest}
	for end := a.q.FromMicros/step*step + step; end/minute <= newest; end += step {
		minutes = append(minutes, end/minute-1)
	}
	slices.Sort(minutes)
	var of []string
	for _, m := range slices.Compact(minutes) {
		of = append(of, fmt.Sprint(m*minute/time.Second.Microseconds()))
	}
	return fmt.Sprintf("%s AND toStartOfMinute(%s) IN (%s)", spanned(column, "from"), column, strings.Join(of, ", "))
}
