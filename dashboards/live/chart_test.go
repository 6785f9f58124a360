//go:build integration && exhaustive && linux

package live

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/dashboards"
)

// release is a Helm release. Its pods are nodes on loopback, which form no cluster because the rules read only their metrics.
type release struct {
	namespace, name string
	pods            []pod
	console         string         // alerts.pageURL
	objects         map[string]any // as rendered, by kind
	hosts           []string       // console.hosts, as rendered
}

type pod struct{ broker, console string }

// kubernetes stands in for Kubernetes and the Prometheus operator, and runs the real Prometheus.
type kubernetes struct {
	fixture
	dir        string
	prometheus *process
}

// TestChart installs three releases, of which the first shares its namespace with the second and its name with the third.
func TestChart(t *testing.T) {
	k := &kubernetes{fixture: fixture{contrail: build(t, "cmd", "contrail"), metric: testenv.FreeAddr(t)}, dir: t.TempDir()}
	shop, second, bank := k.install(t, "shop", "mq", 3), k.install(t, "shop", "mq2", 3), k.install(t, "bank", "mq", 1)
	k.startPrometheus(t, shop, second, bank)
	k.awaitAlerts(t, 7)

	t.Log("a group has a backlog and no consumers in one release")
	broker := bank.pods[0].broker
	run(t, k.contrail, "topic", "create", "--broker", broker, "orders")
	run(t, k.contrail, "produce", "--broker", broker, "orders", "hello")
	run(t, k.contrail, "group", "create", "--broker", broker, "archive")
	run(t, k.contrail, "group", "mark-unused", "--server", "http://"+bank.pods[0].console, "archive", "--undo")
	run(t, k.contrail, "group", "reset-offset", "--broker", broker, "archive", "--topic", "orders", "--to", "earliest", "--yes")
	const offline = "group-offline bank/mq archive"
	links := k.awaitAlerts(t, 7, offline)[0].Annotations
	if links["page"] != bank.console+"/groups/archive" || links["runbook_url"] != bank.console+"/docs/runbook#group-offline" {
		t.Errorf("links of the alert: %v", links)
	}
	bank.open(t, links["page"])
	for _, r := range []*release{shop, second, bank} {
		if got := k.query(t, r, dashboards.Consoles); len(got) != 1 || got[0].Metric["url"] != r.console {
			t.Errorf("the dashboards of %s/%s link to %v, want %s", r.namespace, r.name, got, r.console)
		}
	}
	k.expectPanel(t, "Offline groups with a backlog", map[*release]string{shop: "0", second: "0", bank: "1"})

	t.Log("one pod of three is deleted")
	k.discover(t, shop, 0, 2)
	k.awaitAlerts(t, 6, offline, "node-down shop/mq mq-1")
	k.expectPanel(t, "Nodes down", map[*release]string{shop: "1", second: "0", bank: "0"})

	t.Log("all its pods are deleted")
	k.discover(t, shop)
	k.awaitAlerts(t, 4, "cluster-down shop/mq", offline)
	k.expectPanel(t, "Nodes down", map[*release]string{shop: "3", second: "0", bank: "0"})

	t.Log("they return, and the second release is scaled down")
	k.discover(t, shop, 0, 1, 2)
	second.render(t, 1)
	k.writeRules(t, second)
	if err := k.prometheus.cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	k.discover(t, second, 0)
	k.awaitAlerts(t, 5, offline)
	k.expectPanel(t, "Nodes down", map[*release]string{shop: "0", second: "0", bank: "0"})
}

// install renders a release, and starts its pods.
func (k *kubernetes) install(t *testing.T, namespace, name string, nodes int) *release {
	r := &release{namespace: namespace, name: name, console: "http://" + name + "." + namespace + ".example"}
	r.render(t, nodes)
	for range nodes {
		p, dir := pod{testenv.FreeAddr(t), testenv.FreeAddr(t)}, t.TempDir()
		start(t, name, k.contrail, "serve", "--config", writeYAML(t, dir, "node.yaml", map[string]any{
			"dir": dir + "/data", "nameServer.listen": testenv.FreeAddr(t), "grpc.listen": "", "trail.engine": "off",
			"remoting": map[string]any{"listen": p.broker, "advertise": p.broker, "vipChannel": false},
			"console":  map[string]any{"listen": p.console, "hosts": r.hosts},
		}))
		r.pods = append(r.pods, p)
	}
	return r
}

