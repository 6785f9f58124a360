package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
)

// owner makes a team the owner of a consumer group.
type owner struct{ group, team string }

func loadPolicy(t testing.TB, objects ...any) *policy.Policy {
	t.Helper()
	var edits []registry.Edit
	for _, o := range objects {
		var e registry.Edit
		switch v := o.(type) {
		case policy.Rule:
			e.Kind, e.Name = policy.KindRule, v.Name
		case policy.Receiver:
			e.Kind, e.Name = policy.KindReceiver, v.Name
		case policy.Silence:
			e.Kind, e.Name = policy.KindSilence, v.Name
		case teamRule:
			e.Kind, e.Name, e.Team, o = policy.KindRule, v.Name, v.team, v.Rule
		case team:
			e.Kind, e.Name, o = registry.KindTeam, v.name, v.Team
		case owner:
			e.Kind, e.Name, o = registry.KindGroup, v.group, registry.Info{Team: v.team}
		}
		e.Spec, _ = json.Marshal(o)
		edits = append(edits, e)
	}
	s, err := (&registry.State{}).Apply(&registry.Change{Edits: edits}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	p := policy.Load(s)
	if len(p.Invalid) > 0 {
		t.Fatal(p.Invalid)
	}
	return p
}

// lagging returns an online group whose oldest message in a topic has the given age.
func lagging(name, topic string, backlog int64, age time.Duration) Group {
	return Group{Group: inspect.Group{Name: name, Online: true, Consistent: true, LagMessages: backlog,
		OldestWaiting: time.Now().Add(-age).UnixMilli(), Subscriptions: []inspect.Subscription{{Topic: topic}}}}
}

// site is a cluster with a policy and recording receivers. Tests change it only while the Runner is idle.
type site struct {
	*fixture
	deadline.Trail
	runner   *Runner
	policy   *policy.Policy
	snapshot Snapshot
	search   func(context.Context, trail.Query) trail.Matches
}

func (s *site) Snapshot(context.Context, func(string) bool) (*Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	snapshot := s.snapshot
	snapshot.At = time.Now()
	return &snapshot, nil
}

func (s *site) AddEvidence(context.Context, *Alert, *Frozen) {}

func (s *site) Search(ctx context.Context, q trail.Query) (trail.Matches, error) {
	s.mu.Lock()
	search := s.search
	s.mu.Unlock()
	return search(ctx, q), nil
}

type recorder struct {
	*fixture
	name string
}

func (r recorder) Name() string { return r.name }

func (r recorder) Send(_ context.Context, alerts []Alert) error {
	var all []string
	for _, a := range alerts {
		all = append(all, a.Labels["consumer_group"]+" "+string(a.State))
	}
	slices.Sort(all)
	r.set(func() {
		r.sent = append(r.sent, fmt.Sprintf("%v %s: %s", time.Since(r.began), r.name, strings.Join(all, ", ")))
	})
	return nil
}

// withSite runs a test in virtual time. The first evaluation that sees the site's state is after 10 s.
func withSite(t *testing.T, settings []Setting, test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) {
		s, disk := &site{fixture: newFixture(), policy: &policy.Policy{}}, vfs.NewMem()
		s.runner = Start(Options{Settings: settings, Source: s, Trail: s, FS: disk, File: "book", Every: 10 * time.Second,
			Log:    slog.New(slog.DiscardHandler),
			Policy: func() (p *policy.Policy) { s.set(func() { p = s.policy }); return p },
			Open:   func(r *policy.Route) (Receiver, error) { return recorder{s.fixture, r.Name}, nil }})
		defer s.runner.Close()
		synctest.Wait()
		test(t, s)
	})
}

