package findings

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/diagnostics/ledger"
)

// An episode is a finding that is active, or that ended so recently that it may continue. Its fields are stored.
type episode struct {
	Current Finding `json:"current"`
	Worst   Finding `json:"worst"` // its state at the highest severity and level
	Seen    int64   `json:"seen"`  // when a rule last produced it
	Ended   bool    `json:"ended,omitzero"`
	// Before is set if it ended while its data was missing: the time at which it was known to be over.
	Before int64      `json:"before,omitzero"`
	Ask    []Question `json:"ask,omitzero"`
	// Total counts the affected messages, and Counted is the last bucket that added to it.
	Total   int64 `json:"total,omitzero"`
	Counted int64 `json:"counted,omitzero"`
	// Discarded counts the transactions that were discarded.
	Discarded int64 `json:"discarded,omitzero"`
	// Tallied is the time up to which the totals count, if they were taken from another node.
	Tallied int64 `json:"tallied,omitzero"`
	// Through is the last bucket in which a rule supplied a count. Seen can be later, because not all findings have one.
	Through int64 `json:"through,omitzero"`
	// Aftermath reports that it began as the warning that remained when the harm of an earlier episode was over.
	Aftermath bool `json:"aftermath,omitzero"`
	// Harmed is when a rule last observed harm. Oldest and Deadline are those of its group at that time.
	Harmed   int64 `json:"harmed,omitzero"`
	Oldest   int64 `json:"oldest,omitzero"`
	Deadline int64 `json:"deadline,omitzero"`
}

// episodeKey identifies a subject's findings of one kind. part distinguishes several within a subject.
func episodeKey(kind, group, topic, part string) string {
	return kind + "/" + group + "/" + topic + "/" + part
}

// Subject returns the finding's consumer group or, if it has none, its topic. Both are empty for the cluster.
func (f *Finding) Subject() (group, topic string) {
	switch {
	case len(f.Groups) > 0:
		return f.Groups[0], ""
	case len(f.Topics) > 0:
		return "", f.Topics[0]
	}
	return "", ""
}

// active returns the last state of a subject's active finding of one kind, or nil.
func (a *Analyzer) active(kind, group, topic string) *Finding {
	if e := a.Open[episodeKey(kind, group, topic, "")]; e != nil && !e.Ended {
		return &e.Current
	}
	return nil
}

// wasCritical reports whether a group's episode about its pace is critical, or was so recently that it would continue.
func (a *Analyzer) wasCritical(group string) bool {
	e := a.Open[episodeKey(KindPace, group, "", "")]
	return e != nil && e.Current.Severity == Critical && (!e.Ended || span(e.Seen, a.Now) <= memory)
}

// excuses reports whether a finding has been marked as normal. A mark does not override a declared deadline, and a mark of
// a partial failure does not cover a total one.
func (e *Expectation) excuses(f *Finding) bool {
	if f.once || f.Kind == Unsubscribed && f.Severe() {
		return e.Normal[f.Kind] > 0 && f.SinceMicros < e.MarkedMicros[f.Kind]
	}
	limit := margin*e.Normal[f.Kind] + sigmas*math.Sqrt(ratio(e.Normal[f.Kind], float64(f.sample)))
	if f.Values["stoppedFor"] != "" && f.Kind != KindPace {
		limit = keepingUp * e.Normal[f.Kind]
	}
	return f.Level > 0 && f.Level <= limit && !(f.harm&missedDeadline != 0 && e.DeadlineMillis > 0)
}

// track starts or continues an episode for each finding that is not nil and has not been marked as normal.
func (a *Analyzer) track(expected Expectation, found []*Finding) {
	for _, f := range found {
		if f != nil {
			a.trackFinding(expected, f)
		}
	}
}

