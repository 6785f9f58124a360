package compare

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A heat map has HeatColumns columns if the whole range was read, and otherwise one for each of HeatMoments sampled
// intervals.
const (
	HeatColumns = 60
	HeatMoments = 20
)

// Divide sets the map's columns. If the sample has several intervals, each becomes a column.
func (h *HeatMap) Divide(s *trail.Sample, from, to int64) {
	h.FromMicros, h.Columns = from, HeatColumns
	h.WidthMicros = (to-from)/HeatColumns + 1
	if n := len(s.Parts); n > 1 {
		h.FromMicros, h.Columns = s.Parts[0].FromMicros, n
		h.WidthMicros = s.Parts[0].ToMicros - s.Parts[0].FromMicros
	}
}

// A HeatMap counts messages by store time and duration.
type HeatMap struct {
	// Answer is found, nothing, failed or not-recorded.
	Answer trail.Answer `json:"answer"`
	// Reason explains a failed or not-recorded result.
	Reason string `json:"reason"`
	// Metric is the duration that is shown: wait, hold, total or store.
	Metric string `json:"metric"`
	// FromMicros is the start of the first column.
	FromMicros int64 `json:"fromMicros"`
	// WidthMicros is the time that one column covers.
	WidthMicros int64 `json:"widthMicros"`
	// Columns is the number of columns.
	Columns int `json:"columns"`
	// Cells lists the cells that are not empty.
	Cells []HeatCell `json:"cells"`
	// Sample describes the messages that were read.
	Sample trail.SampleInfo `json:"looked"`
	// Unknown is the number of messages without this duration, because they were not delivered or not acknowledged.
	Unknown uint64 `json:"messagesUnknown"`

	// Coverage describes how completely the trail covers the requested range.
	Coverage trail.Coverage `json:"coverage"`
}

// A HeatCell counts the messages of one column whose duration is in one range. If the column was sampled, the counts
// are extrapolated.
type HeatCell struct {
	// AtMicros is the start of the cell's column.
	AtMicros int64 `json:"atMicros"`
	// LeastMicros is the shortest duration in the cell. The cell ends at twice this value.
	LeastMicros int64 `json:"leastMicros"`
	// Count is the number of messages.
	Count uint64 `json:"count"`
	// Failed is the number of those that were sent back or whose lease expired.
	Failed uint64 `json:"failed"`
}

// Fill counts the messages into the map's cells. Call Divide first.
func (h *HeatMap) Fill(all []Consumed) {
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
