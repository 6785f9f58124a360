package config

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// dotted matches a setting's full name in backticks, with or without a value. transactions.* names a whole group, and
// ID and NAME stand for the key of a map.
var dotted = regexp.MustCompile("`((?:(?:[a-z][A-Za-z]*(?:\\[\\])?|ID|NAME)\\.)+(?:[a-z][A-Za-z]*|\\*))(?:`|: )")

// notSettings matches other dotted names: files, a topic attribute, examples of body fields, span attributes, Helm values and
// the codes of a verdict's outlook.
var notSettings = regexp.MustCompile(`\.(md|json|gz|conf|ya?ml|cmd|exe)$|^(messaging|storage|serviceMonitor|outlook)\.|^(external\.brokerPorts|NAME\.copy|message\.(type|browse)|receipts\.(key|key\.copy|old\.key)|engine\.inventory|ship\.(state|node)|admin\.secret|service\.name|libchdb\.so|card\.number|price\.currency|items\[\]\.sku)$`)

// The docs name only settings that exist, and docs/configuration.md names all of them.
func TestSettingsInTheDocsExist(t *testing.T) {
	settings := names(reflect.TypeFor[Config]())
	told := map[string]bool{}
	pages, _ := filepath.Glob("../../../../docs/*.md")
	translated, _ := filepath.Glob("../../../../docs/zh/*.md")
	for _, page := range slices.Concat(pages, translated, []string{"../../../../README.md"}) {
		b, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range dotted.FindAllStringSubmatch(string(b), -1) {
			name := strings.NewReplacer(".ID.", ".*.", ".NAME.", ".*.").Replace(strings.TrimSuffix(m[1], ".*"))
			if notSettings.MatchString(name) {
				continue
			}
			if !slices.Contains(settings, name) {
				t.Errorf("%s: there is no setting %s", filepath.Base(page), m[1])
			}
			if filepath.Base(page) == "configuration.md" {
				told[name] = true
			}
		}
	}
	for _, name := range settings {
		group := slices.ContainsFunc(settings, func(s string) bool {
			return strings.HasPrefix(s, name+".") || strings.HasPrefix(s, name+"[]")
		})
		if strings.Contains(name, ".") && !group && !told[name] {
			t.Errorf("configuration.md does not mention %s", name)
		}
	}
}

var yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// The YAML examples must load. The one that starts with "alerting" is for Prometheus.
func TestDocExamplesLoad(t *testing.T) {
	seen := 0
	for _, page := range []string{"alerts.md", "backup.md", "cluster.md", "configuration.md", "console.md", "installing.md",
		"monitoring.md", "tls.md", "trail.md"} {
		b, err := os.ReadFile("../../../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range yamlBlock.FindAllStringSubmatch(string(b), -1) {
			if strings.HasPrefix(m[1], "alerting:") {
				continue
			}
			seen++
			if strings.HasPrefix(strings.TrimSpace(m[1]), "services:") {
				checkComposeVariables(t, m[1])
				continue
			}
			c := Default()
			err := Read([]byte(m[1]), &c)
			if err != nil {
				t.Errorf("%s: %v\n%s", page, err, m[1])
			}
		}
	}
	if seen < 3 {
		t.Errorf("only %d examples were found", seen)
	}
}

// checkComposeVariables checks that a node accepts the environment of the service contrail in a Compose file.
func checkComposeVariables(t *testing.T, text string) {
	var file struct {
		Services map[string]struct{ Environment map[string]string }
	}
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		t.Fatal(err)
	}
	var environ []string
	for name, value := range file.Services["contrail"].Environment {
		environ = append(environ, name+"="+value)
	}
	c := Default()
	c.Access.Mode = "off" // as in the node.yaml of the step before
	if err := c.Override(environ); err != nil || c.Check() != nil || len(environ) == 0 || len(c.Variables()) != len(environ) {
		t.Errorf("%q: got %v and %v, and the variables %q", environ, err, c.Check(), c.Variables())
	}
}
