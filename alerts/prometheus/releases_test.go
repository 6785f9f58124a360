//go:build integration

package prometheus

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/alerts/rules"
)

// release is a Helm release of three pods. Its series have the labels that generateServiceMonitorConfig of the
// Prometheus operator 0.93 attaches. The test in dashboards/live uses Helm, Prometheus and nodes instead.
type release struct{ namespace, name string }

// The first release shares its namespace with the second, and its name with the third.
var shop, sameNamespace, sameName = release{"shop", "mq"}, release{"shop", "mq2"}, release{"bank", "mq"}

var releases = []release{shop, sameNamespace, sameName}

func (r release) console() string { return "https://" + r.name + "." + r.namespace + ".example" }

// series returns a series of the pod with ordinal n. own is empty, or the metric's labels followed by a comma.
func (r release) series(n int, metric, own, values string) series {
	return series{fmt.Sprintf(`%s{%sjob="contrail",namespace=%q,service=%q,pod="%s-%d",instance="10.0.0.%d:8080",contrail_console=%q}`,
		metric, own, r.namespace, r.name, r.name, n, n, r.console()), values}
}

// up returns the series up of the first pods.
func (r release) up(values ...string) (out []series) {
	for n, v := range values {
		out = append(out, r.series(n, "up", "", v))
	}
	return out
}

// rules returns the release's rule file, as templates/rules.yaml renders it. Only the names of its groups differ, because
// promtool needs unique ones.
func (r release) rules(t *testing.T) (f file) {
	text := strings.NewReplacer(chartNamespace, r.namespace, chartService, r.name, chartConsole, r.console()).Replace(must(t, chartFile))
	for n := range 3 {
		var one file
		if err := yaml.Unmarshal([]byte(strings.ReplaceAll(text, chartPod, fmt.Sprintf("%s-%d", r.name, n))), &one); err != nil {
			t.Fatal(err)
		}
		if n == 0 {
			f = one
		} else {
			f.Groups[0].Rules = append(f.Groups[0].Rules, one.Groups[0].Rules...)
		}
	}
	for i := range f.Groups {
		f.Groups[i].Name += "-" + r.namespace + "-" + r.name
	}
	return f
}

// expect returns the expectation that exactly these alerts of a rule fire.
func expect(at, id string, alerts ...alert) alertTest {
	r, _ := rules.Find(id)
	return alertTest{At: at, Alert: r.Alert, Expected: alerts}
}

func (r release) alert(id, path, summary string, subject labels) alert {
	rule, _ := rules.Find(id)
	all := labels{"severity": string(rule.Severity), "alarm": id, "namespace": r.namespace, "service": r.name}
	maps.Copy(all, subject)
	return alert{all, labels{"summary": summary, "description": rule.Description(), "page": r.console() + path,
		"runbook_url": r.console() + rules.Runbook(id)}}
}

// Values of up, one for each minute.
const (
	running = "1x10"
	deleted = "1 1 stale"
)

// ofShop returns a test in which the other two releases are healthy.
func ofShop(name string, input []series, expected ...alertTest) testGroup {
	others := slices.Concat(sameNamespace.up(running, running, running), sameName.up(running, running, running))
	return testGroup{Name: name, Interval: "1m", Series: append(others, input...), Alerts: expected}
}

// commonTests holds for contrail.rules.yaml as well as for the chart's rules.
func commonTests() []testGroup {
	const billing = `cluster="DefaultCluster",consumer_group="billing",`
	offline := shop.up(running, running, running)
	for r, members := range map[release]string{shop: "0x10", sameNamespace: "1x10", sameName: "1x10"} {
		offline = append(offline, r.series(0, "rocketmq_consumer_lag_messages", billing+`is_system="false",`, "7x10"),
			r.series(0, "contrail_group_members", billing, members), r.series(0, "contrail_build_info", `cluster="DefaultCluster",`, "1x10"))
	}
	return []testGroup{
		ofShop("a group of the same name has consumers in the other releases", offline,
			expect("5m", "group-offline", shop.alert("group-offline", "/groups/billing",
				"No consumer of billing is connected; backlog: 7 (threshold 0)", labels{"cluster": "DefaultCluster", "consumer_group": "billing"}))),
		ofShop("no pod responds", shop.up("0x10", "0x10", "0x10"), expect("5m", "cluster-down", shopIsDown), expect("5m", "node-down")),
	}
}

var shopIsDown = shop.alert("cluster-down", "/", "No node of shop/mq is responding to Prometheus", labels{"job": "contrail"})

func TestRuleFileKeepsReleasesApart(t *testing.T) {
	t.Parallel()
	runTests(t, must(t, Files["contrail.rules.yaml"]), []string{"contrail-recorded", "contrail"}, commonTests())
}

func TestChartNoticesMissingPods(t *testing.T) {
	t.Parallel()
	var all file
	var order []string
	for _, r := range releases {
		for _, g := range r.rules(t).Groups {
			all.Groups = append(all.Groups, g)
			order = append(order, g.Name)
		}
	}
	podIsDown := shop.alert("node-down", "/", "mq-2 is not responding to Prometheus, while other nodes are",
		labels{"job": "contrail", "pod": "mq-2", "instance": "mq-2"})
	runTests(t, must(t, func() ([]byte, error) { return encode("", all) }), order, append(commonTests(),
		ofShop("a pod is deleted", shop.up(running, running, deleted),
			expect("3m", "node-down"), expect("4m", "node-down", podIsDown), expect("4m", "cluster-down")),
		ofShop("a pod is pending from the start", shop.up(running, running), expect("2m", "node-down", podIsDown)),
		ofShop("a pod fails and then loses its address", shop.up(running, running, "0 stale"), expect("2m", "node-down", podIsDown)),
		ofShop("a pod restarts", shop.up(running, running, "1 stale 1x8"), expect("3m", "node-down")),
		ofShop("all pods are deleted", shop.up(deleted, deleted, deleted),
			expect("2m", "cluster-down"), expect("3m", "cluster-down", shopIsDown), expect("5m", "node-down")),
		ofShop("a scale-down removes two pods", shop.up(running, running, running, deleted, "0x10"),
			expect("9m", "node-down"), expect("9m", "cluster-down")),
	))
}

func runTests(t *testing.T, ruleFile string, order []string, tests []testGroup) {
	dir := t.TempDir()
	testText := must(t, func() ([]byte, error) {
		return encode("", testFile{RuleFiles: []string{"rules.yaml"}, Interval: "1m", Order: order, Tests: tests})
	})
	for name, text := range map[string]string{"rules.yaml": ruleFile, "test.yaml": testText} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	tool(t, "promtool", "test", "rules", filepath.Join(dir, "test.yaml"))
}