// trackFinding decides whether f continues the episode of its kind and subject, starts a new one, or is ignored. An episode is
// one problem from its start to its end, and alerts follow it. A problem that returns after a short pause therefore continues
// its episode, and a harmful episode is replaced by a warning only after there is evidence of recovery.
//
// Setting Ended is not final: the episode stays in a.Open for a while, so that a relapse can continue it. replace is final, and
// moves it to the history. An episode's Seen is the last time at which a rule produced its finding.
func (a *Analyzer) trackFinding(expected Expectation, f *Finding) {
	group, topic := f.Subject()
	key := episodeKey(f.Kind, group, topic, f.Values["subject"])
	e := a.Open[key]

	// A severe finding about the cause of a group's lateness takes the place of the finding about its pace. That holds even if
	// it is excused below, because both describe the same problem.
	explainsLateness := f.Values["symptom"] != ""
	replacesPace := explainsLateness && f.Severe()
	if pace := a.Open[episodeKey(KindPace, group, "", "")]; pace != nil && replacesPace {
		pace.Ended = true
	}
	if expected.excuses(f) { // the owner has marked this as normal
		if e != nil {
			e.Ended = true
		}
		return
	}

	aftermath := false // f is the warning that remains right after the harm is over
	switch {
	case e == nil:
	case !e.Worst.Severe():
		// An episode of warnings normally continues. But one that only was the tail of an outage, such as its shrinking
		// backlog, belongs to that outage. Once it has ended, f is a new problem, and must not be dated back to it.
		if e.Ended && e.Aftermath {
			a.replace(e, f)
			e = nil
		}
	case !e.Ended && f.milderThan(&e.Current) && !a.canJudge(e):
		return // after a gap in the data, f only looks milder because the evidence has not built up again
	case a.harmIsOver(e, f):
		// A rule counts over a window, which may still hold the end of e. That must not open a second, overlapping episode.
		countsOverWindow := f.count != nil
		overlaps := !f.Severe() && countsOverWindow && f.SinceMicros < e.Seen
		if overlaps {
			e.Ended = true
			return
		}
		aftermath = !f.Severe() && span(e.Seen, a.Now) <= window
		a.replace(e, f)
		e = nil
	}

	if e == nil {
		f.ID, f.DetectedMicros = fmt.Sprintf("%s-%.6x", f.Kind, sha256.Sum256([]byte(key))), a.Now
		e = &episode{Current: *f, Worst: *f, Seen: f.SinceMicros, Aftermath: aftermath}
		a.Open[key] = e
	}
	if f.Alert != "" && (e.Harmed == 0 || e.Ended) {
		a.raised = a.Now
	}
	if f.Severe() { // recovered compares the group's later state with this one
		e.Harmed, e.Deadline = a.Now, expected.DeadlineMillis
		if g := a.Groups[group]; g != nil {
			e.Oldest = g.oldestQueued()
		}
	}
	e.extend(f, a.Now)
	if watchedSince := a.watched <= e.Counted; watchedSince && span(e.Counted, a.Now) >= quietAfter && f.countsEvents() {
		e.Current.set(LastAt, e.Counted)
	}
}

// eventTitles lists the titles that count events over a period, and so stay in the list for a while after the last event.
var eventTitles = []string{"filtered", "retried", "lapsed-share", "dead-lettered", "refused", "rejected", "identity-reused",
	"delay-changed", "rolled-back"}

// countsEvents reports whether a finding rests only on recent events, and not on a state such as a backlog that they have caused.
func (f *Finding) countsEvents() bool {
	return slices.Contains(eventTitles, f.Values["title"]) && !f.IsLateness() && f.Values["stoppedFor"] == ""
}

func (f *Finding) milderThan(other *Finding) bool { return CompareSeverity(*f, *other) > 0 }

// harmIsOver reports whether the harm of e, which has been severe, has ended, so that f is a new problem.
func (a *Analyzer) harmIsOver(e *episode, f *Finding) bool {
	if e.Ended {
		relapse := span(e.Seen, a.Now) <= memory && f.Severe()
		return !relapse
	}
	eased := e.Current.Severe() && !f.Severe()
	return eased && a.recovered(e)
}

// replace archives an episode whose place f takes. The two share an ID, so f must not start before e has ended.
func (a *Analyzer) replace(e *episode, f *Finding) {
	a.archive(e)
	if f.SinceMicros != 0 {
		f.SinceMicros = max(f.SinceMicros, e.Seen)
	}
}

// archive adds an episode to the history.
func (a *Analyzer) archive(e *episode) {
	f := e.past()
	a.Ended, a.unsaved = append(a.Ended, f), append(a.unsaved[max(0, len(a.unsaved)+1-2*maxEnded):], f)
}

