package rules

import (
	"regexp"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

var (
	kebab  = regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`)
	camel  = regexp.MustCompile(`^Contrail([A-Z][a-z]+)+$`)
	braces = regexp.MustCompile(`\{(\w+)\}`)
)

// Every rule has well-formed, unique names and complete text, and refers only to its own labels.
func TestRulesAreComplete(t *testing.T) {
	var en catalog.Locale
	ids, alerts := map[string]bool{}, map[string]bool{}
	for _, r := range All() {
		if !kebab.MatchString(r.ID) || !camel.MatchString(r.Alert) || ids[r.ID] || alerts[r.Alert] {
			t.Errorf("%s, %s: IDs must be kebab-case, names must be ContrailCamelCase, and both must be unique", r.ID, r.Alert)
		}
		ids[r.ID], alerts[r.Alert] = true, true
		if r.Severity != Critical && r.Severity != Major && r.Severity != Warning {
			t.Errorf("%s: severity %q", r.ID, r.Severity)
		}
		for what, text := range map[string]string{"title": r.Title(en), "expression": r.Expr, "summary": r.Summary,
			"meaning": r.Meaning(en), "first step": r.FirstStep(en), "page": r.Page} {
			if r.Assessed && r.Value == nil && (what == "expression" || what == "summary") { // Prometheus lacks the rule
				continue
			}
			if text == "" || strings.TrimSpace(text) != text {
				t.Errorf("%s: %s is %q", r.ID, what, text)
			}
		}
		if !strings.HasSuffix(r.Meaning(en), ".") || !strings.HasSuffix(r.FirstStep(en), ".") ||
			!strings.HasPrefix(r.Page, "/") {
			t.Errorf("%s: sentences must end with a period, and pages must start with /", r.ID)
		}
		for _, label := range r.Where {
			if !strings.Contains(r.Expr, label) && label != "instance" {
				t.Errorf("%s: its expression does not keep %s", r.ID, label)
			}
			if !strings.Contains(r.Summary, "$labels."+label) {
				t.Errorf("%s: its summary does not include the label %s", r.ID, label)
			}
		}
		for _, m := range braces.FindAllStringSubmatch(r.Page, -1) {
			if !strings.Contains(strings.Join(r.Where, " "), m[1]) {
				t.Errorf("%s: its page uses the unknown label %s", r.ID, m[1])
			}
		}
		if found, ok := Find(r.ID); !ok || found.Alert != r.Alert {
			t.Errorf("%s is not found", r.ID)
		}
	}
	if _, ok := Find("nothing"); ok {
		t.Error("Find succeeded for an unknown ID")
	}
}

func TestAllReturnsCopy(t *testing.T) {
	All()[0].ID = "changed"
	if All()[0].ID == "changed" {
		t.Error("modifying the result of All changed the table")
	}
}

func TestRulesHaveTheSeverityOfTheirFindings(t *testing.T) {
	for _, r := range All() {
		if r.Assessed && r.ID != findings.AlertIncident && string(r.Severity) != string(findings.AlertSeverities[r.ID]) {
			t.Errorf("%s is %s, but its findings are %q", r.ID, r.Severity, findings.AlertSeverities[r.ID])
		}
	}
}
