package findings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A shop is an application with three quiet groups, none of which has a history.
type shop struct {
	a       *Analyzer
	now     int64
	name    string
	waiting map[string]int64 // the store time of each group's one message
	in      Input
	woke    bool // HasNewAlerts was true in the bucket that run reported
}

var shopGroups = []string{"mail", "orders", "stock"}

func newShop() *shop {
	return &shop{a: NewAnalyzer(), now: 1_800_000_000 * second, name: "shop", waiting: map[string]int64{}}
}

// run advances the time, and returns how long it took until a finding was severe, or 0 if none was.
func (s *shop) run(d time.Duration, up bool) (severeAfter time.Duration) {
	app := &applications.Application{Name: s.name, Groups: shopGroups}
	if up {
		app.Instances = []applications.Instance{{Groups: shopGroups}}
		clear(s.waiting)
	}
	s.in.Brokers, s.in.Applications = []string{"b"}, applications.NewDirectory(true, app)
	for passed := ledger.Step; passed <= d; passed += ledger.Step {
		s.now += ledger.Step.Microseconds()
		f := ledger.Frame{Brokers: s.in.Brokers}
		for name, at := range s.waiting {
			f.Groups = append(f.Groups, ledger.Group{Name: name, State: &inspect.Group{ConsumeEnable: true, LastConsumed: 1},
				Queues: []ledger.Queue{{QueueRef: trail.QueueRef{Broker: "b", Topic: name, QueueID: ledger.AllQueues}, End: 1,
					Unacknowledged: 1, OldestMicros: at}}})
		}
		s.in.EndMicros, s.in.Frames = s.now, []ledger.Frame{f}
		s.a.Step(s.in)
		if r := s.a.Report(); severeAfter == 0 && len(r.Active) > 0 && r.Active[0].Severe() {
			severeAfter, s.woke = passed, s.a.HasNewAlerts()
		}
	}
	return severeAfter
}

func (s *shop) send(groups ...string) {
	for _, name := range groups {
		s.waiting[name] = s.now
	}
}

type onlyGroups []string

func (o onlyGroups) SeesGroup(name string) bool { return slices.Contains(o, name) }
func (o onlyGroups) SeesTopic(name string) bool { return slices.Contains(o, name) }

func TestAnApplicationThatGoesDownIsOneFinding(t *testing.T) {
	s := newShop()
	s.in.Groups = map[string]Expectation{"mail": {DeadlineMillis: time.Hour.Milliseconds()}}
	s.run(2*time.Minute, true)
	s.run(10*time.Second, false)
	s.send(shopGroups...)
	if after := s.run(2*time.Minute, false); after == 0 || after > 85*time.Second || !s.woke || s.a.HasNewAlerts() {
		t.Fatalf("it was severe after %v", after)
	}
	check := func(when string) {
		t.Helper()
		all := s.a.Report().Active
		if len(all) != 4 || all[0].Code != ApplicationDown || all[0].Severity != Critical || all[0].Application != "shop" || all[0].Backlog != 3 {
			t.Fatalf("%s: got %+v", when, all)
		}
		for _, f := range all[1:] {
			if f.PartOf != all[0].ID || f.Code != NoConsumers || (f.Alert == AlertOffline) == (f.Groups[0] == "mail") {
				t.Errorf("%s: got %+v", when, f)
			}
		}
		for _, f := range all {
			f.Claims = nil
			(&world{t: t}).check(f)
			if f.Localize(catalog.Locale{}); f.Code == ApplicationDown && f.Next.Page != "/applications/shop" {
				t.Errorf("%s: got the next step %+v", when, f.Next)
			}
		}
	}
	check("at first")

	saved := s.a.Save()
	s.a, s.now = NewAnalyzer(), s.now+60*second
	if err := s.a.Load(saved); err != nil {
		t.Fatal(err)
	}
	s.run(time.Minute, false)
	check("after a restart")

	if got := s.a.Report().Restrict(onlyGroups{"mail", "stock"}).Active; len(got) != 3 || got[0].Backlog != 2 || slices.Contains(got[0].Groups, "orders") {
		t.Errorf("a team sees %+v", got)
	}
	s.run(time.Minute, true)
	if got := s.a.Report().Active; len(got) > 0 {
		t.Errorf("after its return: got %+v", got)
	}
}