// extend makes f the episode's current state. f takes over the episode's start, total and highest severity.
func (e *episode) extend(f *Finding, now int64) {
	last := &e.Current
	f.ID, f.SinceMicros, f.DetectedMicros, f.Repeats = last.ID, last.SinceMicros, last.DetectedMicros, last.Repeats
	if e.Ended {
		f.Repeats++
	} else if CompareSeverity(*f, *last) > 0 {
		f.keepSeverity(last)
	}
	if f.Repeats > 0 {
		f.note("repeats", "", "repeats", f.Repeats)
	}
	e.addToTotals(f, now)
	if order := CompareSeverity(*f, e.Worst); order < 0 || order == 0 && e.isWorst(f) {
		e.Worst = *f
	}
	e.Current, e.Seen, e.Ended, e.Before, e.Ask = *f, now, false, 0, f.ask
}

// isWorst reports whether f describes the episode better than its worst state so far, which has the same severity.
func (e *episode) isWorst(f *Finding) bool {
	if stopped := f.number("stoppedFor"); stopped > 0 {
		return stopped >= e.Worst.number("stoppedFor")
	}
	return f.Level >= e.Worst.Level || f.titleHasTotal()
}

// keepSeverity gives a finding the higher severity of its episode, and with it the alert that has that severity.
func (f *Finding) keepSeverity(last *Finding) {
	if milder := cmp.Or(f.Alert, last.Values["milderAlert"]); milder != "" {
		f.set("milderAlert", milder)
	}
	f.Severity, f.Alert = last.Severity, last.Alert
}

// recovered reports whether there is evidence that the harm of an episode is over, so that its alert may resolve. It is not
// enough that the symptom has disappeared: that also happens when messages move to a retry queue, or when producers stop
// reaching the broker. A group's lateness or failures and a topic's rejected sends therefore need a later success, unless there
// is nothing left to succeed or an operator has stepped in. Other episodes need no evidence.
func (a *Analyzer) recovered(e *episode) bool {
	f := &e.Current
	group, topic := f.Subject()
	g, t := a.Groups[group], a.Topics[topic]

	notifies := f.Severe() && f.Alert != ""
	abandoned := span(e.Harmed, a.Now) > abandonAfter // a subject without traffic would never supply the evidence
	if !notifies || abandoned || g != nil && g.unused != "" {
		return true
	}

	switch {
	case g != nil && (f.IsLateness() || f.IsFailures()):
		deadlineChanged := g.expected.Idle || g.expected.DeadlineMillis != e.Deadline
		paused := g.state != nil && len(g.state.Pauses) > 0
		steppedIn := deadlineChanged || g.expected.excuses(f) || paused
		// A group that was only late has had successes all along, so they prove nothing while it keeps falling behind.
		stillBehind := f.onlyLate() && g.mayBeFallingBehind(a.Now)
		if steppedIn || g.unfinished() == 0 {
			return true
		}
		// Other messages can succeed while the one that was oldest at the time of the harm is still stuck.
		succeededSince := g.succeeded >= e.Harmed
		oldestMovedOn := e.Oldest == 0 || g.oldestQueued() != e.Oldest
		return !stillBehind && succeededSince && oldestMovedOn
	case t != nil && f.Kind == SendsRejected:
		neverSucceeded := t.Work.Total == 0 // there is no working state to return to
		succeededSince := t.Work.Succeeded >= max(e.Counted, f.SinceMicros+1)
		return neverSucceeded || succeededSince || t.expected.excuses(f)
	}
	return true
}

// mayBeFallingBehind reports whether the group still has an old message, and the counts do not yet show that it keeps up.
func (g *group) mayBeFallingBehind(now int64) bool {
	hasOldMessage := span(cmp.Or(g.oldestQueued(), now), now) >= memory
	if !hasOldMessage {
		return false
	}
	return !g.complete(memory) || float64(g.flows.sum(arrived)) > keepingUp*float64(g.flows.sum(settled))
}

