package metrics

import (
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"
)

// family is a metric family in the form that Prometheus's encoders take. Families are built
// directly rather than through a registry, whose consistency checks took most of the time of a
// scrape with tens of thousands of series.
type family struct {
	*dto.MetricFamily
	names []string // label names, starting with baseLabels
	order []int    // indexes into names, in sorted order
	slab  slab
}

// slab is preallocated memory for the next series of a family.
type slab struct {
	left     int
	metrics  []dto.Metric
	gauges   []dto.Gauge
	counters []dto.Counter
	numbers  []float64
	pairs    []dto.LabelPair
	texts    []string
	labels   []*dto.LabelPair
}

const maxSlab = 512

// grow allocates a slab for as many series as the family already has, up to maxSlab.
func (f *family) grow() {
	n := min(max(1, len(f.Metric)), maxSlab)
	own := n * (len(f.names) - len(baseLabels))
	f.slab = slab{left: n, metrics: make([]dto.Metric, n), pairs: make([]dto.LabelPair, own), texts: make([]string,
		own),
		labels: make([]*dto.LabelPair, n*len(f.names))}
	switch f.GetType() {
	case dto.MetricType_GAUGE:
		f.slab.gauges, f.slab.numbers = make([]dto.Gauge, n), make([]float64, n)
	case dto.MetricType_COUNTER:
		f.slab.counters, f.slab.numbers = make([]dto.Counter, n), make([]float64, n)
	}
}

// nodeLabels returns the label pairs for the given values of baseLabels.
func nodeLabels(values ...string) []*dto.LabelPair {
	pairs := make([]*dto.LabelPair, len(baseLabels))
	for i := range baseLabels {
		pairs[i] = &dto.LabelPair{Name: &baseLabels[i], Value: &values[i]}
	}
	return pairs
}

var baseLabels = []string{"cluster", "node_type", "node_id"}

// family returns the named family, creating it if necessary. labels holds name and value pairs, and
// the names must be the same in every call for that family.
func (s *scrape) family(name, help string, kind dto.MetricType, labels []string) *family {
	f := s.families[name]
	if f != nil {
		return f
	}
	f = &family{MetricFamily: &dto.MetricFamily{Name: &name, Help: &help, Type: &kind}}
	f.names = slices.Clone(baseLabels)
	for i := 0; i+1 < len(labels); i += 2 {
		f.names = append(f.names, labels[i])
	}
	for i := range f.names {
		f.order = append(f.order, i)
	}
	slices.SortFunc(f.order, func(a, b int) int { return cmp.Compare(f.names[a], f.names[b]) })
	s.families[name] = f
	return f
}

// add appends a series. Label values may come from clients, so invalid UTF-8 is replaced.
func (f *family) add(base []*dto.LabelPair, labels []string) *dto.Metric {
	if f.slab.left == 0 {
		f.grow()
	}
	b := &f.slab
	b.left--
	one := &b.metrics[b.left]
	one.Label, b.labels = b.labels[:len(f.order):len(f.order)], b.labels[len(f.order):]
	for i, at := range f.order {
		if at < len(base) {
			one.Label[i] = base[at]
			continue
		}
		pair, text := &b.pairs[0], &b.texts[0]
		b.pairs, b.texts = b.pairs[1:], b.texts[1:]
		*text = strings.ToValidUTF8(labels[2*(at-len(base))+1], "?")
		pair.Name, pair.Value = &f.names[at], text
		one.Label[i] = pair
	}
	f.Metric = append(f.Metric, one)
	return one
}

// admit reports whether the named family can take another series, and counts a dropped series if it cannot.
func (s *scrape) admit(name string) bool {
	if f := s.families[name]; f != nil && len(f.Metric) >= SeriesMax {
		s.dropped++
		return false
	}
	return true
}

// emit adds a gauge or counter series. labels holds name and value pairs.
func (s *scrape) emit(name, help string, kind prometheus.ValueType, value float64, labels ...string) {
	if !s.admit(name) {
		return
	}
	of := dto.MetricType_GAUGE
	if kind == counter {
		of = dto.MetricType_COUNTER
	}
	f := s.family(name, help, of, labels)
	one := f.add(s.base, labels)
	number := &f.slab.numbers[f.slab.left]
	*number = value
	if kind == counter {
		one.Counter = &f.slab.counters[f.slab.left]
		one.Counter.Value = number
		return
	}
	one.Gauge = &f.slab.gauges[f.slab.left]
	one.Gauge.Value = number
}

// histogram adds a histogram series. buckets maps upper bounds to cumulative counts.
func (s *scrape) histogram(name, help string, count uint64, sum float64, buckets map[float64]uint64, labels ...string) {
	if !s.admit(name) {
		return
	}
	h := &dto.Histogram{SampleCount: &count, SampleSum: &sum}
	for bound, n := range buckets {
		h.Bucket = append(h.Bucket, &dto.Bucket{UpperBound: proto.Float64(bound), CumulativeCount: proto.Uint64(n)})
	}
	slices.SortFunc(h.Bucket, func(a, b *dto.Bucket) int { return cmp.Compare(a.GetUpperBound(), b.GetUpperBound()) })
	s.family(name, help, dto.MetricType_HISTOGRAM, labels).add(s.base, labels).Histogram = h
}

// all returns the scrape's families, sorted by name.
func (s *scrape) all() []*dto.MetricFamily {
	out := make([]*dto.MetricFamily, 0, len(s.families))
	for _, f := range s.families {
		out = append(out, f.MetricFamily)
	}
	return byName(out)
}

func byName(families []*dto.MetricFamily) []*dto.MetricFamily {
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return families
}
