package clickhouse

import (
	"fmt"
	"math"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
)

// A fold combines the results of an aggregating scan that have the same key. It keeps them in the order of their first results.
type fold[K comparable, V any] struct {
	index  map[K]int
	keys   []K
	values []V
}

// at returns the value for a key, which starts as the result of first. The pointer is valid until the next key is added.
func (f *fold[K, V]) at(key K, first func() V) *V {
	i, known := f.index[key]
	if !known {
		if f.index == nil {
			f.index = map[K]int{}
		}
		i = len(f.values)
		f.index[key], f.keys, f.values = i, append(f.keys, key), append(f.values, first())
	}
	return &f.values[i]
}

// add stores the first value for a key, and merges each later one into it.
func (f *fold[K, V]) add(key K, value *V, merge func(sum, more *V)) {
	before := len(f.values)
	sum := f.at(key, func() V { return *value })
	if len(f.values) == before {
		merge(sum, value)
	}
}

// zero returns the zero value, for fold.at.
func zero[V any]() (v V) { return v }

// maxDurations is the size of a sample of durations. It is that of ClickHouse's function quantile.
const maxDurations = 8192

// A durationSample estimates quantiles from the results of an aggregating scan. It is exact for up to maxDurations values.
type durationSample struct {
	values []int64
	of     int64   // the number of values before sampling
	share  float64 // of the values that are kept
}

// sampleOf returns the outputs that store a sample of the values of the rows that match a condition.
func sampleOf(n expr.Number, c expr.Bool, dest *durationSample) []expr.Output {
	return []expr.Output{n.ToList(&dest.values).As(fmt.Sprintf("groupArraySampleIf(%d)($1, %s)", maxDurations, c.SQL)), expr.CountIf(c, &dest.of)}
}

// add adds one result of the scan. Stored rows are added first. If the server has sampled their values, add samples
// the values from memory at the same rate.
func (d *durationSample) add(more *durationSample) {
	if more.of == 0 {
		return
	}
	if d.of == 0 {
		d.share = float64(len(more.values)) / float64(more.of)
	}
	d.of += more.of
	if float64(len(d.values)) < d.share*float64(d.of) {
		d.values = append(d.values, more.values...)
	}
}

// quantile interpolates between the two nearest values. It returns 0 if there are none.
func (d *durationSample) quantile(q float64) float64 {
	if len(d.values) == 0 {
		return 0
	}
	slices.Sort(d.values)
	whole, part := math.Modf(q * float64(len(d.values)-1))
	lower, upper := d.values[int(whole)], d.values[min(int(whole)+1, len(d.values)-1)]
	return float64(lower)*(1-part) + float64(upper)*part
}