func (r *release) render(t *testing.T, nodes int) {
	helm := exec.CommandContext(t.Context(), cmp.Or(os.Getenv("HELM"), "helm"), "template", r.name, root+"/deploy/helm/contrail",
		"--namespace", r.namespace, "--set", "existingSecret=keys,serviceMonitor.enabled=true,prometheusRule.enabled=true",
		"--set", fmt.Sprintf("nodes=%d,config.alerts.pageURL=%s/", nodes, r.console))
	helm.Stderr = t.Output()
	out, err := helm.Output()
	if err != nil {
		t.Fatalf("helm template (install Helm, or set HELM): %v", err)
	}
	r.objects = map[string]any{}
	for documents := yaml.NewDecoder(bytes.NewReader(out)); ; {
		var object map[string]any
		if err := documents.Decode(&object); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		r.objects[fmt.Sprint(object["kind"])] = object
	}
	var secret struct {
		StringData map[string]string `yaml:"stringData"`
	}
	var config struct{ Console struct{ Hosts []string } }
	r.decode(t, "Secret", &secret)
	if err := yaml.Unmarshal([]byte(secret.StringData["node.yaml"]), &config); err != nil {
		t.Fatal(err)
	}
	r.hosts = config.Console.Hosts
}

// decode stores the rendered object of a kind in out.
func (r *release) decode(t *testing.T, kind string, out any) {
	var node yaml.Node
	if err := errors.Join(node.Encode(r.objects[kind]), node.Decode(out)); err != nil {
		t.Fatal(err)
	}
}

// open requests a link from the first pod, as an ingress would.
func (r *release) open(t *testing.T, link string) {
	u, err := url.Parse(link)
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+r.pods[0].console+u.Path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Host = u.Host
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("%s: %s", link, response.Status)
	}
}

func (r *release) file(kind string) string { return r.namespace + "-" + r.name + "." + kind + ".yaml" }

func writeYAML(t *testing.T, dir, name string, content any) string {
	text, err := yaml.Marshal(content)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, name) // Prometheus must never see half a file
	if err := os.Rename(write(t, dir, "partial", string(text)), path); err != nil {
		t.Fatal(err)
	}
	return path
}

// discover makes these pods the release's only targets. A pod that is deleted or pending has no address, and so is no target.
// The labels are those of generateServiceMonitorConfig in the Prometheus operator 0.93, given the chart's jobLabel.
func (k *kubernetes) discover(t *testing.T, r *release, ordinals ...int) {
	targets := []any{}
	for _, n := range ordinals {
		targets = append(targets, map[string]any{"targets": []string{r.pods[n].console}, "labels": map[string]string{
			"job": "contrail", "namespace": r.namespace, "service": r.name, "pod": fmt.Sprintf("%s-%d", r.name, n),
			"container": "contrail", "endpoint": "console"}})
	}
	writeYAML(t, k.dir, r.file("targets"), targets)
}

// writeRules writes the spec of the PrometheusRule to a file, as the operator does. It shortens the hold times of the
// alerts under test.
func (k *kubernetes) writeRules(t *testing.T, r *release) {
	var object struct{ Spec map[string][]map[string]any }
	r.decode(t, "PrometheusRule", &object)
	for _, group := range object.Spec["groups"] {
		for _, rule := range group["rules"].([]any) {
			if rule := rule.(map[string]any); underTest.MatchString(fmt.Sprint(rule["alert"])) {
				rule["for"] = "2s"
			}
		}
	}
	writeYAML(t, k.dir, r.file("rules"), object.Spec)
}

var underTest = regexp.MustCompile(`^Contrail(NodeDown|ClusterDown|GroupOffline)$`)

