package integration

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// comparison and clusters are what these tests read of the API's answers.
type comparison struct{ Text, Reason string }

type clusters struct {
	Clusters []struct {
		Letters int
		Text    string
	}
}

// ask gets an answer of the console's API.
func ask[T any](t *testing.T, p *Process, path string) (v T) {
	t.Helper()
	err := p.get(path, &v)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// get reads an answer of the console's API into v; any other status than 200 is an error.
func (p *Process) get(path string, v any) error {
	a, err := http.Get("http://" + p.Console + "/api/v1" + path)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	if err == nil && a.StatusCode == http.StatusOK {
		err = json.Unmarshal(b, v)
	}
	if err != nil || a.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %w: %s", path, a.Status, err, b)
	}
	return nil
}

// TestACauseIsNamed: official consumers have a bug with payments in francs. The comparison names the currency, of which
// only the messages themselves know, and so does the dead letters' page.
func TestACauseIsNamed(t *testing.T) {
	if testing.Short() {
		t.Skip("needs Maven and the trail's engine")
	}
	t.Parallel()
	goProgram := filepath.Join(t.TempDir(), "goclient")
	prepare(t, "goclient", "go", "build", "-o", goProgram, ".")
	grpcProgram := filepath.Join(t.TempDir(), "grpcclient")
	prepare(t, "grpcclient", "go", "build", "-o", grpcProgram, ".")
	classpath := buildJava(t, "5.5.0")
	for name, c := range map[string]struct {
		run  func(p *Process)
		dead bool
	}{
		"java-5.5.0": {func(p *Process) { suite(t, classpath, p.NameServer, "causes") }, true},
		"go-2.1.2":   {func(p *Process) { Client(t, 2*time.Minute, goProgram, p.NameServer, "causes", "t-") }, true},
		"grpc-go-5.1.4": {func(p *Process) {
			prepare(t, ".", Binary(t), "topic", "create", "t-normal", "--broker", p.Broker)
			Client(t, 2*time.Minute, grpcProgram, p.GRPC, "causes", "t-")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := Start(t, Options{Trail: "embedded"})
			c.run(p)
			const want = `100 % of the retried messages have "CHF" in the property "currency"; 0 % of the others.`
			var got comparison
			for end := time.Now().Add(time.Minute); got.Text != want; time.Sleep(200 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatalf("the comparison says %q: %+v", got.Text, got)
				}
				got = ask[comparison](t, p, "/compare?set=retried&group=t-g-causes")
			}
			if !c.dead {
				return
			}
			parts := ask[clusters](t, p, "/dead-letters/t-g-causes/clusters")
			if len(parts.Clusters) != 1 || parts.Clusters[0].Letters != 100 ||
				!strings.Contains(parts.Clusters[0].Text, `"CHF" in the property "currency"`) {
				t.Errorf("%+v", parts)
			}
		})
	}
}