func (s *site) wantFiring(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, a := range s.runner.View().Alerts {
		if a.State == Firing {
			got = append(got, fmt.Sprintf("%s %s", a.Severity(), a.Summary(catalog.Locale{})))
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("firing:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func (s *site) wantNoData(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, r := range s.runner.View().Rules {
		got = append(got, r.NoData)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got missing data %q, want %q", got, want)
	}
}

func TestOverrides(t *testing.T) {
	withSite(t, []Setting{{Rule: "group-late", Threshold: 300}}, func(t *testing.T, s *site) {
		override := func(name string, r policy.Rule) policy.Rule {
			r.Name, r.Type, r.BuiltIn = name, policy.TypeOverride, "group-late"
			return r
		}
		s.set(func() {
			s.policy = loadPolicy(t, owner{"pay", "shop"}, owner{"pay-batch", "shop"},
				override("a", policy.Rule{Group: "pay-*", Threshold: "1h"}),
				override("b", policy.Rule{Team: "shop", Threshold: "1m", Severity: "critical"}),
				override("c", policy.Rule{Topic: "logs", Off: true}),
				override("d", policy.Rule{Group: "patient", Hold: "1h"}))
			s.snapshot.Groups = []Group{lagging("pay", "orders", 1, 110*time.Second),
				lagging("pay-batch", "orders", 1, 590*time.Second), lagging("plain", "orders", 1, 590*time.Second),
				lagging("fresh", "orders", 1, 110*time.Second), lagging("archive", "logs", 1, time.Hour),
				lagging("patient", "orders", 1, time.Hour)}
		})
		after(10 * time.Second)
		s.wantFiring(t, "critical The oldest message that pay has not acknowledged is 2 min old (threshold 1 min)",
			"major The oldest message that plain has not acknowledged is 10 min old (threshold 5 min)")
	})
}

func TestSignalAndFindingRules(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		signal := func(name, threshold string) policy.Rule {
			return policy.Rule{Name: name, Type: policy.TypeSignal, Signal: name, Threshold: threshold}
		}
		s.set(func() {
			s.policy = loadPolicy(t, signal("arrival-rate", "40"), signal("backlog", "100"), signal("failure-share", "20%"),
				policy.Rule{Name: "finding", Type: policy.TypeFinding, Topic: "orders", Severity: "critical"},
				signal("silence", "5m"))
			s.snapshot = Snapshot{SignalsComplete: true,
				Groups: []Group{lagging("billing", "orders", 101, 0), lagging("mail", "news", 100, 0)},
				Topics: []inspect.Topic{{Name: "news", LastStored: time.Now().Add(-590 * time.Second).UnixMilli()},
					{Name: "orders", LastStored: time.Now().UnixMilli()}, {Name: "unused"}},
				Rates: map[string]findings.Summary{
					"billing": {Arrivals: 50, Consumers: []findings.ConsumerSummary{{Completions: 1, FailureShare: 1}, {Completions: 3}}},
					"mail":    {Arrivals: 1, Consumers: []findings.ConsumerSummary{{Completions: 0.1, FailureShare: 1}}}}}
			for _, group := range []string{"billing", "mail"} {
				s.snapshot.Findings = append(s.snapshot.Findings, findings.Finding{Code: findings.NoConsumers,
					Severity: findings.Critical, Groups: []string{group}, Values: map[string]string{"group": group}})
			}
		})
		after(10 * time.Second)
		all := []string{"critical billing: no consumer is online.",
			"major 25% of the recent attempts of billing failed (threshold 20%)",
			"major Messages arrive for billing at 50 per second (threshold 40)",
			"major The backlog of billing is 101 messages (threshold 100)",
			"major news has received no message for 10 min (threshold 5 min)"}
		s.wantFiring(t, all...)
		s.wantNoData(t, "", "", "", "", "")

		s.set(func() { s.snapshot = Snapshot{Partial: true, Groups: []Group{lagging("billing", "orders", 150, 0)}} })
		after(time.Minute)
		s.wantFiring(t, all...)
		s.wantNoData(t, NoDataSignals, NoDataNodes, NoDataSignals, NoDataSignals, NoDataNodes)

		s.set(func() { s.policy = &policy.Policy{} })
		after(10 * time.Second)
		s.wantFiring(t)
	})
}

