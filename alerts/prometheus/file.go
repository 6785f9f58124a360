package prometheus

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/alerts/rules"
)

// Runbook is where the runbook's sections are; an alarm's id follows.
const Runbook = "https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#"

// The beginning of a page's address: the console that people are to use, or else any node that answers; what is wrong
// with one node is told best by that node.
const (
	console = `{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}`
	ofNode  = `{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}` +
		`{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}`
)

const head = "# Made of the table in alerts/rules by `go generate ./alerts/prometheus`. docs/runbook.md tells what to do, docs/monitoring.md how to set it up.\n"

// Files are those that are made, by name.
var Files = map[string]func() ([]byte, error){
	"contrail.rules.yaml": func() ([]byte, error) { return File(1) },
	"contrail.test.yaml":  func() ([]byte, error) { return Tests(false) },
	"week.test.yaml":      func() ([]byte, error) { return Tests(true) },
}

type file struct {
	Groups []group `yaml:"groups"`
}

type group struct {
	Name     string `yaml:"name"`
	Interval string `yaml:"interval,omitempty"`
	Rules    []rule `yaml:"rules"`
}

type rule struct {
	Record      string            `yaml:"record,omitempty"`
	Alert       string            `yaml:"alert,omitempty"`
	Expr        string            `yaml:"expr"`
	For         string            `yaml:"for,omitempty"`
	Labels      map[string]string `yaml:"labels,omitempty"`
	Annotations map[string]string `yaml:"annotations,omitempty"`
}

// File is the rule file. Holds are divided by haste: 1, but for a test that cannot wait.
func File(haste int) ([]byte, error) {
	recorded, alarms := group{Name: "contrail-recorded"}, group{Name: "contrail"}
	for _, r := range rules.Recordings() {
		recorded.Rules = append(recorded.Rules, rule{Record: r.Record, Expr: r.Expr})
	}
	for _, r := range rules.All() {
		alarms.Rules = append(alarms.Rules, alarm(&r, haste))
	}
	b := bytes.NewBufferString(head)
	e := yaml.NewEncoder(b)
	e.SetIndent(2)
	if err := e.Encode(file{[]group{recorded, alarms}}); err != nil {
		return nil, fmt.Errorf("write the rule file: %w", err)
	}
	return b.Bytes(), e.Close()
}

func alarm(r *rules.Rule, haste int) rule {
	address := console
	if slices.Contains(r.Where, "node_id") {
		address = ofNode
	}
	out := rule{
		Alert: r.Alert, Expr: r.Expr, Labels: map[string]string{"severity": string(r.Severity), "alarm": r.ID},
		Annotations: map[string]string{
			"summary": r.Summary, "description": r.Description(), "page": address + page(r.Page),
			"runbook_url": Runbook + r.ID,
		},
	}
	if hold := r.Hold / time.Duration(haste); hold > 0 {
		out.For = duration(hold)
	}
	return out
}

var place = regexp.MustCompile(`\{(\w+)\}`)

// page is a page's path as a template: a label may have characters that an address does not.
func page(path string) string { return place.ReplaceAllString(path, `{{ $$labels.$1 | urlquery }}`) }

// duration as Prometheus writes it: 5m, not 5m0s.
func duration(d time.Duration) string {
	if d >= time.Minute && d%time.Minute == 0 {
		return strings.TrimSuffix(d.String(), "0s")
	}
	return fmt.Sprintf("%dms", d.Milliseconds())
}
