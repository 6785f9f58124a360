// Package reported adds to findings what the affected group's handlers have reported: their most frequent error, or the call that
// takes their time. The additions are never stored with a finding, and never change its severity or its cause. A Watcher finds the
// errors that no other finding would show, because their messages were acknowledged.
package reported

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/attempts"
)

const (
	sampled      = 100 // messages with the newest reports
	fewMessages  = 10
	errorPeriod  = time.Hour
	callPeriod   = 5 * time.Minute
	minCallShare = 0.3 // of the handlers' time

	// An error is the cause only if it has minCauseShare of the reported failures, and if minReportedShare of the dead letters have a
	// report. The latter is low, because the newest reports are still underway.
	minCauseShare    = 0.8
	minReportedShare = 0.25

	keepNote    = 30 * time.Second
	keepNothing = 5 * time.Second
	waitForNote = time.Second // after which a finding goes without a new note
	readTimeout = 10 * time.Second
	maxEnded    = 5 // ended findings that get a note
	maxReading  = 2 // notes that are read at the same time
)

// Notes reads and caches the notes. It is safe for concurrent use.
type Notes struct {
	Trail trail.Handlers
	Masks func(topic string) bool // whether a topic has a masking rule, which no reader of a finding can lift
	// Watcher may be nil.
	Watcher *Watcher

	mu      sync.Mutex
	notes   map[subject]*entry
	reading int
}

type subject struct {
	group       string
	code        string // of the sentence
	untilMicros int64  // when the problem ended; 0 while it lasts
}

// The codes of the sentences.
const (
	ofDeadLetters = "reported-dead"
	ofFailures    = "reported-error"
	ofCalls       = "reported-call"
)

// codeFor returns the code of the sentence that may explain a finding, or "".
func codeFor(f *findings.Finding) string {
	switch {
	case len(f.Groups) != 1 || f.Stale:
	case f.Kind == findings.DeadLettered:
		return ofDeadLetters
	case f.Code == findings.AcksTooLate:
		return ofCalls
	case f.IsFailures() || f.Code == findings.MessageBlocks || f.Cause.Code == "head-failing" || f.Cause.Code == "ordered-failing":
		return ofFailures
	case f.IsLateness():
		return ofCalls
	}
	return ""
}

type entry struct {
	note    note
	expires time.Time
	dead    int           // the number of dead letters when it was read
	done    chan struct{} // nil unless it is being read
}

// A note is a sentence about an example attempt.
type note struct {
	example trail.Attempt // the zero value if there is nothing to say
	values  map[string]string
	// For an error: the number of failures with a reported error that were examined, and the share of them that have this one.
	failures int
	share    float64
}

// qualify adds to a finding's values whether the error is too rare to be called the cause. dead is the number of the finding's dead
// letters, or 0 if the note is not about them.
func (x *note) qualify(values map[string]string, dead int) {
	mostlyUnreported := x.failures < sampled/2 && float64(x.failures) < minReportedShare*float64(dead)
	if mostlyUnreported {
		values["reportedAmong"] = strconv.Itoa(dead)
	}
	if mostlyUnreported || x.share < minCauseShare {
		values[findings.ErrorIsMinor] = "true"
	}
}

// Describe adds a note at the start of the evidence of each finding that has one, unless mayRead rejects its topic. Call it before
// Localize. n and mayRead may be nil.
func (n *Notes) Describe(ctx context.Context, all []findings.Finding, mayRead func(topic string) bool) {
	if n == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, waitForNote)
	defer cancel()
	for i := range all {
		f := &all[i]
		if f.Code == findings.AckedWithError && (mayRead == nil || mayRead(f.Topics[0])) && !n.Masks(f.Topics[0]) {
			n.addErrorText(f)
		}
		code := codeFor(f)
		if code == "" || !n.Trail.HasReports(ctx) {
			continue
		}
		dead := 0
		if code == ofDeadLetters {
			dead, _ = strconv.Atoi(f.Values["episodeTotal"]) // an absent value counts as 0
		}
		x := n.noteOf(ctx, subject{f.Groups[0], code, f.UntilMicros}, f.SinceMicros, dead)
		if x.values == nil || mayRead != nil && !mayRead(x.example.Topic) {
			continue
		}
		f.Values = maps.Clone(f.Values)
		maps.Copy(f.Values, x.values)
		s := findings.Statement{Code: code, Page: "/messages/" + url.PathEscape(x.example.ID) + "?tab=handler"}
		if code != ofCalls {
			e := x.example.Errors[0]
			if n.Masks(x.example.Topic) {
				e.Mask()
			}
			f.Values[findings.ReportedError] = x.example.Describe(&e)
			x.qualify(f.Values, dead)
		}
		f.Evidence = slices.Insert(slices.Clone(f.Evidence), 0, s)
	}
}

// DescribeEnded is like Describe for findings that have ended, because a short burst of failures is often over before anyone looks.
// It describes only the first few that are about failures.
func (n *Notes) DescribeEnded(ctx context.Context, all []findings.Finding, mayRead func(topic string) bool) {
	ctx, cancel := context.WithTimeout(ctx, waitForNote)
	defer cancel()
	for i, described := 0, 0; i < len(all) && described < maxEnded; i++ {
		if code := codeFor(&all[i]); code == ofFailures || code == ofDeadLetters {
			described++
			n.Describe(ctx, all[i:i+1], mayRead)
		}
	}
}

