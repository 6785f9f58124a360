package groups

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// withFindings adds the given findings to the snapshot, with complete signals in which the consumers are alike and keep
// up.
func (snap *Snapshot) withFindings(found ...findings.Finding) *Snapshot {
	s := &findings.Summary{Arrivals: 80, Completions: 80, Alike: true}
	for _, id := range snap.online() {
		s.Consumers = append(s.Consumers, findings.ConsumerSummary{ClientID: id, Completions: 20,
			HoldAtMostMicros: 20 * ms})
	}
	snap.Diagnosis = Diagnosis{Findings: found, Summary: s, Coverage: findings.Coverage{ToMicros: snap.NowMicros, Complete: true}}
	return snap
}

func finding(code, next string, consumers ...string) findings.Finding {
	kind := code
	if slices.Contains([]string{findings.ConsumerSlow, findings.GroupSlow, findings.Overloaded, findings.HotQueue}, code) {
		kind = findings.KindPace
	}
	return findings.Finding{Code: code, Kind: kind, Severity: findings.Warning, Consumers: consumers,
		Next: findings.Statement{Code: next},
		Values: catalog.Values("group", "billing", "consumers", strings.Join(consumers, ", "), "count", len(consumers),
			"hold", 3*second, "usual", 20*ms, "title", "consumer-slow", "in", 80, "out", 40, "more", 5, "consumer", "m2", "topic", "orders",
			"queue", 2)}
}

func healthySnapshot() *Snapshot {
	return run(300, workers(4, worker{micros: 20 * ms, threads: 4, every: 50 * ms})...)
}
func behindSnapshot() *Snapshot {
	return run(300, workers(4, worker{micros: 100 * ms, threads: 1, every: 50 * ms})...)
}

// slowSnapshot has a trail in which m1 took 3 s per message throughout the range.
func slowSnapshot() *Snapshot {
	return run(60, worker{id: "m0", micros: 20 * ms, every: 100 * ms, pops: true},
		worker{id: "m1", queue: 1, micros: 3 * second, threads: 99, every: 100 * ms, pops: true})
}

func helpOf(snap *Snapshot) Help { return HelpOf(snap, FlowOf(snap)) }

func TestOnlyFindingsNameCauses(t *testing.T) {
	for _, c := range []struct {
		name     string
		look     *Snapshot
		members  string // code of the answer
		marked   string
		problems []string
	}{
		{"a healthy past hides a slow consumer", healthySnapshot().withFindings(finding(findings.ConsumerSlow,
			"inspect-threads", "m1")),
			"member-slow-holds", "m1 slow", []string{ItemSlow}},
		{"a slow consumer recovered", slowSnapshot().withFindings(), membersAlike, "", nil},
		{"retries keep up with arrivals", healthySnapshot().withFindings(finding(findings.RetryStorm, "compare-failures")),
			membersAlike, "", []string{ItemFindings}},
		{"a dependency slowed down", behindSnapshot().withFindings(finding(findings.GroupSlow, "inspect-threads")),
			findingTitle, "", []string{ItemBacklog, ItemSlow}},
		{"arrivals rose", behindSnapshot().withFindings(finding(findings.Overloaded, "add-capacity")), membersAlike, "",
			[]string{ItemBacklog}},
		{"one queue is hot", healthySnapshot().withFindings(finding(findings.HotQueue, "spread-keys")), membersAlike,
			"m2 loaded",
			[]string{ItemBacklog, ItemHotQueue}},
		{"a consumer restarts", healthySnapshot().withFindings(finding(findings.ConsumerRestarts, "inspect-restarts", "m3")),
			membersAlike, "", []string{ItemOwners}},
		{"invisible times run out", healthySnapshot().withFindings(finding(findings.AcksTooLate,
			"check-invisible-time", "m3")),
			membersAlike, "", []string{ItemLate}},
		{"a backlog is usual for the group", behindSnapshot().withFindings(), membersAlike, "", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, h, report := MembersOf(c.look), helpOf(c.look), Check(c.look)
			var marked []string
			for _, one := range m.List {
				if one.Mark != "" {
					marked = append(marked, one.ClientID, one.Mark)
				}
			}
			if m.Answer.Code != c.members || strings.Join(marked, " ") != c.marked {
				t.Errorf("got %s, marked %v", m.Answer.Code, marked)
			}
			if got := found(&report, Problem); !slices.Equal(got, c.problems) {
				t.Errorf("the check finds %v, want %v", got, c.problems)
			}
			var f findings.Finding
			if all := c.look.Diagnosis.Findings; len(all) > 0 {
				f = all[0]
				f.Localize(catalog.Locale{})
			}
			if h.Answer.Finding != f.Code || f.Code != "" && (f.Next.Text == "" || h.Answer.Text != f.Next.Text) {
				t.Errorf("the advice is %+v, want %q", h.Answer, f.Next.Text)
			}
			want := [3]int64{}
			if f.Code == findings.Overloaded {
				want = [3]int64{5, 100 * ms, 50 * ms}
			}
			if got := [3]int64{int64(h.More), h.Pace, h.Needed}; got != want {
				t.Errorf("more consumers, pace and needed pace are %v, want %v", got, want)
			}
		})
	}
}

