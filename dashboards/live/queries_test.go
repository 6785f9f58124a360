//go:build integration && linux

package live

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metricsql"

	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/dashboards"
)

// rare lists the families that exist only in special conditions: with several log segments, a
// blocked ordered queue or a configured certificate or standby, or after a backup. Their names and labels are
// taken from the golden file of the metrics tests.
var rare = []string{"contrail_group_deletion_seconds", "contrail_group_dead_letters_deletion_seconds",
	"contrail_group_blocked_seconds", "contrail_backup_last_success_timestamp_seconds",
	"contrail_backup_last_failure_timestamp_seconds", "contrail_certificate_expiry_timestamp_seconds",
	"contrail_certificate_lifetime_seconds", "contrail_certificate_reload_failing", "contrail_standby_lag_seconds"}

// mayMiss lists the labels whose queried values may be absent: a healthy node returns no errors and
// fires no alerts, and clients start fetching retries only after half a minute.
var mayMiss = []string{"response_code", "alertname", "alertstate", "severity", "is_retry"}

// served maps each metric to its labels and their values.
type served map[string]map[string][]string

// selectAll replaces the dashboards' variables with their defaults.
var selectAll = strings.NewReplacer("$__rate_interval", "5s", "$cluster", ".*", "$node", ".*", "$topic", ".*", "$group", ".*",
	"$namespace", ".*", "$service", ".*")

var block = regexp.MustCompile("(?s)```promql\n(.*?)\n```")

// shippedQueries returns every query in the rules, dashboards and runbook, keyed by its location.
func shippedQueries(t *testing.T) map[string]string {
	out := map[string]string{}
	for _, r := range rules.Recordings() {
		out[r.Record] = r.Expr
	}
	for _, r := range rules.All() {
		if r.Expr != "" { // the others are evaluated only on the nodes
			out[r.ID] = r.Expr
		}
	}
	for _, b := range dashboards.All() {
		for _, v := range b.Vars {
			out[b.Title+", variable "+v.Name] = selectAll.Replace("count by (" + v.Label + ") (" + v.Series + ")")
		}
		for _, r := range b.Rows {
			for _, p := range r.Panels {
				for i, q := range p.Queries {
					out[fmt.Sprintf("%s, %s, %d", b.Title, p.Title, i)] = selectAll.Replace(q.PromQL())
				}
			}
		}
	}
	b, err := os.ReadFile(root + "/docs/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	for i, m := range block.FindAllStringSubmatch(string(b), -1) {
		out[fmt.Sprintf("runbook.md, query %d", i+1)] = m[1]
	}
	return out
}

// testQueries checks that Prometheus accepts every query, and that the metrics and labels that it
// uses exist.
func (w *fixture) testQueries(t *testing.T) {
	all := shippedQueries(t)
	if len(all) < 130 {
		t.Errorf("only %d queries were found", len(all))
	}
	for where, q := range all {
		if err := w.get("query", "query", q, nil); err != nil {
			t.Errorf("%s: %v\n%s", where, err, q)
		}
	}
	testenv.Await(t, "the metrics that the queries use", func() error { // Prometheus scrapes and records every second
		there, err := w.served()
		for where, q := range all {
			err = errors.Join(err, there.has(where, q))
		}
		return err
	})
	// Without the label contrail_console, the dashboards link to the scraped address.
	var consoles struct{ Result []sample }
	err := w.get("query", "query", selectAll.Replace(dashboards.Consoles), &consoles)
	if got := consoles.Result; err != nil || len(got) != 1 || got[0].Metric["url"] != "http://"+w.console {
		t.Errorf("the dashboards link to %v, want %s (error: %v)", got, w.console, err)
	}
}

// sample is one series in the result of a query. Its Value is a time and a number in a string.
type sample struct {
	Metric map[string]string
	Value  [2]any
}

// get calls Prometheus's API with one parameter, and stores the data of the response in out.
func (w *fixture) get(what, name, value string, out any) error {
	b, err := fetch("http://" + w.metric + "/api/v1/" + what + "?" + name + "=" + url.QueryEscape(value))
	if err != nil {
		return err
	}
	return json.Unmarshal(b, &struct{ Data any }{out})
}