func (k *kubernetes) startPrometheus(t *testing.T, releases ...*release) {
	var jobs []any
	for _, r := range releases {
		var monitor struct {
			Spec struct {
				Endpoints []struct{ Relabelings []map[string]string }
			}
		}
		r.decode(t, "ServiceMonitor", &monitor)
		relabelings := monitor.Spec.Endpoints[0].Relabelings
		for _, one := range relabelings {
			one["target_label"] = one["targetLabel"]
			delete(one, "targetLabel")
		}
		jobs = append(jobs, map[string]any{"job_name": "serviceMonitor/" + r.namespace + "/" + r.name + "/0",
			"relabel_configs": relabelings, "file_sd_configs": []any{map[string]any{"files": []string{r.file("targets")}}}})
		k.discover(t, r, []int{0, 1, 2}[:len(r.pods)]...)
		k.writeRules(t, r)
	}
	config := writeYAML(t, k.dir, "prometheus.yaml", map[string]any{"rule_files": []string{"*.rules.yaml"}, "scrape_configs": jobs,
		"global": map[string]string{"scrape_interval": "1s", "evaluation_interval": "1s"}})
	k.prometheus = start(t, "prometheus", tool(t, "prometheus", "prometheus"), "--config.file", config,
		"--storage.tsdb.path", filepath.Join(k.dir, "prometheus"), "--web.listen-address", k.metric)
}

// awaitAlerts waits until so many targets are up and exactly these alerts fire, and no other one under test is pending.
// It fails if Prometheus cannot evaluate a rule.
func (k *kubernetes) awaitAlerts(t *testing.T, targets int, want ...string) (firing []alert) {
	t.Helper()
	testenv.Await(t, fmt.Sprintf("the alerts %q", want), func() error {
		var up struct{ Result []sample }
		var state struct {
			Groups []struct {
				Rules []struct {
					Name, Health, LastError string
					Alerts                  []struct {
						State               string
						Labels, Annotations map[string]string
					}
				}
			}
		}
		if err := errors.Join(k.get("query", "query", "up == 1", &up), k.get("rules", "", "", &state)); err != nil {
			return err
		}
		var got []string
		firing = nil
		for _, group := range state.Groups {
			for _, rule := range group.Rules {
				if rule.Health != "ok" {
					return fmt.Errorf("%s is %s: %s", rule.Name, rule.Health, rule.LastError)
				}
				for _, a := range rule.Alerts {
					l := a.Labels
					name := strings.TrimSpace(l["alarm"] + " " + l["namespace"] + "/" + l["service"] + " " + l["pod"] + l["consumer_group"])
					if a.State == "firing" {
						got, firing = append(got, name), append(firing, alert{Labels: l, Annotations: a.Annotations})
					} else if underTest.MatchString(rule.Name) {
						return fmt.Errorf("%s is pending", name)
					}
				}
			}
		}
		if slices.Sort(got); len(up.Result) != targets || !slices.Equal(got, want) {
			return fmt.Errorf("%d targets are up, with the alerts %q", len(up.Result), got)
		}
		return nil
	})
	return firing
}

// query runs a dashboard's query with one release selected.
func (k *kubernetes) query(t *testing.T, r *release, query string) []sample {
	var data struct{ Result []sample }
	selected := strings.NewReplacer("$namespace", r.namespace, "$service", r.name, "$cluster", ".*").Replace(query)
	if err := k.get("query", "query", selected, &data); err != nil {
		t.Fatal(err)
	}
	return data.Result
}

// expectPanel waits for the number that a panel of the overview shows for each release.
func (k *kubernetes) expectPanel(t *testing.T, title string, want map[*release]string) {
	t.Helper()
	panels := dashboards.All()[0].Rows[0].Panels
	panel := panels[slices.IndexFunc(panels, func(p dashboards.Panel) bool { return p.Title == title })]
	testenv.Await(t, title, func() error {
		for r, number := range want {
			if got := k.query(t, r, panel.Queries[0].PromQL()); len(got) != 1 || got[0].Value[1] != number {
				return fmt.Errorf("%s/%s has %v, want %s", r.namespace, r.name, got, number)
			}
		}
		return nil
	})
}
