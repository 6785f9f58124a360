package node

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/notify"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/server"
)

// policyCache holds the alert policy of the newest state of the registry.
type policyCache struct {
	mu     sync.Mutex
	policy *policy.Policy // nil before the first use
}

// policy returns the rules, receivers and silences that users have created.
func (a *alertSource) policy() *policy.Policy {
	c := &a.policies
	c.mu.Lock()
	defer c.mu.Unlock()
	c.policy = cmp.Or(c.policy, &policy.Policy{}).At(a.n.objects.Current())
	return c.policy
}

func (a *alertSource) openReceiver(r *policy.Route) (engine.Receiver, error) {
	n := a.n
	receiver, err := notify.OpenStored(&r.StoredReceiver, n.objects.Unseal,
		notify.Options{Console: n.conf.Alerts.PageURL, OwnConsole: n.conf.ConsoleURL(), Cluster: n.conf.Cluster, Diagnose: n.notifiedFindings})
	if err != nil {
		return nil, err
	}
	return n.awaitingCause(receiver), nil
}

// testReceiver implements server.Options.TestReceiver.
func (a *alertSource) testReceiver(ctx context.Context, name, by string) error {
	if i := slices.IndexFunc(a.configured, func(r engine.Receiver) bool { return r.Name() == name }); i >= 0 {
		return notify.SendTest(ctx, a.configured[i], by)
	}
	routes := a.policy().Routes
	i := slices.IndexFunc(routes, func(r *policy.Route) bool { return r.Name == name })
	if i < 0 {
		return server.ErrNoReceiver
	}
	receiver, err := a.openReceiver(routes[i])
	if err != nil {
		return err
	}
	return notify.SendTest(ctx, receiver, by)
}

// receiverTester returns the function that sends test notifications, or nil if alerting is off.
func (n *node) receiverTester() func(ctx context.Context, name, by string) error {
	if a := n.alerts.Load(); a != nil {
		return a.testReceiver
	}
	return nil
}

// addPolicyData adds the findings to a snapshot, and the data that only users' rules need.
func (a *alertSource) addPolicyData(s *engine.Snapshot, uses func(string) bool) {
	if uses(policy.SignalSilence) {
		s.Topics = a.broker.InspectTopics()
	}
	if uses(policy.TypeFinding) || uses(policy.SignalArrivals) || uses(policy.SignalFailures) || uses(policy.TopicScope) {
		s.AllGroups = a.broker.InspectGroups()
	}
	var coverage findings.Coverage
	s.Findings, coverage = a.n.diagnosis.currentFindings(func(*findings.Finding) bool { return true })
	s.Expected = func(group string) (e findings.Expectation) {
		if o, ok := a.n.objects.Current().Get(registry.KindGroupExpectation, group); ok {
			_ = json.Unmarshal(o.Spec, &e) // an unreadable one counts as none
		}
		return e
	}
	s.SignalsComplete, s.Assessed = coverage.Complete, !coverage.Impaired()
	if report := a.n.diagnosis.report.Load(); report != nil {
		s.Rates, s.Sends, s.Unused = report.Groups, report.Topics, report.Unused
	}
}

// ruleMetrics exports the state of the rules that users wrote.
type ruleMetrics struct {
	view                   func() *engine.View
	firing, pending, blind *prometheus.Desc
}

func (n *node) newRuleMetrics(view func() *engine.View) *ruleMetrics {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, []string{"rule", "severity"},
			prometheus.Labels{"cluster": n.conf.Cluster, "node_id": n.conf.Node})
	}
	return &ruleMetrics{view: view,
		firing:  desc("contrail_alert_rule_firing", "Firing alerts of a rule that a user wrote."),
		pending: desc("contrail_alert_rule_pending", "Pending alerts of a rule that a user wrote."),
		blind:   desc("contrail_alert_rule_no_data", "1 if a rule that a user wrote lacks data, and may miss problems.")}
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
