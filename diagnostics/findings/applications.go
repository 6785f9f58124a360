package findings

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/applications"
)

// This file follows the applications, to attribute the groups that lose their consumers together to one cause.
//
// Each group keeps its own finding and its own alert, so that rules, routes and silences for groups apply. Those findings name
// the application, and a Report lists them beneath one that sums them up.

// A runningApplication is one that has an instance.
type runningApplication struct {
	Name   string
	Groups []string // the consumer groups that its instances are members of, sorted
}

func runningIn(d *applications.Directory) (all []runningApplication) {
	for _, app := range d.All() {
		groups := []string{}
		for i := range app.Instances {
			groups = append(groups, app.Instances[i].Groups...)
		}
		// The instances of an application that an operator has split are also members of the other part's groups.
		groups = slices.DeleteFunc(groups, func(name string) bool {
			owners := d.AllOfGroup(name)
			return len(owners) > 0 && !slices.Contains(owners, app)
		})
		if len(app.Instances) > 0 {
			slices.Sort(groups)
			all = append(all, runningApplication{app.Name, slices.Compact(groups)})
		}
	}
	return all
}

// An application holds the history of an inferred application. Its exported fields are stored.
type application struct {
	// Groups holds its consumer groups, each with the time at which it dropped the group, or 0. A process leaves its groups
	// some time before it disconnects.
	Groups map[string]int64 `json:"groups"`
	// Up and Seen are the first and the last bucket of its latest run, and Away is the length of the absence before that.
	Up   int64         `json:"up"`
	Seen int64         `json:"seen"`
	Away time.Duration `json:"away,omitzero"`
	Down bool          `json:"down,omitzero"` // it has no instance
	// Outage reports that it is down, and that this is not one of its usual breaks.
	Outage bool `json:"outage,omitzero"`
	// Stalled is when it stopped acknowledging in all its groups, if that has raised an alert, and otherwise 0. An instance whose host
	// has failed also looks like that until its connections expire.
	Stalled int64 `json:"stalled,omitzero"`

	name     string
	listed   []string // runningApplication.Groups, when it last changed
	dropping bool     // some of Groups are not in listed
}

// followApplications updates the applications from a directory. It must be called before the bucket's frames are
// ingested, so that a new application's groups still have the backlog that it found.
func (a *Analyzer) followApplications(d *applications.Directory) {
	regroup := false
	if d != a.directory {
		regroup = a.followCorrections(d)
		a.directory, a.running = d, runningIn(d)
	}
	for i := range a.running {
		regroup = a.noteRunning(&a.running[i]) || regroup
	}
	settled := d.Complete() && span(a.watched, a.Now) >= JoinWithin // after a gap, clients need time to reconnect
	for name, app := range a.Applications {
		switch {
		case span(app.Seen, a.Now) > historyDays*day || len(app.Groups) == 0:
			delete(a.Applications, name)
			regroup = true
		case app.Seen == a.Now && app.Stalled > 0 && !a.isSilent(app):
			app.Stalled = 0
		case app.Seen != a.Now && (app.Down || settled):
			app.Down = true
			app.Outage = app.Outage || a.isOutage(app)
		}
	}
	if regroup {
		a.assignGroups()
	}
}

// followCorrections applies an operator's changes to the applications that are down, and reports whether there were any. d is
// the next directory. Running applications are skipped, because noteRunning updates their groups.
func (a *Analyzer) followCorrections(d *applications.Directory) (changed bool) {
	for _, name := range slices.Sorted(maps.Keys(a.Applications)) {
		app := a.Applications[name]
		if !app.Down {
			continue
		}
		removed := a.directory.Find(name) != nil && d.Find(name) == nil
		for group := range app.Groups {
			owner := d.OfGroup(group)
			moved := owner != nil && owner.Name != name
			if moved && len(owner.Instances) == 0 {
				a.successor(app, owner.Name).Groups[group] = 0
			}
			if moved || removed {
				delete(app.Groups, group)
				changed = true
			}
		}
	}
	return changed
}

// successor returns the application of the given name. If that is new, it continues the history of app, without its groups.
func (a *Analyzer) successor(app *application, name string) *application {
	if a.Applications[name] == nil {
		next := *app
		next.name, next.Groups, next.listed = name, map[string]int64{}, nil
		a.Applications[name] = &next
	}
	return a.Applications[name]
}

