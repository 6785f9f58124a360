package dashboards

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metricsql"
	"go.yaml.in/yaml/v3"
)

// The release's labels are added to the queries as text. This test parses the results, and so notices a query that
// rules.Restrict or rules.PerRelease has missed.
func TestQueriesKeepReleasesApart(t *testing.T) {
	var queries []string
	for _, b := range All() {
		for _, r := range b.Rows {
			for _, p := range r.Panels {
				for _, q := range p.Queries {
					queries = append(queries, strings.ReplaceAll(q.PromQL(), "$__rate_interval", "1m"))
				}
			}
		}
	}
	var chart struct {
		Groups []struct{ Rules []struct{ Expr string } }
	}
	text, err := os.ReadFile("../deploy/helm/contrail/rules.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &chart)
	}
	if err != nil || len(chart.Groups) == 0 {
		t.Fatalf("the chart has no rules: %v", err)
	}
	for _, g := range chart.Groups {
		for _, r := range g.Rules {
			queries = append(queries, r.Expr)
		}
	}
	for _, query := range queries {
		parsed, err := metricsql.Parse(query)
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
		metricsql.VisitAll(parsed, func(e metricsql.Expr) {
			labels := labelsOf(e)
			namesRelease := slices.Contains(labels, "namespace") && slices.Contains(labels, "service")
			if len(labels) > 0 && !namesRelease {
				t.Errorf("%s mixes releases in %s", e.AppendString(nil), query)
			}
		})
	}
}

// labelsOf returns the labels by which an expression selects, groups or matches.
func labelsOf(e metricsql.Expr) (labels []string) {
	switch e := e.(type) {
	case *metricsql.MetricExpr:
		for _, f := range e.LabelFilterss[0] {
			labels = append(labels, f.Label)
		}
	case *metricsql.AggrFuncExpr:
		return e.Modifier.Args
	case *metricsql.BinaryOpExpr:
		return e.GroupModifier.Args
	}
	return labels
}