// A rule that matches every group keeps its existing alerts, counts the rest, and leaves room for built-in alerts.
func TestUserRulesAreLimited(t *testing.T) {
	withSite(t, []Setting{{Rule: "group-late", Threshold: 300}}, func(t *testing.T, s *site) {
		var all []any
		for i := range 12 {
			all = append(all, policy.Rule{Name: fmt.Sprint("r", i), Type: "signal", Signal: "backlog", Threshold: "0"})
		}
		setGroups := func(backlog func(i int64) int64, age time.Duration) {
			var groups []Group
			for i := range int64(300) {
				groups = append(groups, lagging(fmt.Sprint("g", i), "orders", backlog(i), age))
			}
			s.set(func() { s.snapshot.Groups = groups })
			after(10 * time.Second)
		}
		s.set(func() { s.policy = loadPolicy(t, all...) })
		setGroups(func(i int64) int64 { return 1 + i }, 0)
		setGroups(func(i int64) int64 { return 1000 - i }, time.Hour)
		v := s.runner.View()
		if builtIn, first := v.Rules[0], v.Rules[1]; builtIn.Firing != maxPerRule || first.Firing != maxPerRule ||
			first.Omitted != 300-maxPerRule || len(v.Alerts) != maxUserActive+maxPerRule {
			t.Errorf("got %d alerts, and rules %+v and %+v", len(v.Alerts), builtIn, first)
		}
	})
}

func TestTrailRules(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		rule := func(topic string) policy.Rule {
			return policy.Rule{Name: topic, Type: "trail", Event: "dead-lettered", Topic: topic, Tag: "refund", Window: "1m",
				Threshold: "10"}
		}
		var slowQueries sync.Map
		answer := func(count uint64, gaps ...trail.Gap) {
			s.set(func() {
				s.search = func(ctx context.Context, q trail.Query) trail.Matches {
					if q.Topic == "huge" {
						slowQueries.Store(q.ToMicros, true)
						<-ctx.Done()
						return trail.Matches{Answer: trail.Failed}
					}
					if q.State != trail.StateDead || q.Tag != "refund" || q.ToMicros-q.FromMicros != 60e6 {
						t.Errorf("got query %+v", q)
					}
					return trail.Matches{Histogram: []trail.Bucket{{Count: 1}, {Count: count - 1}},
						Messages: []trail.Message{{Keys: []string{"order-1"}}},
						Coverage: trail.Coverage{FromMicros: q.FromMicros, ToMicros: q.ToMicros, Gaps: gaps}}
				}
			})
			after(20 * time.Second)
		}
		s.set(func() { s.policy = loadPolicy(t, rule("huge"), rule("orders")) })
		answer(11)
		const firing = "major 11 messages of orders tagged refund were dead-lettered in 1m (threshold 10)"
		s.wantFiring(t, firing)
		s.wantNoData(t, NoDataTrailDown, "")
		if f := s.runner.View().Alerts[0].Frozen; len(f.Examples) != 1 || f.Examples[0].Keys != "order-1" {
			t.Errorf("got evidence %+v, want the key order-1", f)
		}
		answer(1, trail.Gap{Code: trail.GapLost, ToMicros: time.Now().Add(time.Hour).UnixMicro()})
		s.wantFiring(t, firing)
		s.wantNoData(t, NoDataTooSlow, NoDataTrailGap)
		answer(10, trail.Gap{Code: trail.GapTruncated}) // only the list of examples is cut short
		s.wantFiring(t)
		s.wantNoData(t, NoDataTooSlow, "")
		n := 0
		for range slowQueries.Range {
			n++
		}
		if n != 2 {
			t.Errorf("the slow rule was queried %d times, want 2", n)
		}
	})
}

func TestDeadLettersOfAGroupAreSelectedByTheirTopic(t *testing.T) {
	q := TrailQuery(&policy.Rule{Event: policy.EventDeadLettered, Topic: "orders", Group: "billing"}, time.Now(), time.Now())
	if q.Group != "" || q.StoredIn != "%DLQ%billing" || q.Topic != "orders" {
		t.Errorf("got query %+v", q)
	}
}