func (w *fixture) served() (served, error) {
	var series []map[string]string
	err := w.get("series", "match[]", `{__name__!=""}`, &series)
	out := served{}
	for _, s := range series {
		out.add(s["__name__"], s)
	}
	out[rules.PodUp] = out["up"] // only the Helm chart records it; see TestChart
	list, failed := os.ReadFile(root + "/broker/observe/metrics/testdata/metrics.txt")
	for line := range strings.Lines(string(list)) {
		if f := strings.Fields(line); slices.Contains(rare, f[0]) {
			labels := map[string]string{"cluster": "DefaultCluster", "node_id": "", "namespace": "", "service": ""}
			for l := range strings.SplitSeq(strings.Join(f[2:], ""), ",") { // some have none
				labels[l] = ""
			}
			out.add(f[0], labels)
		}
	}
	return out, errors.Join(err, failed)
}

func (s served) add(name string, labels map[string]string) {
	if s[name] == nil {
		s[name] = map[string][]string{}
	}
	for l, v := range labels {
		if !slices.Contains(s[name][l], v) {
			s[name][l] = append(s[name][l], v)
		}
	}
}

// has returns an error if a query uses a metric or label that is not served.
func (s served) has(where, query string) error {
	e, err := metricsql.Parse(query)
	if err != nil {
		return fmt.Errorf("%s: %w", where, err)
	}
	var missing []error
	metricsql.VisitAll(e, func(e metricsql.Expr) {
		switch e := e.(type) {
		case *metricsql.MetricExpr:
			missing = append(missing, s.selects(e))
		case *metricsql.AggrFuncExpr:
			missing = append(missing, s.keeps(e, e.Modifier.Args))
		case *metricsql.BinaryOpExpr:
			missing = append(missing, s.keeps(e.Left, e.GroupModifier.Args), s.keeps(e.Right, e.GroupModifier.Args))
		}
	})
	if err := errors.Join(missing...); err != nil {
		return fmt.Errorf("%s: %w", where, err)
	}
	return nil
}

// selects checks that a selector's metric exists, with the selected labels and matching values.
func (s served) selects(e *metricsql.MetricExpr) error {
	filters := e.LabelFilterss[0]
	labels := s[filters[0].Value]
	if labels == nil {
		return fmt.Errorf("no metric %s", filters[0].Value)
	}
	for _, f := range filters[1:] {
		values, ok := labels[f.Label]
		if !ok {
			return fmt.Errorf("%s has no label %s", filters[0].Value, f.Label)
		}
		if f.IsNegative || slices.Contains(mayMiss, f.Label) {
			continue
		}
		matches := func(v string) bool { return v == f.Value }
		if f.IsRegexp {
			matches = regexp.MustCompile("^(?:" + f.Value + ")$").MatchString
		}
		if !slices.ContainsFunc(values, matches) {
			return fmt.Errorf("%s has no %s like %q, but %q", filters[0].Value, f.Label, f.Value, values)
		}
	}
	return nil
}

// keeps checks that each grouping label exists on some metric in e.
func (s served) keeps(e metricsql.Expr, labels []string) (err error) {
	for _, l := range labels {
		found := false
		metricsql.VisitAll(e, func(e metricsql.Expr) {
			if m, ok := e.(*metricsql.MetricExpr); ok {
				_, has := s[m.LabelFilterss[0][0].Value][l]
				found = found || has
			}
		})
		if !found {
			err = errors.Join(err, fmt.Errorf("no metric has label %s in %s", l, e.AppendString(nil)))
		}
	}
	return err
}

// served.has detects a missing metric, label, value or grouping label.
func TestMissingMetricIsDetected(t *testing.T) {
	s := served{}
	s.add("up", map[string]string{"job": "contrail", "instance": "a"})
	for query, wrong := range map[string]string{
		`max by (job) (up{job="contrail"}) == 0`:         "",
		`rate(down[5m])`:                                 "no metric down",
		`up{node="a"}`:                                   "no label node",
		`up{job="other"}`:                                `no job like "other"`,
		`up{job=~"con.*",instance=~"b|c"}`:               `no instance like "b|c"`,
		`sum by (node_id) (up)`:                          "no metric has label node_id",
		`up == 0 and on (job, node) max by (job) (up)`:   "no metric has label node",
		`up{job="contrail"`:                              "unexpected token",
		`topk(3, up{job!="x"}) or vector(0) > time()`:    "",
		`deriv(sum by (job) (up)[30m:1m]) unless up > 0`: "",
	} {
		if err := s.has("here", query); (err == nil) != (wrong == "") || err != nil &&
			!strings.Contains(err.Error(), wrong) {
			t.Errorf("%s: %v, want %q", query, err, wrong)
		}
	}
}
