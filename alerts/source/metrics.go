package source

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/contrailmq/contrail/alerts/engine"
)

// ruleMetrics exports the state of the rules that users wrote.
type ruleMetrics struct {
	view                   func() *engine.View
	firing, pending, blind *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (m *ruleMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- m.firing
	out <- m.pending
	out <- m.blind
}

// Collect implements prometheus.Collector.
func (m *ruleMetrics) Collect(out chan<- prometheus.Metric) {
	v := m.view()
	for i := range v.Rules {
		r := &v.Rules[i]
		if r.User == nil || r.Off {
			continue
		}
		blind := 0
		// After a failure, the outcome is that of an earlier evaluation. A rule that the limit on alerts shuts out would
		// also look healthy.
		if r.NoData != "" || v.Failed != "" || r.Omitted > 0 && r.Firing == 0 {
			blind = 1
		}
		for desc, value := range map[*prometheus.Desc]int{m.firing: r.Firing, m.pending: r.Pending, m.blind: blind} {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), r.Rule, string(r.Severity))
		}
	}
}

// Metrics returns the metrics of the rules that users wrote.
func Metrics(view func() *engine.View, labels prometheus.Labels) prometheus.Collector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, []string{"rule", "severity"}, labels)
	}
	return &ruleMetrics{view: view,
		firing:  desc("contrail_alert_rule_firing", "Firing alerts of a rule that a user wrote."),
		pending: desc("contrail_alert_rule_pending", "Pending alerts of a rule that a user wrote."),
		blind:   desc("contrail_alert_rule_no_data", "1 if a rule that a user wrote lacks data, and may miss problems.")}
}