var anyBacklog = policy.Rule{Name: "backlog", Type: "signal", Signal: "backlog", Threshold: "0"}

func TestRoutingGroupingAndRepeats(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		s.set(func() {
			s.policy = loadPolicy(t, anyBacklog, owner{"a", "shop"}, owner{"b", "shop"}, owner{"c", "mail"},
				policy.Receiver{Name: "shop", Match: policy.Match{Teams: []string{"shop"}}, GroupWait: "30s", Repeat: "5m"},
				policy.Receiver{Name: "pager", Match: policy.Match{Severities: []string{"critical"}}},
				policy.Receiver{Name: "mail", Match: policy.Match{Labels: map[string]string{"consumer_group": "c*"}}})
			s.snapshot.Groups = []Group{lagging("a", "t", 1, 0)}
		})
		after(10 * time.Second)
		s.set(func() {
			s.snapshot.Groups = append(s.snapshot.Groups, lagging("b", "t", 1, 0), lagging("c", "t", 1, 0))
		})
		after(6 * time.Minute)
		for _, a := range s.runner.View().Alerts {
			if a.Labels["consumer_group"] == "a" {
				if err := s.runner.Do(t.Context(), &Action{ID: a.ID, Do: DoAcknowledge}); err != nil {
					t.Fatal(err)
				}
			}
		}
		after(5 * time.Minute)
		s.set(func() { s.snapshot.Groups = nil })
		after(time.Minute)
		wantSent(t, s.fixture, "20s mail: c firing", "40s shop: a firing, b firing", "5m40s shop: a firing, b firing",
			"10m40s shop: b firing", "11m20s mail: c resolved", "11m50s shop: a resolved, b resolved")
	})
}

func TestSilenceDelaysNotification(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		s.set(func() {
			s.policy = loadPolicy(t, anyBacklog, owner{"a", "shop"}, policy.Receiver{Name: "all"},
				policy.Silence{Name: "migration", Reason: "planned", Match: policy.Match{Teams: []string{"shop"}},
					Until: time.Now().Add(time.Hour).UnixMilli()})
			s.snapshot.Groups = []Group{lagging("a", "t", 1, 0), lagging("b", "t", 1, 0)}
		})
		after(time.Minute)
		alerts := s.runner.View().Alerts
		a := alerts[slices.IndexFunc(alerts, func(a Alert) bool { return a.Team == "shop" })]
		if err := s.runner.Do(t.Context(), &Action{ID: a.ID, Do: DoUnmute}); err != ErrSilenced || a.Muted.Silence != "migration" {
			t.Errorf("got %v for an alert with the mute %+v", err, a.Muted)
		}
		after(time.Hour)
		wantSent(t, s.fixture, "10s all: b firing", "1h0m0s all: a firing")
	})
}

func TestATopicSelectsTheAlertsOfItsGroups(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		topic := func(name string) policy.Match { return policy.Match{Labels: map[string]string{"topic": name}} }
		s.set(func() {
			s.policy = loadPolicy(t, anyBacklog, policy.Receiver{Name: "all"}, policy.Receiver{Name: "shop", Match: topic("orders"), GroupWait: "30s"},
				policy.Silence{Name: "load-test", Reason: "planned", Match: topic("clicks"), Until: time.Now().Add(time.Hour).UnixMilli()})
			both := lagging("both", "orders", 1, 0)
			both.Subscriptions = append(both.Subscriptions, inspect.Subscription{Topic: "clicks"})
			s.snapshot.Groups = []Group{both, lagging("counter", "clicks", 1, 0)}
		})
		after(time.Minute)
		wantSent(t, s.fixture, "10s all: both firing", "40s shop: both firing")
	})
}

