//go:build integration && exhaustive

package incidents

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

type finding struct {
	Code, Title    string
	Groups, Topics []string
}

// A liveIncident has a topic and a group of its own. Its parts are consumers and, if they start with "every",
// producers. Their settings change at the time of the fault; see the stagers.
type liveIncident struct {
	name  string
	parts []string
	codes []string // the first must be found, and the others may
}

var liveIncidents = []liveIncident{
	{"well", []string{"takes=20", "takes=20", "every=100"}, nil},
	{"slow", []string{"takes=20", "takes=20 then.takes=3000", "every=100"}, []string{"consumer-slow"}},
	{"database", []string{"takes=20 threads=2 then.takes=900", "takes=20 threads=2 then.takes=900", "every=100"},
		[]string{"group-slow", "shared-dependency"}},
	{"hung", []string{"takes=20", "takes=20 then.takes=3600000", "every=100"}, []string{"consumer-hung"}},
	{"blocked", []string{"takes=20 then.blocks=yes", "every=100"}, []string{"message-blocks-queue"}},
	{"storm", []string{"takes=5 then.fail=key", "takes=5 then.fail=key", "every=200"},
		[]string{"retry-storm", "shared-dependency"}},
	{"failing", []string{"takes=5", "takes=5 then.fail=key", "every=100"}, []string{"consumer-failing"}},
	{"overload", []string{"takes=100 threads=1", "every=200 then.every=50"}, []string{"overloaded", "traffic-surged"}},
	{"stops", []string{"takes=5", "every=200 then.every=3600000"}, []string{"traffic-stopped"}},
	{"grows", []string{"takes=5", "every=200 bytes=100 then.bytes=3000"}, []string{"size-changed"}},
}

// TestLiveIncidentsAreNamed checks the simulation's model against the official clients. Each fault
// starts after two healthy minutes.
func TestLiveIncidentsAreNamed(t *testing.T) {
	stagers, grpc := map[string][]string{}, harness.GoClient(t, "grpcclient")
	for name, player := range players {
		client, _, _ := strings.Cut(name, "-")
		stagers[client] = player(t)
	}
	p := harness.Start(t, harness.Options{Trail: "off"})
	want, casts := map[string][]string{}, map[string][]string{}
	for client := range stagers {
		for _, c := range liveIncidents {
			f := fault{group: c.name + "-" + client, parts: c.parts}
			p.Contrail(t, "topic", "create", f.group, "--queues", "4")
			want[f.group], casts[client] = c.codes, append(casts[client], f.cast()...)
		}
	}
	workers := map[string]liveIncident{
		"slow-grpc-":     {parts: []string{"20,20>3000"}, codes: []string{"consumer-slow"}},
		"hung-grpc-":     {parts: []string{"20,20>3600000"}, codes: []string{"consumer-hung"}},
		"database-grpc-": {parts: []string{"20>900,20>900"}, codes: []string{"group-slow", "shared-dependency"}},
	}
	for prefix, c := range workers {
		p.Contrail(t, "topic", "create", prefix+"invoices", "--queues", "4")
		casts["go"] = append(casts["go"],
			fmt.Sprintf("produce count=0 every=100 topic=%sinvoices instance=%s", prefix, prefix))
		want[prefix+"invoicing"] = c.codes
	}
	at := time.Now().Add(135 * time.Second)
	for client, parts := range casts {
		for i := range parts {
			parts[i] += fmt.Sprint(" then=", at.UnixMilli())
		}
		(&stage{p, t, stagers[client]}).cast(parts...)
	}
	for prefix, c := range workers {
		harness.StartClient(t, "env", "MILLIS="+c.parts[0], fmt.Sprint("THEN=", at.UnixMilli()), grpc, p.GRPC,
			"workers", prefix)
	}
	seen, named := map[string]bool{}, map[string]bool{}
	for ; time.Since(at) < time.Minute; time.Sleep(time.Second) {
		for _, f := range ask[struct{ Active []finding }](t, p, "/findings").Active {
			subjects := f.Groups
			if len(subjects) == 0 {
				subjects = f.Topics
			}
			for _, name := range subjects {
				if seen[f.Code+name] {
					continue
				}
				seen[f.Code+name] = true
				t.Logf("%3.0f s  %s", time.Since(at).Seconds(), f.Title)
				if time.Now().Before(at) || !slices.Contains(want[name], f.Code) {
					t.Errorf("%s: unexpected %s", name, f.Code)
				} else if f.Code == want[name][0] {
					named[name] = true
				}
			}
		}
	}
	for name, codes := range want {
		if len(codes) > 0 && !named[name] {
			t.Errorf("%s: %s was not found within a minute", name, codes[0])
		}
	}
	out, err := exec.Command(harness.Binary(t), "findings", "--server", "http://"+p.Console).CombinedOutput()
	t.Logf("%s", out)
	if err != nil || !strings.Contains(string(out), "hung-go: ") {
		t.Errorf("contrail findings: %v", err)
	}
}