func TestAnApplicationsUsualBreaksStayQuiet(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*shop)
		away   time.Duration
	}{
		"it stops before the next release starts": {func(s *shop) { s.run(time.Hour, true) }, 85 * time.Second},
		"it is a short job":                       {func(s *shop) { s.run(time.Minute, true) }, 4 * time.Minute},
		"it scaled to zero":                       {func(s *shop) { s.run(time.Hour, true); s.run(2*time.Minute, false) }, 4 * time.Minute},
		"it is a long job that runs every night": {func(s *shop) {
			s.run(time.Minute, true)
			s.run(22*time.Hour, false)
			s.run(2*time.Hour, true)
		}, 4 * time.Minute},
		"it is a job that first ran on an old backlog": {func(s *shop) {
			s.send("orders")
			s.run(20*time.Minute, false)
			s.run(10*time.Minute, true)
		}, 4 * time.Minute},
	} {
		s := newShop()
		c.before(s)
		s.send("mail", "stock")
		if after := s.run(c.away, false); after > 0 {
			t.Errorf("%s: severe after %v: %+v", name, after, s.a.Report().Active)
		}
	}
}

func TestARenamedApplicationIsNotDown(t *testing.T) {
	s := newShop()
	s.run(time.Hour, true)
	s.name = "store"
	s.run(time.Minute, true)
	if len(s.a.Applications) != 1 || s.a.applicationOf["mail"].name != "store" {
		t.Errorf("got %v", s.a.Applications)
	}
}

func TestAnApplicationThatHangsIsOneCause(t *testing.T) {
	for _, otherWorks := range []bool{false, true} {
		w := newWorld(t)
		groups := []string{"billing", "other"}
		w.applications = applications.NewDirectory(true,
			&applications.Application{Name: "shop", Instances: []applications.Instance{{Groups: groups}}})
		w.run(5 * time.Minute)
		w.takes = always(forever)
		for range 2 * time.Minute / ledger.Step {
			if otherWorks {
				w.analyzer.group("other").Active, w.analyzer.group("other").succeeded = w.now, w.now
			}
			w.run(ledger.Step)
		}
		f := w.active(KindPace)
		since := f.ApplicationSince()
		if f.Alert != AlertStalled || f.Application != "shop" || (since == 0) != otherWorks {
			t.Fatalf("another group works: %v: got %+v", otherWorks, f)
		}

		w.online, w.applications = nil, applications.NewDirectory(true) // its connections expire
		w.run(2 * time.Minute)
		if f := w.active(KindPace); f.Cause.Code != "application-gone" || (f.ApplicationSince() == since) == otherWorks {
			t.Errorf("another group worked: %v: got %+v", otherWorks, f)
		}
	}
}

func TestAnOldStallDoesNotHideAnOutage(t *testing.T) {
	w := newWorld(t)
	w.applications = applications.NewDirectory(true,
		&applications.Application{Name: "shop", Instances: []applications.Instance{{Groups: []string{"billing", "other"}}}})
	w.run(5 * time.Minute)
	w.takes = always(forever)
	w.run(20 * time.Minute)
	stopped := w.now
	w.online, w.applications = nil, applications.NewDirectory(true)
	w.run(2 * time.Minute)
	if f := w.active(KindPace); f.ApplicationSince() != stopped {
		t.Errorf("the outage began at %d, got %+v", stopped, f)
	}
}

// renamed is a reader who knows the applications by other names.
type renamed struct {
	visible
	names map[string]string
}

func (r renamed) ApplicationName(name string) string { return r.names[name] }

func TestRestrictRenamesApplications(t *testing.T) {
	var r Report
	for _, group := range []string{"a", "b"} {
		f := Finding{ID: group, Code: NoConsumers, Groups: []string{group}, Application: "secret",
			Values: map[string]string{"application": "secret", "downSince": "1"}}
		r.Active = append(r.Active, *f.note("ran-steadily", applicationPage("secret")))
	}
	for shown, want := range map[string]int{"a": 3, "": 2} {
		got := r.Restrict(renamed{visible{"a", "b"}, map[string]string{"secret": shown}}).Active
		if text := fmt.Sprintf("%+v", got); len(got) != want || strings.Contains(text, "secret") {
			t.Errorf("shown as %q: got %s", shown, text)
		}
	}
}

func TestAnOutageFollowsTheApplicationsNewName(t *testing.T) {
	s := newShop()
	s.run(time.Hour, true)
	s.send(shopGroups...)
	s.run(2*time.Minute, false)
	s.name = "store"
	s.run(ledger.Step, false)
	all := s.a.Report().Active
	if len(all) != 4 || all[0].Severity != Critical || slices.ContainsFunc(all, func(f Finding) bool { return f.Application != "store" }) {
		t.Errorf("got %+v", all)
	}
}

func TestASplitApplicationHasOnlyItsOwnGroups(t *testing.T) {
	both := []applications.Instance{{Groups: []string{"mail", "stock"}}}
	got := runningIn(applications.NewDirectory(true, &applications.Application{Name: "a", Groups: []string{"mail"}, Instances: both},
		&applications.Application{Name: "b", Groups: []string{"stock"}, Instances: both}))
	if fmt.Sprint(got) != "[{a [mail]} {b [stock]}]" {
		t.Errorf("got %v", got)
	}
}
