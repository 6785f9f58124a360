package engine

import (
	"cmp"
	"slices"
	"time"
)

// Finding is a match of a rule for one subject.
type Finding struct {
	Labels map[string]string
	Value  float64
	// Unsure is set if the data is too incomplete to decide. An existing alert keeps its state, and
	// no new one starts.
	Unsure bool
	// evidence captures the evidence for the finding. It is called only when the alert fires.
	evidence func() Frozen
}

// Result is the outcome of evaluating one rule.
type Result struct {
	Rule     string
	Unknown  bool // the rule could not be evaluated
	Partial  bool // some data is missing, so there may be more findings
	Findings []Finding
}

// Step applies the results of one evaluation, and returns the alerts that fired or resolved because of it.
func (b *Book) Step(now time.Time, results []Result) (fired, resolved []*Alarm) {
	at := now.UnixMilli()
	b.expireMutes(at)
	evaluated := map[string]bool{}
	for _, r := range results {
		s, ok := b.settings[r.Rule]
		if !ok || s.Off {
			continue
		}
		evaluated[r.Rule] = true
		if r.Unknown || r.Partial {
			b.keepAlive(r.Rule, at)
		}
		if r.Unknown {
			continue
		}
		fired = append(fired, b.applyFindings(s, r.Findings, at)...)
	}
	for key, a := range b.active {
		if a.Kept == at && evaluated[a.Rule] {
			continue
		}
		if b.resolveIfDue(a, key, at, evaluated[a.Rule]) {
			resolved = append(resolved, a)
		}
	}
	b.expireResolved(at)
	byRule := func(x, y *Alarm) int { return cmp.Or(cmp.Compare(x.Rule, y.Rule), cmp.Compare(x.ID, y.ID)) }
	slices.SortFunc(fired, byRule)
	slices.SortFunc(resolved, byRule)
	return fired, resolved
}

// keepAlive keeps the alerts of a rule from resolving in this step.
func (b *Book) keepAlive(rule string, at int64) {
	for _, a := range b.active {
		if a.Rule == rule {
			a.Kept = at
		}
	}
}

// applyFindings updates and creates the alerts of one rule. Existing alerts come first, so that a
// flood of new findings cannot displace them.
func (b *Book) applyFindings(s Setting, findings []Finding, at int64) (fired []*Alarm) {
	slots := maxPerRule
	var others []Finding
	for _, f := range findings {
		a := b.active[alertKey(s.Rule, f.Labels)]
		if a == nil {
			others = append(others, f)
			continue
		}
		slots--
		a.Kept = at
		if f.Unsure {
			continue
		}
		a.Seen, a.Value, a.Threshold = at, f.Value, s.Threshold
		if b.fireIfDue(a, s, &f, at) {
			fired = append(fired, a)
		}
	}
	b.omitted[s.Rule] = 0
	for _, f := range others {
		if f.Unsure {
			continue
		}
		if slots <= 0 || len(b.active) >= maxActive {
			b.omitted[s.Rule]++
			continue
		}
		slots--
		a := b.newAlert(s, &f, at)
		if b.fireIfDue(a, s, &f, at) {
			fired = append(fired, a)
		}
	}
	return fired
}

func (b *Book) newAlert(s Setting, f *Finding, at int64) *Alarm {
	key := alertKey(s.Rule, f.Labels)
	a := &Alarm{
		ID: alertID(key, at), Rule: s.Rule, State: Pending, Labels: f.Labels, Value: f.Value, Threshold: s.Threshold,
		Since: at, Seen: at, Kept: at,
		History: []Moment{{At: at, Kind: MomentBegan}}, Told: map[string]string{},
	}
	b.active[key] = a
	return a
}

// fireIfDue fires a pending alert whose condition has lasted for the hold time, and reports whether it did.
func (b *Book) fireIfDue(a *Alarm, s Setting, f *Finding, at int64) bool {
	if a.State != Pending || at-a.Since < s.Hold.Milliseconds() {
		return false
	}
	a.State, a.Fired = Firing, at
	if f.evidence != nil {
		frozen := f.evidence()
		a.Frozen = &frozen
	}
	b.addHistory(a, Moment{At: at, Kind: MomentFired})
	return true
}

// resolveIfDue handles an alert whose condition was not found. A pending alert is discarded. A
// firing one resolves after keepFiring, or immediately if its rule is no longer enabled.
func (b *Book) resolveIfDue(a *Alarm, key string, at int64, enabled bool) (resolved bool) {
	if a.State == Pending {
		delete(b.active, key)
		return false
	}
	if enabled && at-a.Kept < b.keepFiring.Milliseconds() {
		return false
	}
	a.State, a.Resolved = Resolved, at
	b.addHistory(a, Moment{At: at, Kind: MomentResolved})
	delete(b.active, key)
	b.resolved = append(b.resolved, a)
	return true
}

// expireResolved drops the resolved alerts that exceed the limits on number and age.
func (b *Book) expireResolved(at int64) {
	n := max(0, len(b.resolved)-maxResolved)
	for n < len(b.resolved) && at-b.resolved[n].Resolved > resolvedRetention.Milliseconds() {
		n++
	}
	if n > 0 {
		b.resolved, b.dirty = slices.Clone(b.resolved[n:]), true
	}
}