// closeEpisodes ends the episodes that no rule has produced in this bucket, unless their data is missing or
// they have not recovered.
func (a *Analyzer) closeEpisodes() {
	for key, e := range a.Open {
		if e.Seen == a.Now {
			continue
		}
		if a.stillListed(e) {
			e.Current.Values, e.Current.Stale, e.Current.Claims = maps.Clone(e.Current.Values), false, nil
			delete(e.Current.Values, "staleAt")
			e.Seen = a.Now
			continue
		}
		if !e.Ended && a.canJudge(e) && !a.recovered(e) {
			f := e.Current
			f.Values, f.Stale, f.Claims = AsOf(f.Values, e.Seen), false, nil
			f.Evidence = []Statement{{Code: "no-recovery"}}
			e.showTotals(&f)
			e.Current, e.Seen = f, a.Now
			continue
		}
		e.Ended = e.Ended || a.canJudge(e) || span(e.Seen, a.Now) >= staleFor
		if e.Ended && e.Current.Stale {
			e.Before = a.Now
		}
		e.markStale()
		if e.Ended && span(e.Seen, a.Now) > mergeWithin {
			delete(a.Open, key)
			a.archive(e)
		}
	}
	a.trimEnded()
}

// stillListed reports whether an episode is about a recent reset or deletion that a restart has removed from the ledger.
// The event is a fact whatever happened since, so it stays in the list for as long as it would have without the restart.
func (a *Analyzer) stillListed(e *episode) bool {
	group, _ := e.Current.Subject()
	g, kind := a.Groups[group], e.Current.Kind
	return !e.Ended && (kind == Skipped || kind == Expired) && span(e.Counted, a.Now) < memory &&
		g != nil && g.covered == a.Now && g.unused == "" && !g.expected.Idle && !g.expected.excuses(&e.Current)
}

// markStale dates the last state of an episode that has not ended.
func (e *episode) markStale() {
	if e.Current.Stale = !e.Ended; e.Current.Stale {
		e.Current.Values = AsOf(e.Current.Values, e.Seen)
	}
}

// canJudge reports whether an episode's subject has been watched for long enough that its rule would produce it again.
func (a *Analyzer) canJudge(e *episode) bool {
	f, need := &e.Current, memory
	if f.Kind == KindPace || f.Kind == SubscriptionsVary || f.Level == 0 { // these rest on state, and not on counts
		need = window + ledger.Step // a silence must exceed the window
	}
	switch group, topic := f.Subject(); {
	case a.Groups[group] != nil:
		g := a.Groups[group]
		if g.unused != "" {
			return true
		}
		if f.Kind == Skipped && g.covered == a.Now { // a reset is a single event, so no evidence has to build up
			return true
		}
		// A share reaches further back than the last window only if that has too few messages.
		share := f.Kind == RetryStorm || f.Kind == AcksTooLate || f.Kind == FilteredOut
		return g.watched < e.Seen || g.complete(need) || share && g.complete(window) && g.recent().sum(delivered) >= enoughMessages
	case a.Topics[topic] != nil:
		return a.Topics[topic].watched < e.Seen || a.Topics[topic].complete(need)
	}
	return true
}

// past returns the episode at its worst, worded as something that is over.
func (e *episode) past() Finding {
	f := e.Worst
	f.UntilMicros, f.Repeats, f.Stale, f.Values = e.Seen, e.Current.Repeats, false, maps.Clone(f.Values)
	f.Values["ended"], f.SinceMicros = "true", cmp.Or(f.SinceMicros, f.DetectedMicros)
	delete(f.Values, LastAt) // more events may have followed its worst state
	e.showTotals(&f)
	if e.Before > 0 {
		f.Evidence = slices.Clip(f.Evidence)
		f.note("end-unobserved", "", "endedBy", e.Before)
	}
	group, topic := f.Subject()
	f.advise("review-period", page("/review", "from", strconv.FormatInt(min(before(f.DetectedMicros, window), max(f.SinceMicros,
		before(f.DetectedMicros, changeWithin))), 10), "to", strconv.FormatInt(f.UntilMicros, 10), "group", group, "topic", topic))
	return f
}

// trimEnded drops the oldest ended episodes beyond the limit. Warnings are counted apart, so that they cannot push out
// the others.
func (a *Analyzer) trimEnded() {
	extra := map[bool]int{true: -maxEnded, false: -maxEnded} // by whether they are severe
	for i := range a.Ended {
		extra[a.Ended[i].Severe()]++
	}
	a.Ended = slices.DeleteFunc(a.Ended, func(f Finding) bool {
		if extra[f.Severe()] <= 0 {
			return false
		}
		extra[f.Severe()]--
		a.Forgotten = max(a.Forgotten, f.UntilMicros)
		return true
	})
}
