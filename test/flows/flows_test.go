//go:build exhaustive

package flows

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/test/harness"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

func TestMain(m *testing.M) { testenv.Main(m) }

func TestFlowsOfTenApplications(t *testing.T) {
	for name, keyless := range map[string]bool{"keys": false, "keyless": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testApplications(t, keyless)
		})
	}
}

func testApplications(t *testing.T, keyless bool) {
	n := harness.StartCluster(t, harness.ClusterOptions{Alone: true, Trail: "embedded"}).Nodes[0]
	program, path := harness.GoClient(t, "flowapps"), filepath.Join(t.TempDir(), "ledger.jsonl")
	topics, err := exec.Command(program, "-topics").Output()
	if err != nil {
		t.Fatal(err)
	}
	for topic := range strings.FieldsSeq(string(topics)) {
		n.Contrail("topic", "create", topic, "--queues", "4")
	}
	apps := harness.StartClient(t, program, "-name-server", n.NameServer, "-ledger", path, fmt.Sprint("-keyless=", keyless))
	reported := map[string]bool{} // the topics of every finding about a step
	watch := func() {
		var all api.Findings
		if err := harness.API(n.Console, "/findings", &all); err != nil {
			t.Fatal(err)
		}
		for _, f := range all.Active {
			if topics := strings.Join(f.Topics, " "); f.Code == findings.StepStopped && !reported[topics] {
				t.Logf("%s %s", f.Title, f.Cause.Text)
				reported[topics] = true
			}
		}
	}
	for tick := time.Tick(2 * time.Second); !apps.Exited(); <-tick {
		watch()
	}
	l := readLedger(t, path)
	faulty := map[string]bool{}
	for _, f := range l.faults {
		faulty[f.From+" "+f.To] = true
	}
	testenv.Await(t, "a finding for each fault", func() error {
		watch()
		return harness.Unless(len(reported) >= len(faulty), "there are %v, and the faults are %v", reported, faulty)
	})
	if !maps.Equal(reported, faulty) {
		t.Errorf("there were findings for %v, and the faults are %v", reported, faulty)
	}

	var found api.Flows
	if err := harness.API(n.Console, "/flows", &found); err != nil {
		t.Fatal(err)
	}
	var rows []flows.Row
	for _, f := range found.Funnels {
		rows = append(rows, f.Rows[1:]...)
	}
	for i := range rows {
		checkArrow(t, l, &rows[i])
	}
	steps, missed := l.keyedSteps(), 0
	for pair, h := range steps {
		if !slices.ContainsFunc(rows, func(r flows.Row) bool { return h.cause.in(r.From) && h.effect.in(r.Step) }) {
			t.Errorf("the step from %v to %v was not found", pair[0], pair[1])
			missed++
		}
	}
	t.Logf("%d arrows; %d of %d steps that share a key were found", len(rows), len(steps)-missed, len(steps))
	checkKeyPages(t, n, l)
	for i := range rows {
		if !rows[i].Reused {
			// The ledger already has the scheduled messages that are not due yet.
			testenv.Await(t, "the list of stopped keys to match the ledger", func() error { return compareStopped(t, n, l, &rows[i]) })
		}
	}
}

// checkKeyPages compares the missed steps of some keys, and of their messages, with the ledger.
func checkKeyPages(t *testing.T, n *harness.Node, l *ledger) {
	const from, to, checked = "pharmacy_checks", "pharmacy_labels", 3
	arrived, counts := l.keysOf("", trail.FlowStep{Topic: to}), map[bool]int{}
	for id, all := range l.sent {
		if all[0].Topic != from {
			continue
		}
		key := all[0].Keys[0]
		isLost := !arrived[key]
		if counts[isLost]++; counts[isLost] > checked {
			continue
		}
		for _, path := range []string{"/keys/" + url.PathEscape(key), "/messages/" + id} {
			testenv.Await(t, "the missed step of "+path, func() error {
				var page struct {
					Unreached []struct {
						State string
						Step  trail.FlowStep
					}
				}
				if err := harness.API(n.Console, path, &page); err != nil {
					return err
				}
				u := page.Unreached
				isRight := !isLost && len(u) == 0 || isLost && len(u) == 1 && u[0].State == "missed" && u[0].Step.Topic == to
				return harness.Unless(isRight, "got %+v, and the ledger says lost: %v", u, isLost)
			})
		}
	}
	if counts[true] == 0 || counts[false] == 0 {
		t.Errorf("%d keys were lost, and %d have arrived", counts[true], counts[false])
	}
}

func checkArrow(t *testing.T, l *ledger, r *flows.Row) {
	direct := l.between(r.From, r.Step)
	if r.Group != "" && !slices.ContainsFunc(direct, func(h handover) bool { return h.effect.By == r.Group }) {
		t.Errorf("%s does not lead from %v to %v", r.Group, r.From, r.Step)
	}
	switch {
	case len(direct) > 0:
	case slices.ContainsFunc(l.handovers, func(h handover) bool { return h.effect.in(r.Step) && l.descends(h.effect.ID, r.From) }):
		t.Logf("the arrow from %v to %v skips a step", r.From, r.Step)
	default:
		t.Errorf("the arrow from %v to %v is false", r.From, r.Step)
	}
}

// compareStopped compares the exported keys with the ledger. For a step that is followed by trace, it compares their messages.
func compareStopped(t *testing.T, n *harness.Node, l *ledger, r *flows.Row) error {
	prefix := r.KeyPrefix
	if kind, _, _ := strings.Cut(r.IDField, "Id"); kind != "" && kind != "biz" { // the applications name a field after its keys' prefix
		prefix = kind
	}
	want := l.keysOf(prefix, r.From)
	arrived := l.keysOf(prefix, append([]trail.FlowStep{r.Step}, r.Alternatives...)...)
	if r.ByTrace {
		want, arrived = map[string]bool{}, map[string]bool{}
		for id, all := range l.sent {
			want[id] = all[0].in(r.From)
		}
		for _, h := range l.between(r.From, r.Step) {
			arrived[h.cause.ID] = true
		}
	}
	maps.DeleteFunc(want, func(key string, expected bool) bool { return !expected || arrived[key] })
	got := map[string]bool{}
	for _, reason := range []string{"", flows.Underway} {
		q := url.Values{"topic": {r.From.String()}, "next": {r.Step.String()}, "format": {"jsonl"}, "reason": {reason}}
		body, err := harness.Get(n.Console, "/api/v1/flows/stopped/export?"+q.Encode())
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(body)) {
			var stop flows.Stop
			if err := json.Unmarshal([]byte(line), &stop); err != nil {
				t.Fatal(err)
			}
			if r.ByTrace {
				stop.Key = stop.ID
			}
			got[stop.Key] = true
		}
	}
	return harness.Unless(maps.Equal(got, want), "from %v to %v, %d keys are listed, and %d have stopped", r.From, r.Step, len(got), len(want))
}
