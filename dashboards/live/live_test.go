//go:build integration && linux

package live

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/alerts/prometheus"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// speedup divides the rules' hold times, so that two minutes become one second.
const speedup = 120

// fixture is a node with traffic and its monitoring stack.
type fixture struct {
	contrail                string // path of the binary
	broker, console, metric string // metric is the address of Prometheus
	demo                    *process
	pager                   *pager
}

// TestMonitoring shares one fixture among its subtests.
func TestMonitoring(t *testing.T) {
	w := newFixture(t)
	run(t, w.contrail, "group", "create", "--broker", w.broker, "archive")
	run(t, w.contrail, "group", "mark-unused", "--server", "http://"+w.console, "archive", "--undo")
	w.resetOffset(t, "earliest") // creates a backlog for a group without consumers
	// Some metrics exist only while a group is paused.
	run(t, w.contrail, "group", "create", "--broker", w.broker, "held")
	run(t, w.contrail, "group", "pause", "--server", "http://"+w.console, "held", "--reason", "test")
	// Another exists only for an unused group with a backlog.
	run(t, w.contrail, "group", "create", "--broker", w.broker, "legacy")
	run(t, w.contrail, "group", "reset-offset", "--broker", w.broker, "legacy", "--topic", "orders", "--to", "earliest", "--yes")
	t.Run("queries", w.testQueries)
	t.Run("alert fires and resolves", w.testAlert)
}

// resetOffset resets the offsets of the group archive.
func (w *fixture) resetOffset(t *testing.T, to string) {
	run(t, w.contrail, "group", "reset-offset", "--broker", w.broker, "archive", "--topic", "orders", "--to", to,
		"--yes")
}

func newFixture(t *testing.T) *fixture {
	for _, p := range []string{"prometheus", "promtool"} {
		tool(t, p, "prometheus")
	}
	for _, p := range []string{"prometheus-alertmanager", "amtool"} {
		tool(t, p, "prometheus-alertmanager")
	}
	w := &fixture{contrail: build(t, "cmd", "contrail"), pager: newPager(t)}
	a := ports(t, 5)
	names := a[0]
	w.broker, w.console, w.metric = a[1], a[2], a[3]
	dir := t.TempDir()
	start(t, "contrail", w.contrail, "serve", "--config", write(t, dir, "node.yaml", fmt.Sprintf(`
dir: %s/data
nameServer: {listen: %q}
remoting: {listen: %q, advertise: %q, vipChannel: false}
grpc: {listen: ""}
console: {listen: %q}
`, dir, names, w.broker, w.broker, w.console)))
	testenv.Await(t, "the node", func() error { _, err := fetch("http://" + w.console + "/api/v1/node"); return err })
	w.demo = start(t, "demo", build(t, "cmd", "contrail-demo"), "-name-server", names, "-grpc", "", "-rate", "20")
	w.startMonitoring(t, dir, a[4])
	return w
}

// startMonitoring starts Alertmanager and Prometheus with the shipped configuration, changing only
// addresses, intervals and target labels.
func (w *fixture) startMonitoring(t *testing.T, dir, alertmanager string) {
	read := func(name string) string {
		b, err := os.ReadFile(filepath.Join(root, "deploy/prometheus", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	routes := write(t, dir, "alertmanager.yaml", replaced(t, read("alertmanager.yaml"),
		"http://127.0.0.1:9095", w.pager.URL, "group_wait: 30s", "group_wait: 0s", "group_interval: 5m",
		"group_interval: 1s"))
	start(t, "alertmanager", "prometheus-alertmanager", "--config.file", routes,
		"--storage.path", filepath.Join(dir, "alertmanager"), "--web.listen-address", alertmanager,
		"--cluster.listen-address=")
	file, err := prometheus.File(speedup)
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir, "contrail.rules.yaml", string(file))
	config := write(t, dir, "prometheus.yaml", replaced(t, read("prometheus.yaml"),
		"_interval: 15s", "_interval: 1s", "127.0.0.1:9093", alertmanager,
		`"10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"`, `"`+w.console+`"`,
		`# labels: {contrail_console: "https://contrail.example.com"}`, "labels: {namespace: shop, service: mq}"))
	start(t, "prometheus", "prometheus", "--config.file", config,
		"--storage.tsdb.path", filepath.Join(dir, "prometheus"), "--web.listen-address", w.metric)
	testenv.Await(t, "Prometheus", func() error { _, err := fetch("http://" + w.metric + "/-/ready"); return err })
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// replaced replaces pairs of strings in text, and fails the test if one is missing.
func replaced(t *testing.T, text string, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			t.Fatalf("%q is not in\n%s", pairs[i], text)
		}
		text = strings.ReplaceAll(text, pairs[i], pairs[i+1])
	}
	return text
}

// testAlert waits for the alert about the offline group, then skips its backlog and waits for the
// resolution.
func (w *fixture) testAlert(t *testing.T) {
	a := w.pager.await(t, "group-offline", "archive", "firing")
	r, _ := rules.Find("group-offline")
	if s := a.Annotations["summary"]; !strings.Contains(s, "No consumer of archive is connected") ||
		a.Labels["severity"] != string(rules.Critical) || a.Path != "/now" {
		t.Errorf("to %s: %v %q", a.Path, a.Labels, s)
	}
	if a.Annotations["runbook_url"] != "http://"+w.console+rules.Runbook(r.ID) ||
		!strings.Contains(a.Annotations["description"], r.FirstStep(catalog.Locale{})) {
		t.Errorf("%v", a.Annotations)
	}
	if want := "http://" + w.console + "/groups/archive"; a.Annotations["page"] != want {
		t.Errorf("the page is %q, want %s", a.Annotations["page"], want)
	}
	if b, err := fetch("http://" + w.console + "/api/v1/groups/archive"); err != nil ||
		!strings.Contains(string(b), `"archive"`) {
		t.Errorf("API response for the linked page: %v %s", err, b)
	}
	w.demo.stop()
	w.resetOffset(t, "latest")
	w.pager.await(t, "group-offline", "archive", "resolved")
}

// pager receives Alertmanager's webhooks.
type pager struct {
	*httptest.Server
	mu     sync.Mutex
	alerts []alert
}

type alert struct {
	Status              string
	Labels, Annotations map[string]string
	Path                string `json:"-"` // URL path on which it was received
}

func newPager(t *testing.T) *pager {
	p := &pager{}
	p.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var in struct{ Alerts []alert }
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
			t.Error(err)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, a := range in.Alerts {
			a.Path = r.URL.Path
			p.alerts = append(p.alerts, a)
		}
	}))
	t.Cleanup(p.Close)
	return p
}

func (p *pager) await(t *testing.T, id, group, status string) (found alert) {
	t.Helper()
	testenv.Await(t, id+" of "+group+" is "+status, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		var others []string
		for _, a := range p.alerts {
			if a.Labels["alarm"] == id && a.Labels["consumer_group"] == group && a.Status == status {
				found = a
				return nil
			}
			others = append(others, a.Status+" "+a.Labels["alarm"]+" "+a.Labels["consumer_group"])
		}
		return fmt.Errorf("received only %q", others)
	})
	return found
}
