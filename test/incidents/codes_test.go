//go:build integration && exhaustive

package incidents

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/test/harness"
)

const (
	calmFor = 135 * time.Second // long enough for a history
	// watchFor outlasts the longest wait for a lock, so that a false outage would show.
	watchFor = 130 * time.Second
)

// TestReleasedFindingCodes produces every code of testdata/released-codes.txt on a real node. It then kills the node, which
// must not lower any total. Codes of findings.RetiredCodes are not listed, because no node reports them any more.
func TestReleasedFindingCodes(t *testing.T) {
	goStager, javaStager := players["go-2.1.2"](t), players["java-5.5.0"](t)
	harness.GoClient(t, "keyed") // so that it is not built while the clock runs
	w := &watcher{t: t, found: map[string][]findings.Finding{}, notified: map[string]time.Time{}, totals: map[string]int64{}}
	w.produceClusterProblem(goStager)

	p := harness.Start(t, harness.Options{Trail: "embedded"})
	p.Contrail(t, "topic", "create", quietTopic)
	for _, c := range scenes {
		p.Contrail(t, append([]string{"topic", "create", c.name, "--queues", "4"}, strings.Fields(c.topic)...)...)
	}
	faultAt := time.Now().Add(calmFor + 30*time.Second) // allows for the time that starting takes
	sets, began := map[string]*set{}, map[string]time.Time{}
	var goParts, javaParts []string
	for _, c := range scenes {
		sets[c.name] = &set{stage: &stage{p, t, goStager}, name: c.name, faultAt: faultAt}
		if c.start != nil {
			c.start(sets[c.name])
		}
		began[c.name] = time.Now()
		for _, part := range (&fault{group: c.name, parts: c.parts}).cast() {
			if part += fmt.Sprint(" then=", faultAt.UnixMilli()); c.java {
				javaParts = append(javaParts, part)
			} else {
				goParts = append(goParts, part)
			}
		}
	}
	(&stage{p, t, goStager}).cast(goParts...)
	(&stage{p, t, javaStager}).cast(javaParts...)
	for _, c := range scenes {
		if len(c.parts) > 0 {
			began[c.name] = time.Now()
		}
	}
	w.watch(p, faultAt, sets)
	for _, c := range scenes {
		if c.then != nil {
			began[c.name] = time.Now()
			c.then(sets[c.name])
		}
	}
	w.watch(p, time.Now().Add(watchFor), sets)
	for i := range scenes {
		w.check(&scenes[i], began[scenes[i].name])
	}
	w.checkReleased()

	w.look(p)
	p.Kill()
	p.Run()
	w.watch(p, time.Now().Add(15*time.Second), nil)
}

// A watcher collects a node's reports.
type watcher struct {
	t        *testing.T
	found    map[string][]findings.Finding // every state of the findings, by the name of their group or topic
	notified map[string]time.Time          // when a major or critical alert first fired, by the same names
	totals   map[string]int64              // the highest of each episode
}

// produceClusterProblem exceeds the size limit of a separate node, because that would delete the messages of the scenes.
func (w *watcher) produceClusterProblem(stager []string) {
	p := harness.Start(w.t, harness.Options{Trail: "embedded", Keep: 64 << 20})
	s := &set{stage: &stage{p, w.t, stager}, name: "too-large"}
	s.readOnce()
	s.done("produce", "topic="+s.name, "count=140", "bytes=1000000")
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end) && (w.found[""] == nil || !w.has(s.name, findings.Expired, "size-limit")); {
		w.watch(p, time.Now().Add(time.Second), nil)
	}
	w.check(&scene{code: findings.ClusterProblem}, time.Time{})
	w.check(&scene{name: s.name, code: findings.Expired, cause: "size-limit"}, time.Time{})
	p.Kill()
}

// watch looks at the node every second until a time, and runs the steps of the sets.
func (w *watcher) watch(p *harness.Process, until time.Time, sets map[string]*set) {
	for stepped := time.Now(); time.Now().Before(until); time.Sleep(time.Second) {
		w.look(p)
		if time.Since(stepped) < stepEvery {
			continue
		}
		stepped = time.Now()
		for _, s := range sets {
			for _, step := range s.steps {
				step()
			}
		}
	}
}

