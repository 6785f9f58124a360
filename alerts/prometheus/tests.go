package prometheus

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/alerts/rules"
)

const testHead = "# Made of alerts/prometheus/cases.go by `go generate ./alerts/prometheus`. Run it with `promtool test rules` and its name.\n"

// Consoles that answer: pages of what is wrong with node n1 are linked there, all others to any node.
const (
	anyConsole = "10.0.0.2:8080"
	n1Console  = "10.0.0.1:8080"
)

// sent are series of a thousand sends a minute in each of two clusters, some of them answered with a code.
func sent(cluster, code string, failed float64, other, otherCode string, otherFailed float64) (out []string) {
	of := func(cluster, code string, n float64) string {
		return fmt.Sprintf(`rocketmq_rpc_latency_milliseconds_count{cluster=%q,request_code="send_message_v2",response_code=%q} 0+%gx200`, cluster, code, n)
	}
	return append(out, of(cluster, "success", 1000-failed), of(cluster, code, failed),
		of(other, "success", 1000-otherFailed), of(other, otherCode, otherFailed))
}

// disk are series of two nodes' disks of 100 bytes.
func disk(free, otherFree string) []string {
	return []string{
		`contrail_disk_free_bytes{cluster="c",node_id="n1"} ` + free,
		`contrail_disk_size_bytes{cluster="c",node_id="n1"} 100x200`,
		`contrail_disk_free_bytes{cluster="c",node_id="n2"} ` + otherFree,
		`contrail_disk_size_bytes{cluster="c",node_id="n2"} 100x200`,
	}
}

type testFile struct {
	RuleFiles []string    `yaml:"rule_files"`
	Interval  string      `yaml:"evaluation_interval"`
	Order     []string    `yaml:"group_eval_order"`
	Tests     []testGroup `yaml:"tests"`
}

type testGroup struct {
	Name     string      `yaml:"name"`
	Interval string      `yaml:"interval"`
	External labels      `yaml:"external_labels,omitempty"`
	Series   []series    `yaml:"input_series"`
	Alerts   []alertTest `yaml:"alert_rule_test"`
}

type series struct {
	Series string `yaml:"series"`
	Values string `yaml:"values"`
}

type alertTest struct {
	At       string  `yaml:"eval_time"`
	Alert    string  `yaml:"alertname"`
	Expected []alert `yaml:"exp_alerts"`
}

type alert struct {
	Labels      map[string]string `yaml:"exp_labels"`
	Annotations map[string]string `yaml:"exp_annotations"`
}

// Tests is the file for `promtool test rules`. All rules are evaluated in each interval of it, so that scenarios that
// take a week have a file of their own.
func Tests(week bool) ([]byte, error) {
	var some []scenario
	for _, s := range scenarios {
		if week == (s.every != "") {
			some = append(some, s)
		}
	}
	if week {
		return testsOf(some, "30m")
	}
	return testsOf(some, "1m")
}

func testsOf(some []scenario, interval string) ([]byte, error) {
	f := testFile{RuleFiles: []string{"contrail.rules.yaml"}, Interval: interval,
		Order: []string{"contrail-recorded", "contrail"}}
	for i := range some {
		g, err := some[i].test()
		if err != nil {
			return nil, err
		}
		f.Tests = append(f.Tests, g)
	}
	b := bytes.NewBufferString(testHead)
	e := yaml.NewEncoder(b)
	e.SetIndent(2)
	if err := e.Encode(f); err != nil {
		return nil, fmt.Errorf("write the rules' test: %w", err)
	}
	return b.Bytes(), e.Close()
}

func (s *scenario) test() (testGroup, error) {
	r, ok := rules.Find(s.id)
	if !ok {
		return testGroup{}, fmt.Errorf("a scenario of alarm %q, which there is not", s.id)
	}
	g := testGroup{Name: s.id, Interval: "1m", Series: []series{
		{`contrail_build_info{instance="` + anyConsole + `"}`, "1x1000"},
		{`contrail_leader{cluster="c",node_id="n1",instance="` + n1Console + `"}`, "0x1000"},
	}}
	if s.console != "" {
		g.External = labels{"contrail_console": s.console}
	}
	if s.every != "" {
		g.Interval = s.every
	}
	for _, one := range s.series {
		end := strings.LastIndex(one, "} ") + 1
		g.Series = append(g.Series, series{one[:end], one[end+1:]})
	}
	if r.Hold > 0 {
		g.Alerts = append(g.Alerts, alertTest{At: duration(r.Hold - time.Minute), Alert: r.Alert, Expected: []alert{}})
	}
	g.Alerts = append(g.Alerts, alertTest{At: s.at, Alert: r.Alert, Expected: []alert{s.alert(&r)}})
	return g, nil
}

// alert is what must come.
func (s *scenario) alert(r *rules.Rule) alert {
	a := alert{Labels: map[string]string{"severity": string(r.Severity), "alarm": r.ID}}
	path, console := r.Page, "http://"+anyConsole
	switch {
	case s.console != "":
		console = s.console
	case s.labels["node_id"] == "n1":
		console = "http://" + n1Console
	}
	for name, value := range s.labels {
		a.Labels[name] = value
		path = strings.ReplaceAll(path, "{"+name+"}", url.QueryEscape(value))
	}
	a.Annotations = map[string]string{
		"summary": s.summary, "description": r.Description(), "page": console + path,
		"runbook_url": Runbook + r.ID,
	}
	return a
}