// noteRunning records that an application has an instance, and reports whether its groups have changed.
func (a *Analyzer) noteRunning(in *runningApplication) (changed bool) {
	app := a.Applications[in.Name]
	switch {
	case app == nil && len(in.Groups) == 0:
		return false
	case app == nil && len(a.Applications) >= maxApplications:
		a.limited = a.Now
		return false
	case app == nil:
		app = &application{name: in.Name, Groups: map[string]int64{}, Up: a.Now, Away: a.longestWait(in.Groups)}
		a.Applications[in.Name] = app
	case app.Down && span(app.Seen, a.Now) > JoinWithin: // a quick restart does not end a run
		app.Up, app.Away = a.Now, span(app.Seen, a.Now)
	}
	if changed = app.Down; changed {
		app.Stalled = 0
	}
	app.Seen, app.Down, app.Outage = a.Now, false, false
	if app.listed != nil && !app.dropping && slices.Equal(app.listed, in.Groups) {
		return changed
	}
	app.listed, app.dropping = in.Groups, false
	for name, dropped := range app.Groups {
		if _, listed := slices.BinarySearch(in.Groups, name); listed {
			continue
		}
		app.Groups[name], app.dropping = cmp.Or(dropped, a.Now), true
		if span(app.Groups[name], a.Now) > lookBack {
			delete(app.Groups, name)
		}
	}
	for _, name := range in.Groups {
		app.Groups[name] = 0
	}
	return true
}

// longestWait returns the age of the oldest message that waits for one of the groups.
func (a *Analyzer) longestWait(groups []string) (longest time.Duration) {
	for _, name := range groups {
		if g := a.Groups[name]; g != nil {
			longest = max(longest, span(cmp.Or(g.oldestQueued(), a.Now), a.Now))
		}
	}
	return longest
}

// assignGroups gives each group to the application that was last its member. An application that has been renamed thus loses
// all its groups, and is forgotten.
func (a *Analyzer) assignGroups() {
	a.applicationOf = map[string]*application{}
	for _, app := range slices.SortedFunc(maps.Values(a.Applications), func(x, y *application) int {
		return cmp.Or(cmp.Compare(y.Seen, x.Seen), cmp.Compare(x.name, y.name))
	}) {
		for name, dropped := range app.Groups {
			switch other := a.applicationOf[name]; {
			case other == nil || other.Groups[name] != 0 && dropped == 0 && app.Seen == a.Now:
				a.applicationOf[name] = app
			case app.Seen < other.Seen:
				delete(app.Groups, name)
			}
		}
	}
}

// isOutage reports whether an application that is down should be back by now. That is not so for a job, whose runs are short
// compared with its breaks, nor for an application that scaled to zero, which leaves while it has nothing to do.
func (a *Analyzer) isOutage(app *application) bool {
	if !app.ranSteadily() || span(max(app.Seen, a.watched), a.Now) < minOffline {
		return false
	}
	for name := range app.Groups {
		g := a.Groups[name]
		if g == nil || g.Owes == 0 || !g.offline() || !g.followsApplication() {
			continue
		}
		hadWork := span(app.Seen, g.Owes) <= lookBack
		if hadWork && span(g.Owes, a.Now) >= max(minSilence, g.usualBreak()) {
			return true
		}
	}
	return false
}

// isSilent reports whether none of an application's groups has had a success for long enough to be noticed.
func (a *Analyzer) isSilent(app *application) bool {
	for name := range app.Groups {
		if g := a.Groups[name]; g != nil && span(g.succeeded, a.Now) <= noticeAfter {
			return false
		}
	}
	return true
}

// shareStall marks the findings of a stalled group as a symptom of its application, if all of that is silent. app may be nil.
func (a *Analyzer) shareStall(found []*Finding, app *application) {
	for _, f := range found {
		stalled := f.Severe() && (f.Alert == AlertStalled || f.Alert == AlertBlocked)
		if stalled && app != nil && len(app.Groups) > 1 && a.isSilent(app) {
			app.Stalled = cmp.Or(app.Stalled, f.SinceMicros)
			f.note("application-silent", applicationPage(app.name), "applicationSince", app.Stalled)
		}
	}
}

// expireWithin is how long the connections of an instance whose host has failed may stay open.
const expireWithin = 5 * time.Minute

// failedAt returns the start time of the application's outage. A stall counts as the start only if the last instance
// disconnected within expireWithin of it; an older stall is a separate incident.
func (app *application) failedAt() int64 {
	if app.Stalled > 0 && span(app.Stalled, app.Seen) <= expireWithin {
		return app.Stalled
	}
	return app.Seen
}

func (app *application) ranSteadily() bool {
	return span(app.Up, app.Seen) >= min(max(minSteady, bigChange*app.Away), maxSteady)
}

