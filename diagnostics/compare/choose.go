package compare

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Sets of messages that can be compared with the other messages.
const (
	SetAll        = "all"  // compared with an earlier time range
	SetDead       = "dead" // matches the trail's name for this state
	SetRetried    = "retried"
	SetLate       = "late"       // delivered late, by MetricWait
	SetSlow       = "slow"       // acknowledged late, by MetricHold
	SetFiltered   = "filtered"   // skipped because the group's subscription does not match
	SetDuplicated = "duplicated" // delivered more than once
	SetBox        = "box"        // a rectangle in a heat map
	SetMatching   = "matching"   // the results of a search
)

// Sets lists all sets.
var Sets = []string{SetAll, SetDead, SetRetried, SetLate, SetSlow, SetFiltered, SetDuplicated, SetBox, SetMatching}

// Durations in the lifecycle of a message. RocketMQ 4 clients commit offsets every 5 s, which adds to hold and total.
const (
	MetricWait  = "wait"  // from stored (or due) to delivered
	MetricHold  = "hold"  // from delivered to acknowledged
	MetricTotal = "total" // from stored (or due) to acknowledged
	MetricStore = "store" // from received to confirmed to the producer; independent of groups
)

// Metrics lists all metrics.
var Metrics = []string{MetricWait, MetricHold, MetricTotal, MetricStore}

const (
	defaultTail = 0.05 // default share of the messages that count as late or slow
	// MaxPerSide limits the messages on each side of a comparison.
	MaxPerSide = 5000
)

// A Choice selects the messages to compare with the others.
type Choice struct {
	Set    string
	Metric string // for SetBox
	// For SetBox, SetLate and SetSlow, Least <= duration < Most, in microseconds. If Most is 0, there is no upper
	// bound. If both are 0, the longest 5% are chosen.
	Least, Most int64
	From, To    int64 // for SetBox: the range of store times

	Tag, Key, ProducerGroup, Client string // for SetMatching
	// WithID, if not nil, has the IDs of the messages that have Key as a business ID. Keys do not match then.
	WithID map[string]bool
}

// PerMessage reports whether the set is independent of consumer groups.
func (c *Choice) PerMessage() bool {
	return c.Set == SetMatching || c.Set == SetAll || c.Set == SetBox && c.Metric == MetricStore
}

func (c *Choice) metric() string {
	switch c.Set {
	case SetLate:
		return MetricWait
	case SetSlow:
		return MetricHold
	case SetBox:
		return c.Metric
	}
	return ""
}

// Duration returns a metric of the message in microseconds, or -1 if it is unknown.
func (m *Consumed) Duration(metric string) int64 {
	began := m.AppendedMicros
	if m.Timing == "fired" {
		began = m.DueMicros
	}
	from, to := began, m.SettledMicros
	switch metric {
	case MetricWait:
		to = m.SentMicros
	case MetricHold:
		from = m.SentMicros
	case MetricStore:
		from, to = m.ReceivedMicros, m.AckedMicros
	}
	if from <= 0 || to <= 0 || metric != MetricStore && m.Filtered {
		return -1
	}
	return max(0, to-from)
}

// Choose splits messages into the chosen ones and the others. It drops messages that lack the duration on which the
// set is based, and those without a group if the set depends on groups. Messages that the group's filter skipped are
// never among the others. least is the lower bound that was applied to the duration.
func Choose(all []Consumed, c *Choice) (chosen, others []Consumed, least int64) {
	metric := c.metric()
	all = slices.Clone(all)
	all = slices.DeleteFunc(all, func(m Consumed) bool {
		return metric != "" && m.Duration(metric) < 0 || !c.PerMessage() && m.Group == ""
	})
	least = c.Least
	if metric != "" && c.Least == 0 && c.Most == 0 {
		least = quantile(all, metric, 1-defaultTail)
	}
	for i := range all {
		if c.chooses(&all[i], metric, least) {
			chosen = append(chosen, all[i])
		} else if !all[i].Filtered || c.Set == SetFiltered {
			others = append(others, all[i])
		}
	}
	return chosen, others, least
}

func (c *Choice) chooses(m *Consumed, metric string, least int64) bool {
	switch c.Set {
	case SetFiltered:
		return m.Filtered
	case SetDuplicated:
		return m.Deliveries > 1
	case SetLate, SetSlow, SetBox:
		d := m.Duration(metric)
		in := d >= least && (c.Most == 0 || d < c.Most)
		return in && (c.Set != SetBox || m.AppendedMicros >= c.From && m.AppendedMicros < c.To)
	case SetMatching:
		is := func(wanted, value string) bool { return wanted == "" || wanted == value }
		return is(c.Tag, m.Tag) && is(c.ProducerGroup, m.ProducerGroup) &&
			(c.Key == "" || c.WithID[m.ID] || c.WithID == nil && slices.Contains(m.Keys, c.Key)) &&
			(c.Client == "" ||
				slices.Contains([]string{m.ProducerClient, m.ProducerAddr, host(m.ProducerAddr)}, c.Client))
	}
	return true
}

func quantile(all []Consumed, metric string, q float64) int64 {
	if len(all) == 0 {
		return 0
	}
	values := make([]int64, len(all))
	for i := range all {
		values[i] = all[i].Duration(metric)
	}
	slices.Sort(values)
	return max(1, values[min(len(values)-1, int(math.Ceil(q*float64(len(values)))))])
}

// Subsample returns at most MaxPerSide messages. The selection is pseudorandom but deterministic. It reorders side in
// place.
func Subsample(side []Consumed) []Consumed {
	slices.SortFunc(side, func(a, b Consumed) int {
		return cmp.Or(cmp.Compare(scatter(a.Position), scatter(b.Position)), strings.Compare(a.Broker, b.Broker),
			strings.Compare(a.Group, b.Group))
	})
	return side[:min(len(side), MaxPerSide)]
}

// scatter is the output function of splitmix64.
func scatter(position int64) uint64 {
	x := uint64(position) + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
