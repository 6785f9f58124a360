//go:build integration

package prometheus

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/alerts/rules"
)

// requireTool fails the test if the named program is not installed.
func requireTool(t *testing.T, name string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		pkg := map[string]string{"promtool": "prometheus", "amtool": "prometheus-alertmanager"}[name]
		t.Fatalf("%s not found: install the Debian package %s, or run make test-deps", name, pkg)
	}
}

// tool runs the named program and returns its combined output.
func tool(t *testing.T, name string, args ...string) string {
	t.Helper()
	requireTool(t, name)
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Errorf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

func TestScenarios(t *testing.T) {
	t.Parallel()
	tool(t, "promtool", "check", "rules", "contrail.rules.yaml")
	for _, name := range []string{"contrail.test.yaml", "week.test.yaml"} {
		if out := tool(t, "promtool", "test", "rules", name); !strings.Contains(out, "SUCCESS") {
			t.Error(out)
		}
	}
}

// The Prometheus and Alertmanager configurations in deploy/ are valid and refer only to existing rules.
func TestShippedConfigurationIsValid(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	text := map[string]string{"contrail.rules.yaml": must(t, Files["contrail.rules.yaml"])}
	for _, name := range []string{"prometheus.yaml", "alertmanager.yaml"} {
		text[name] = must(t, func() ([]byte, error) { return os.ReadFile("../../deploy/prometheus/" + name) })
	}
	for name, text := range text {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	tool(t, "promtool", "check", "config", filepath.Join(dir, "prometheus.yaml"))
	tool(t, "amtool", "check-config", filepath.Join(dir, "alertmanager.yaml"))
	for _, m := range regexp.MustCompile(`alarm=~?"([^"]+)"`).FindAllStringSubmatch(text["alertmanager.yaml"], -1) {
		for id := range strings.SplitSeq(m[1], "|") {
			if !slices.ContainsFunc(rules.All(),
				func(r rules.Rule) bool { return regexp.MustCompile("^(?:" + id + ")$").MatchString(r.ID) }) {
				t.Errorf("alertmanager.yaml: no rule matches %s", id)
			}
		}
	}
}

// A scenario must fail if its rule's threshold changes; otherwise it tests nothing.
func TestScenarioDetectsChangedRule(t *testing.T) {
	t.Parallel()
	requireTool(t, "promtool")
	dir := t.TempDir()
	right := must(t, Files["contrail.rules.yaml"])
	wrong := strings.Replace(right, "(contrail_group_blocked_seconds) > 60", "(contrail_group_blocked_seconds) > 20", 1)
	i := slices.IndexFunc(scenarios, func(s scenario) bool { return s.id == "ordered-queue-blocked" })
	tests := must(t, func() ([]byte, error) { return testsOf(scenarios[i:i+1], "1m") })
	run := func(text string) (string, error) {
		for name, text := range map[string]string{"contrail.rules.yaml": text, "one.test.yaml": tests} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		out, err := exec.CommandContext(t.Context(), "promtool", "test",
			"rules", filepath.Join(dir, "one.test.yaml")).CombinedOutput()
		return string(out), err
	}
	if out, err := run(right); err != nil {
		t.Errorf("original rule: %v\n%s", err, out)
	}
	if out, err := run(wrong); err == nil || !strings.Contains(out, "ContrailOrderedQueueBlocked") {
		t.Errorf("modified rule: %v\n%s", err, out)
	}
}

func must(t *testing.T, make func() ([]byte, error)) string {
	t.Helper()
	b, err := make()
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
