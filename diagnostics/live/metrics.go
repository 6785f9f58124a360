package live

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// workMetrics exports the unfinished work of consumer groups, as live diagnosis counts it for the whole cluster.
type workMetrics struct {
	diagnosis                    *Diagnosis
	limit                        int // groups; 0 means all
	messages, age, stops, unused *prometheus.Desc
}

// Metrics returns the metrics of at most limit consumer groups, or of all if that is 0. It needs an Analysis.
func (d *Diagnosis) Metrics(labels prometheus.Labels, limit int) prometheus.Collector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, []string{"consumer_group"}, labels)
	}
	return &workMetrics{diagnosis: d, limit: limit,
		messages: desc("contrail_group_unfinished_messages", "Messages that have neither succeeded nor been dead-lettered."),
		age:      desc("contrail_group_unfinished_age_seconds", "Time since the oldest unfinished message was first due."),
		unused:   desc("contrail_group_unused", "1 for a group that has never had a consumer, or is marked as unused."),
		stops:    desc("contrail_group_work_stopped", "1 if the group's successes have collapsed while its input has not.")}
}

// Describe implements prometheus.Collector.
func (m *workMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- m.messages
	out <- m.age
	out <- m.stops
	out <- m.unused
}

// Collect implements prometheus.Collector. At the limit, it prefers stopped groups and then those with the oldest messages.
func (m *workMetrics) Collect(out chan<- prometheus.Metric) {
	report := m.diagnosis.Report.Load()
	groups, unused := report.Groups, report.Unused
	largest := slices.SortedFunc(maps.Keys(unused), func(a, b string) int {
		return cmp.Or(cmp.Compare(unused[b].Backlog, unused[a].Backlog), cmp.Compare(a, b))
	})
	for _, name := range largest[:min(len(largest), cmp.Or(m.limit, len(largest)))] {
		if metric, err := prometheus.NewConstMetric(m.unused, prometheus.GaugeValue, 1, name); err == nil {
			out <- metric
		}
	}
	stopped := func(name string) float64 {
		if groups[name].Stopped {
			return 1
		}
		return 0
	}
	names := slices.SortedFunc(maps.Keys(groups), func(a, b string) int {
		return cmp.Or(cmp.Compare(stopped(b), stopped(a)), cmp.Compare(groups[b].UnfinishedMicros, groups[a].UnfinishedMicros),
			cmp.Compare(a, b))
	})
	for _, name := range names[:min(len(names), cmp.Or(m.limit, len(names)))] {
		for desc, value := range map[*prometheus.Desc]float64{m.messages: float64(groups[name].Unfinished),
			m.age: float64(groups[name].UnfinishedMicros) / 1e6, m.stops: stopped(name)} {
			// The name of a rejected group comes from a client, and may not be a valid label.
			if metric, err := prometheus.NewConstMetric(desc, prometheus.GaugeValue, value, name); err == nil {
				out <- metric
			}
		}
	}
}