func (w *watcher) look(p *harness.Process) {
	for _, f := range w.active(p) {
		group, topic := f.Subject()
		if f.Code == findings.ApplicationDown {
			group = slices.Min(f.Groups)
		}
		w.found[group+topic] = append(w.found[group+topic], f)
		episode := fmt.Sprint(f.ID, " ", f.DetectedMicros)
		total, _ := strconv.ParseInt(f.Values["episodeTotal"], 10, 64)
		if total < w.totals[episode] {
			w.t.Errorf("the total fell from %d to %d: %s", w.totals[episode], total, f.Title)
		}
		w.totals[episode] = total
	}
	type alert struct {
		Severity string
		Alert    struct {
			Rule   string
			Labels map[string]string
		} `json:"alarm"`
	}
	for _, a := range ask[struct{ Firing []alert }](w.t, p, "/alerts").Firing {
		rule, name := a.Alert.Rule, cmp.Or(a.Alert.Labels["consumer_group"], a.Alert.Labels["topic"])
		if _, known := w.notified[name]; !known && a.Severity != string(findings.Warning) {
			w.notified[name] = time.Now()
		}
		if want, ok := findings.AlertSeverities[rule]; ok && a.Severity != string(want) {
			w.t.Fatalf("%s: the alert %s is %s, want %s", name, rule, a.Severity, want)
		}
		if rule == "unread-deleted-soon" && name == "expired" {
			w.t.Fatal("a deletion that is under way is announced as a coming one")
		}
	}
}

// active returns the node's findings. The API merges simultaneous surges and overloads into one warning, which names the
// other topics and groups. So active also asks for the findings of each of those.
func (w *watcher) active(p *harness.Process) []findings.Finding {
	list := func(query string) []findings.Finding {
		return ask[struct{ Active []findings.Finding }](w.t, p, "/findings"+query).Active
	}
	all := list("")
	for _, f := range all {
		if f.Code != findings.TrafficSurged || f.Values["others"] == "" {
			continue
		}
		for name := range strings.SplitSeq(f.Values["others"], ", ") {
			all = append(all, list("?topic="+name)...)
			if hasGroup := harness.API(p.Console, "/groups/"+name, new(any)) == nil; hasGroup {
				all = append(all, list("?group="+name)...)
			}
		}
	}
	return all
}

func (w *watcher) has(name, code, cause string) bool {
	return slices.ContainsFunc(w.found[name], func(f findings.Finding) bool { return f.Code == code && (cause == "" || f.Cause.Code == cause) })
}

func (w *watcher) check(c *scene, began time.Time) {
	w.t.Helper()
	states := map[string]bool{}
	for _, f := range w.found[c.name] {
		states[fmt.Sprintf("%s/%s/%s", f.Code, f.Severity, f.Cause.Code)] = true
	}
	seen := slices.Sorted(maps.Keys(states))
	w.t.Logf("%s: %v", c.name, seen)
	if c.code != "" && !w.has(c.name, c.code, c.cause) {
		w.t.Errorf("%s: no finding has the code %s and the cause %q", c.name, c.code, c.cause)
	}
	at, notified := w.notified[c.name]
	if c.harmless && (notified || slices.ContainsFunc(w.found[c.name], func(f findings.Finding) bool { return f.Severe() })) {
		w.t.Errorf("%s is harmless, but had more than a warning", c.name)
	}
	switch took := at.Sub(began); {
	case c.notifiesWithin == 0:
	case !notified || took > c.notifiesWithin:
		w.t.Errorf("%s: no alert fired within %v", c.name, c.notifiesWithin)
	default:
		w.t.Logf("%s: an alert fired after %v", c.name, took.Round(time.Second))
	}
}

// checkReleased checks that a scene is meant to produce each released code, and each current one.
func (w *watcher) checkReleased() {
	released, err := os.ReadFile("testdata/released-codes.txt")
	if err != nil {
		w.t.Fatal(err)
	}
	for _, code := range slices.Concat(strings.Fields(string(released)), findings.Codes) {
		if code != findings.ClusterProblem && !slices.ContainsFunc(scenes, func(c scene) bool { return c.code == code }) {
			w.t.Errorf("no scene produces %s", code)
		}
	}
}
