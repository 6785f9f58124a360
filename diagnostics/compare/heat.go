package compare

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Columns of a heat map: of a time that is looked at as a whole, and else the moments that are.
const (
	HeatColumns = 60
	HeatMoments = 20
)

// Divide makes columns of the map's time, as a sample allows.
func (h *HeatMap) Divide(s *trail.Sample, from, to int64) {
	h.FromMicros, h.Columns = from, HeatColumns
	h.WidthMicros = (to-from)/HeatColumns + 1
	if n := len(s.Parts); n > 1 {
		h.FromMicros, h.Columns = s.Parts[0].FromMicros, n
		h.WidthMicros = s.Parts[0].ToMicros - s.Parts[0].FromMicros
	}
}

// HeatMap counts messages by when they were stored and how long something took.
type HeatMap struct {
	Answer      trail.Answer     `json:"answer"`
	Reason      string           `json:"reason"`
	Metric      string           `json:"metric"`
	FromMicros  int64            `json:"fromMicros"`
	WidthMicros int64            `json:"widthMicros"` // of a column
	Columns     int              `json:"columns"`
	Cells       []HeatCell       `json:"cells"` // that are not empty
	Looked      trail.SampleInfo `json:"looked"`
	// Unknown are messages without this duration: not handed out, or not acknowledged.
	Unknown uint64 `json:"messagesUnknown"`

	Coverage trail.Coverage `json:"coverage"` // of the requested range
}

// HeatCell has durations from LeastMicros on, below twice of it. Of a busy column a part is looked at, and counted as
// often as it stands for.
type HeatCell struct {
	AtMicros    int64  `json:"atMicros"`
	LeastMicros int64  `json:"leastMicros"`
	Count       uint64 `json:"count"`
	Failed      uint64 `json:"failed"` // of them, not consumed at first
}

// Heat fills a map's cells.
func (h *HeatMap) Heat(all []Consumed) {
	type place struct{ at, least int64 }
	type sum struct{ count, failed float64 }
	sums, unknown := map[place]*sum{}, 0.0
	for i := range all {
		m := &all[i]
		d := m.Duration(h.Metric)
		if m.Filtered && h.Metric != MetricStore {
			continue
		}
		if d < 0 {
			unknown += m.Weight
			continue
		}
		p := place{h.FromMicros + (m.AppendedMicros-h.FromMicros)/h.WidthMicros*h.WidthMicros,
			1 << (bits.Len64(uint64(max(d, 1))) - 1)}
		s := sums[p]
		if s == nil {
			s = &sum{}
			sums[p] = s
		}
		s.count += m.Weight
		if m.Failed {
			s.failed += m.Weight
		}
	}
	h.Unknown = uint64(math.Round(unknown))
	h.Cells = []HeatCell{}
	for p, s := range sums {
		h.Cells = append(h.Cells, HeatCell{p.at, p.least, uint64(math.Round(s.count)), uint64(math.Round(s.failed))})
	}
	slices.SortFunc(h.Cells, func(a, b HeatCell) int {
		return cmp.Or(cmp.Compare(a.AtMicros, b.AtMicros), cmp.Compare(a.LeastMicros, b.LeastMicros))
	})
}