func TestASilenceOfOneTopicEndsWhenAnotherFallsBehind(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		behindIn := func(topics ...string) {
			g := lagging("both", "clicks", 1, 0)
			for _, topic := range topics {
				g.Queues = append(g.Queues, inspect.GroupQueue{Topic: topic, Lag: 1})
			}
			s.snapshot.Groups = []Group{g}
		}
		s.set(func() {
			s.policy = loadPolicy(t, anyBacklog, policy.Receiver{Name: "all"}, policy.Silence{Name: "load-test", Reason: "planned",
				Match: policy.Match{Labels: map[string]string{"topic": "clicks"}}, Until: time.Now().Add(time.Hour).UnixMilli()})
			behindIn("clicks")
		})
		after(time.Minute)
		wantSent(t, s.fixture)
		s.set(func() { behindIn("clicks", "orders") })
		after(time.Minute)
		wantSent(t, s.fixture, "1m10s all: both firing")
	})
}

// BenchmarkUserRules measures one evaluation of the built-in rules and 1,000 user rules, for 10,000 consumer groups that
// are all above the thresholds. In "everything", each rule also selects every group. It includes the sample for
// previews, which only one evaluation a minute takes.
func BenchmarkUserRules(b *testing.B) {
	for name, pattern := range map[string]func(int) string{
		"ten-groups-each": func(i int) string { return fmt.Sprintf("group-%03d*", i) },
		"everything":      func(int) string { return "group-*" },
	} {
		b.Run(name, func(b *testing.B) {
			var all []any
			for i := range 1000 {
				all = append(all, policy.Rule{Name: fmt.Sprint("r", i), Type: "signal", Signal: []string{"backlog", "age"}[i%2],
					Group: pattern(i), Threshold: "10"})
			}
			var groups []Group
			for i := range 10_000 {
				groups = append(groups, lagging(fmt.Sprintf("group-%04d", i), "orders", int64(100+i), time.Minute))
			}
			p, book, trends := loadPolicy(b, all...), NewBook(nil, 0, nil), NewTrends()
			settings := withPolicy(Defaults(), p)
			book.configure(settings, p)
			var past history
			for b.Loop() {
				s := &Snapshot{At: time.Now(), Groups: groups, Policy: p}
				trends.begin(s.At)
				past.record(&evaluation{Snapshot: s, trends: trends}, s.At)
				book.Step(s.At, append(Evaluate(s, trends, settings), evaluateUserRules(s, p, book.activeLabels())...))
				if v := book.view(); len(v.Alerts) < maxUserActive {
					b.Fatalf("got %d alerts, want at least %d", len(v.Alerts), maxUserActive)
				}
			}
		})
	}
}

func TestPendingAlertsAreShownByTheHoldTimeOfTheirOverride(t *testing.T) {
	withSite(t, []Setting{{Rule: "group-late", Threshold: 300, Hold: time.Hour}}, func(t *testing.T, s *site) {
		s.set(func() {
			s.policy = loadPolicy(t, policy.Rule{Name: "o", Type: "override", BuiltIn: "group-late", Group: "pay", Hold: "2m"})
			s.snapshot.Groups = []Group{lagging("pay", "orders", 1, time.Hour), lagging("plain", "orders", 1, time.Hour)}
		})
		after(time.Minute)
		if pending := s.runner.View().Rules[0].Pending; pending != 1 {
			t.Errorf("%d pending alerts are shown, want 1", pending)
		}
	})
}

func TestRecreatedReceiverIsSentTheFiringAlerts(t *testing.T) {
	withSite(t, []Setting{{Rule: "group-late", Threshold: 300}}, func(t *testing.T, s *site) {
		hook := policy.Receiver{Name: "hook", Type: "webhook"}
		for _, p := range []*policy.Policy{loadPolicy(t, hook), {}, loadPolicy(t, hook)} {
			s.set(func() { s.policy, s.snapshot.Groups = p, []Group{lagging("pay", "orders", 1, time.Hour)} })
			after(10 * time.Second)
		}
		if want := []string{"10s hook: pay firing", "30s hook: pay firing"}; !slices.Equal(s.sent, want) {
			t.Errorf("sent %q, want %q", s.sent, want)
		}
	})
}