func notifiesOffline(f *Finding) bool { return f.Severe() && f.Alert == AlertOffline }

// followsApplication reports whether an outage of the group's application overrides the group's deadline.
func (g *group) followsApplication() bool {
	return g.unused == "" && !g.expected.Idle && g.expected.DeadlineMillis == 0
}

// usualBreak returns how long the group's history allows its messages to wait.
func (g *group) usualBreak() time.Duration { return max(g.Silence.limit(0), g.Wait.limit(0)) }

// blameApplication sets the cause of a NoConsumers finding to app, which is down. During an outage, it also makes the finding
// critical before the group's deadline, which can be long for a quiet group. f may be nil.
func (g *group) blameApplication(f *Finding, app *application) {
	if f == nil || f.Code != NoConsumers {
		return
	}
	f.because(Confirmed, "application-gone", "downSince", app.Seen, "applicationSince", app.failedAt())
	if app.Outage && g.followsApplication() && span(g.Owes, g.now) > g.usualBreak() {
		f.Evidence = slices.DeleteFunc(f.Evidence, func(s Statement) bool { return s.Code == "deadline-default" || s.Code == "silence-learned" })
		f.note("ran-steadily", applicationPage(app.name), "ranFor", span(app.Up, app.Seen)).harms(stoppedWork, AlertOffline)
		g.outage = true // its waits must not be learned
	}
}

// nameApplication adds the name of a group's application to its findings. app and some findings may be nil.
func nameApplication(found []*Finding, app *application) {
	for _, f := range found {
		if f != nil && app != nil {
			f.set("application", app.name).Application = app.name
		}
	}
}

func applicationPage(name string) string { return "/applications/" + url.PathEscape(name) }

// downSince returns when the finding's application lost its last instance, or 0 if that is not the finding's cause.
func (f *Finding) downSince() int64 { return f.number("downSince") }

// ApplicationSince returns when the finding's whole application went down or silent, or 0 if it has not.
func (f *Finding) ApplicationSince() int64 { return f.number("applicationSince") }

// byApplication ranks active findings. Two or more that have one application as their cause follow a finding that sums them up.
// It replaces any such findings that all has, and may modify all.
func byApplication(all []Finding) []Finding {
	all = slices.DeleteFunc(all, func(f Finding) bool { return f.Code == ApplicationDown })
	slices.SortFunc(all, func(a, b Finding) int { return rank(&a, &b) })
	parts := map[string][]Finding{} // by application
	for i := range all {
		if all[i].PartOf = ""; all[i].downSince() > 0 && all[i].Application != HiddenName {
			parts[all[i].Application] = append(parts[all[i].Application], all[i])
		}
	}
	maps.DeleteFunc(parts, func(_ string, some []Finding) bool { return len(some) < 2 })
	if len(parts) == 0 {
		return all
	}
	all = slices.DeleteFunc(all, func(f Finding) bool { return f.downSince() > 0 && parts[f.Application] != nil })
	for _, some := range parts {
		all = append(all, sumUp(some))
	}
	slices.SortFunc(all, func(a, b Finding) int { return rank(&a, &b) })
	var out []Finding
	for _, f := range all {
		out = append(out, f)
		if f.Code != ApplicationDown {
			continue
		}
		for _, part := range parts[f.Application] {
			part.PartOf = f.ID
			out = append(out, part)
		}
	}
	return out
}

// sumUp returns the finding about an application that is down. parts holds the ranked findings of its groups.
func sumUp(parts []Finding) Finding {
	name, since := parts[0].Application, parts[0].downSince()
	f := newFinding(ApplicationDown, "application-down", since)
	f.ID = fmt.Sprintf("%s-%.6x", ApplicationDown, sha256.Sum256([]byte(name)))
	f.Application, f.Severity, f.DetectedMicros, f.Stale = name, parts[0].Severity, parts[0].DetectedMicros, true
	for i := range parts {
		part := &parts[i]
		f.Groups, f.Topics = append(f.Groups, part.Groups...), append(f.Topics, part.Topics...)
		f.Backlog, f.DetectedMicros, f.Stale = f.Backlog+part.Backlog, min(f.DetectedMicros, part.DetectedMicros), f.Stale && part.Stale
	}
	slices.Sort(f.Topics)
	f.Topics = slices.Compact(f.Topics)
	f.set("application", name, "lastInstance", since, "count", len(parts), "backlog", f.Backlog)
	return *f.note("application-inferred", applicationPage(name)).advise("start-application", applicationPage(name))
}
