package findings

import (
	"cmp"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/ledger"
)

// This file keeps the totals of episodes. Rules see only the last few minutes, so their own counts fall again.

// totalValues names, by kind, the value in the title that counts from the start of the episode. Other titles count a recent period.
var totalValues = map[string]string{DeadLettered: "part", Skipped: "part", Expired: "part", ConsumersRefused: "part",
	Undecided: "checks", ConsumerRestarts: "lives"}

func (f *Finding) titleHasTotal() bool { return totalValues[f.Kind] != "" }

// countedTo returns the time up to which the totals count.
func (e *episode) countedTo() int64 { return max(cmp.Or(e.Through, e.Seen), e.Tallied) }

// addToTotals adds what has happened since the episode was last counted, and shows the totals in f.
func (e *episode) addToTotals(f *Finding, now int64) {
	from := e.countedTo()
	if f.count != nil {
		e.Through = now
		if n := f.count(from); n > 0 {
			e.Total, e.Counted = e.Total+n, now
		}
	}
	if f.countDiscarded != nil {
		e.Discarded += f.countDiscarded(from)
	}
	f.count, f.countDiscarded = nil, nil
	e.showTotals(f)
}

// showTotals puts the episode's totals into one of its states. It may modify f.Values, but not the array of f.Evidence.
func (e *episode) showTotals(f *Finding) {
	setEvidence := func(s Statement) {
		if !slices.ContainsFunc(f.Evidence, func(old Statement) bool { return old.Code == s.Code }) {
			f.Evidence = append(slices.Clip(f.Evidence), s)
		}
	}
	if e.Discarded > 0 {
		setEvidence(Statement{Code: "discarded", Page: discardedPage})
		f.set("discarded", e.Discarded)
	}
	if e.Total == 0 {
		return
	}
	f.set("episodeTotal", e.Total)
	if name := totalValues[f.Kind]; name != "" {
		f.set(name, e.Total, "from", f.SinceMicros)
	} else if e.Total > f.number("part") && Texts.Has("counted-"+f.Kind) {
		setEvidence(Statement{Code: "episode-total"})
		f.set("counted", "counted-"+f.Kind)
	}
}

// A DeadLetterCount is the number of a group's recent dead letters, as the alert dead-letters has read it from the
// dead-letter queue.
type DeadLetterCount struct {
	Messages    int64
	SinceMicros int64 // when the alert began
	AsOfMicros  int64
}

// reconcileDeadLetters gives the group's findings one total of dead letters. The ledger misses the last seconds before a
// node stops, so the count of the queue itself replaces the ledger's if it is higher. It must be called after track.
func (a *Analyzer) reconcileDeadLetters(g *group, stored DeadLetterCount) {
	if g.atRest(a) {
		return
	}
	dead := a.Open[episodeKey(DeadLettered, g.name, "", "")]
	if dead == nil || dead.Seen != a.Now {
		return
	}
	// An older alert may include the dead letters of another episode, and a newer count those of the next bucket.
	since := dead.Current.SinceMicros
	if stored.Messages > dead.Total && stored.SinceMicros >= since && stored.AsOfMicros <= before(a.Now, ledger.Step) {
		dead.Total = stored.Messages
		dead.showTotals(&dead.Current)
	}
	if len(g.Work) != 1 { // a collapse counts only the dead letters of its own topic
		return
	}
	for _, w := range g.Work {
		e := a.Open[episodeKey(w.Shortfall.Kind, g.name, "", "")]
		together := since >= before(w.Shortfall.Since, window) // a shortfall starts only after the last successes
		if e != nil && e.Seen == a.Now && w.Shortfall.Dropped > 0 && together && dead.Total > w.Shortfall.Dropped {
			w.Shortfall.Dropped = dead.Total
			e.Current.set("dropped", dead.Total)
		}
	}
}

// totals returns the totals of the active episodes, for the other nodes.
func (a *Analyzer) totals() (all []ledger.Total) {
	for key, e := range a.Open {
		if !e.Ended && !e.Current.Stale && e.Total > 0 && len(all) < maxEnded {
			all = append(all, ledger.Total{Episode: key, SinceMicros: e.Current.SinceMicros, AsOfMicros: e.countedTo(),
				Messages: e.Total, Discarded: e.Discarded})
		}
	}
	return all
}

// adoptTotal copies another node's total if that node has seen more of the episode, for example because this node was down.
func (a *Analyzer) adoptTotal(t *ledger.Total) {
	e := a.Open[t.Episode]
	if e == nil || e.Ended || t.Messages <= e.Total || t.SinceMicros > e.Current.SinceMicros || t.AsOfMicros < e.countedTo() {
		return
	}
	e.Total, e.Discarded, e.Tallied = t.Messages, max(e.Discarded, t.Discarded), t.AsOfMicros
	for _, f := range []*Finding{&e.Current, &e.Worst} {
		f.SinceMicros, f.Values = t.SinceMicros, maps.Clone(f.Values) // published reports share the values
		e.showTotals(f)
	}
}

// HasNewTotals reports whether the newest bucket has added to the totals of an episode. The caller should then store
// SaveEpisodes before it publishes a Report, so that a crash cannot take back a figure that someone has seen.
func (a *Analyzer) HasNewTotals() bool {
	for _, e := range a.Open {
		growing := e.Counted == a.Now || e.Tallied >= before(a.Now, ledger.Step) || e.Discarded > 0 || e.Current.Values["stoppedFor"] != ""
		if growing && !e.Ended && !e.Current.Stale {
			return true
		}
	}
	return false
}

// HasOpenEpisodes reports whether SaveEpisodes has any episode to save.
func (a *Analyzer) HasOpenEpisodes() bool { return len(a.Open)+len(a.unsaved) > 0 }