func TestAllClearNeedsCoverageAndSamples(t *testing.T) {
	stale := finding(findings.ConsumerSlow, "inspect-threads", "m1")
	stale.Stale = true
	for name, c := range map[string]struct {
		change        func(*Snapshot)
		members, help string
	}{
		"complete": {func(*Snapshot) {}, membersAlike, "help-keeping-up"},
		"no trail": {func(snap *Snapshot) { snap.NoTrail = "connection refused" }, membersAlike, "help-keeping-up"},
		"incomplete": {func(snap *Snapshot) { snap.Diagnosis.Coverage.Complete = false }, "members-no-signals",
			"help-no-signals"},
		"no summary":    {func(snap *Snapshot) { snap.Diagnosis.Summary = nil }, "members-unsure", "help-no-cause"},
		"not all timed": {func(snap *Snapshot) { snap.Diagnosis.Summary.Alike = false }, "members-unsure", "help-rates"},
		"falling back":  {func(snap *Snapshot) { snap.Diagnosis.Summary.Completions = 50 }, membersAlike, "help-rates"},
		"one timed": {func(snap *Snapshot) { snap.Diagnosis.Summary.Consumers = snap.Diagnosis.Summary.Consumers[:1] },
			"members-one-timed", "help-keeping-up"},
		"stale finding": {func(snap *Snapshot) { snap.Diagnosis = Diagnosis{Findings: []findings.Finding{stale}} },
			"members-no-signals", "help-no-signals"},
		"past range": {func(snap *Snapshot) { snap.NowMicros += 3600 * second }, "members-past", "help-past"},
	} {
		snap := healthySnapshot().withFindings()
		c.change(snap)
		if m, h := MembersOf(snap).Answer, helpOf(snap).Answer; m.Code != c.members || h.Code != c.help {
			t.Errorf("%s: got %s and %s", name, m.Code, h.Code)
		}
	}
}

func TestTheCheckListsAStaleFindingAsUnknown(t *testing.T) {
	snap := healthySnapshot().withFindings(finding(findings.ConsumerSlow, "inspect-threads", "m1"))
	snap.Diagnosis.Findings[0].Stale, snap.Diagnosis.Coverage.Complete = true, false
	r := Check(snap)
	i := slices.IndexFunc(r.Items, func(it Item) bool { return it.Finding == findings.ConsumerSlow })
	if r.Problems != 0 || i < 0 || r.Items[i].Verdict != Unknown {
		t.Errorf("%+v", r.Items)
	}
}

func TestCatchingUpIsAForecast(t *testing.T) {
	snap := behindSnapshot().withFindings(finding(findings.GroupSlow, "wait"))
	snap.Diagnosis.Summary.Completions = 180
	const want = "If the rates of the last 30 s continue, the group will catch up in about 2 min: " +
		"80/s arrived and 180/s were completed."
	if h := helpOf(snap); h.Answer.Text != want || h.CaughtUp/second != 120 {
		t.Errorf("%d µs: %s", h.CaughtUp, h.Answer.Text)
	}
}

func TestStoredReportsAreTranslated(t *testing.T) {
	snap := healthySnapshot().withFindings(finding(findings.ConsumerSlow, "inspect-threads", "m1"))
	data, err := json.Marshal(Check(snap))
	var r Report
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		t.Fatal(err)
	}
	chinese := catalog.Locale{Chinese: true}
	for _, it := range r.Items {
		for _, s := range []Sentence{it.Found, it.Next} {
			english := s.Text
			s.Localize(chinese)
			if s.Code != "" && (english == "" || s.Text == "" || s.Text == english) {
				t.Errorf("%s: %q is translated as %q", s.Code, english, s.Text)
			}
		}
	}
	// Earlier versions stored only formatted values, and had codes that no longer exist.
	for stored, want := range map[string]string{
		`{"code":"check-backlog","text":"x","values":{"lag":"1 204","time":"3 s"}}`: "堆积 1 204 条消息，最早的已等待 3 s。",
		`{"code":"help-keeps-up","text":"It is not too slow."}`:                     "It is not too slow.",
	} {
		var s Sentence
		if err := json.Unmarshal([]byte(stored), &s); err != nil {
			t.Fatal(err)
		}
		s.Localize(chinese)
		if s.Text != want {
			t.Errorf("got %q, want %q", s.Text, want)
		}
	}
}

func TestValuesStayFormatted(t *testing.T) {
	s := newSentence("check-backlog", "lag", 1204, "time", 3*second)
	if s.Values["lag"] != "1,204" || s.Values["time"] != "3 s" || s.Fields["time"] != "3000000" {
		t.Errorf("%+v", s)
	}
	f := finding(findings.ConsumerSlow, "inspect-threads", "m1")
	if s, ok := Blame(&f); !ok || s.Values["members"] != "m1" || s.Values["time"] != "3 s" ||
		s.Values["others"] != "≤ 20 ms" {
		t.Errorf("%+v", s)
	}
}

// A code without a template would be rendered as an empty sentence.
func TestEveryCodeHasATemplate(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	code := regexp.MustCompile(`"((?:members?|owners|help|topic|check|next)-[a-z-]*[a-z])"`)
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range code.FindAllStringSubmatch(string(source), -1) {
			other := slices.Contains([]string{"help-hot", "help-stranded", "members-fail"}, m[1]) // not templates
			if !strings.HasSuffix(name, "_test.go") && !other && !Section.Has(m[1]) {
				t.Errorf("%s: there is no template %s", name, m[1])
			}
		}
	}
}