// Findings returns the findings of n.Watcher. They lack the errors' texts until Describe adds those. n may be nil.
func (n *Notes) Findings() []findings.Finding {
	if n == nil {
		return nil
	}
	var all []findings.Finding
	for _, e := range n.Watcher.current() {
		all = append(all, e.Finding())
	}
	return all
}

// addErrorText completes the error in one of the results of Findings.
func (n *Notes) addErrorText(f *findings.Finding) {
	for _, e := range n.Watcher.current() {
		if e.ID() == f.ID {
			f.Values = maps.Clone(f.Values)
			f.Values[findings.ReportedError] = e.Example.Describe(&e.Example.Errors[0])
		}
	}
}

// noteOf returns the cached note, and replaces it in the background when it has expired. It waits only if there is none yet.
// A note about the first few dead letters says nothing about a burst, so it is dropped once their number has doubled.
func (n *Notes) noteOf(ctx context.Context, s subject, sinceMicros int64, dead int) note {
	n.mu.Lock()
	now := time.Now()
	maps.DeleteFunc(n.notes, func(_ subject, e *entry) bool { return e.done == nil && now.Sub(e.expires) > keepNote })
	e := cmp.Or(n.notes[s], &entry{})
	if e.done == nil && dead > 2*e.dead && e.note.failures < sampled/2 {
		e.note, e.expires = note{}, time.Time{}
	}
	if e.done == nil && now.After(e.expires) && n.reading < maxReading {
		if n.notes == nil {
			n.notes = map[subject]*entry{}
		}
		n.notes[s], e.done, e.dead = e, make(chan struct{}), dead
		n.reading++
		go n.refresh(e, s, sinceMicros)
	}
	known, done := e.note, e.done
	n.mu.Unlock()
	if known.values != nil || done == nil {
		return known
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return e.note
}

func (n *Notes) refresh(e *entry, s subject, sinceMicros int64) {
	ctx, cancel := context.WithTimeout(trail.Pin(context.Background()), readTimeout)
	defer cancel()
	end, summarize, period := time.Now(), commonestError, errorPeriod
	if s.untilMicros != 0 {
		end = time.UnixMicro(s.untilMicros)
	}
	if s.code == ofCalls {
		summarize, period = slowestCall, callPeriod
	}
	from := max(sinceMicros-time.Minute.Microseconds(), end.Add(-period).UnixMicro())
	to := end.Add(time.Minute).UnixMicro()
	// A failure only leaves the finding without a note.
	ids, _ := n.Trail.Reported(ctx, trail.AttemptQuery{Group: s.group, FromMicros: from, ToMicros: to,
		Failed: s.code != ofCalls, Dead: s.code == ofDeadLetters, Limit: sampled})
	found, _ := n.Trail.Attempts(ctx, ids)
	var own []trail.Attempt
	for _, id := range ids {
		if s.code == ofDeadLetters {
			if a := attempts.LastFailure(found[id], s.group, end.UnixMicro()); a != nil {
				own = append(own, *a)
			}
			continue
		}
		own = append(own, slices.DeleteFunc(found[id], func(a trail.Attempt) bool {
			return a.Group() != s.group || a.Clues.RecordedMicros < from || a.Clues.RecordedMicros > to
		})...)
	}
	x, keep := summarize(own), keepNote
	if len(ids) < fewMessages && time.Now().UnixMicro() < to { // the next reports may well change the result
		keep = keepNothing
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	close(e.done)
	e.note, e.expires, e.done = x, time.Now().Add(keep), nil
	n.reading--
}

// commonestError describes the error that most of the failed attempts have reported.
func commonestError(all []trail.Attempt) (x note) {
	counts, failed, most := map[string]int{}, 0, 0
	for i := range all {
		if a := &all[i]; len(a.Errors) > 0 && !a.Acknowledged {
			failed++
			counts[a.Errors[0].ID]++
			if counts[a.Errors[0].ID] > most {
				x.example, most = *a, counts[a.Errors[0].ID]
			}
		}
	}
	if most > 0 {
		x.failures, x.share = failed, float64(most)/float64(failed)
		x.values = catalog.Values("reportedCount", most, "reportedOf", failed, "reportedOthers", failed-most, "reportedErrors", len(counts),
			"reportedErrorShare", x.share)
	}
	return x
}

// slowestCall describes the call that takes most of the attempts' time. Only each attempt's slowest call is known, so its share is a
// lower bound.
func slowestCall(all []trail.Attempt) (x note) {
	sums, counts := map[string]int64{}, map[string]int64{}
	var total int64
	for i := range all {
		a := &all[i]
		total += a.DurationMicros
		sums[a.Call], counts[a.Call] = sums[a.Call]+min(a.CallMicros, a.DurationMicros), counts[a.Call]+1
		if sums[a.Call] > sums[x.example.Call] {
			x.example = *a
		}
	}
	call := x.example.Call
	if share := float64(sums[call]) / float64(max(total, 1)); call != "" && share >= minCallShare {
		x.values = catalog.Values("reportedCall", call, "reportedShare", share, "reportedMean", sums[call]/counts[call], "reportedOf", len(all))
	}
	return x
}
