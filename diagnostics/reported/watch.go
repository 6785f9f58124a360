package reported

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/attempts"
)

const (
	// recentPeriod is how long an error stays a finding after its last occurrences.
	recentPeriod = 15 * time.Minute
	// An error is compared with up to maxHistory of reports, but with only about maxCompared messages.
	maxHistory  = 6 * time.Hour
	maxCompared = 2_000_000
	// ackDelay is the time within which a consumer commits. The fate of a newer report is still open.
	ackDelay = 10 * time.Second

	maxRecentErrors = 1000
	maxExamined     = 10 // errors in one look; the others follow in the next
	maxOfGroup      = 3  // findings

	watchInterval = 5 * time.Second
	watchTimeout  = time.Minute
	// The pause after a look is watchCost times as long as the look, up to maxWatchPause. That bounds the share of the CPU.
	watchCost     = 30
	maxWatchPause = 5 * time.Minute
	// An error is examined again once its count has grown by regrowth, and otherwise after these times.
	regrowth        = 1.25
	recheckFound    = 30 * time.Second
	recheckHarmless = 5 * time.Minute
)

// Source is the part of the trail that a Watcher reads.
type Source interface {
	trail.Handlers
	trail.ErrorRates
}

// A Watcher finds the errors that handlers have begun to report for messages that they then acknowledge. It stores nothing, so every
// node that reads the trail reaches the same result. One goroutine calls Run, and Notes publishes its findings.
type Watcher struct {
	Trail Source

	examined map[trail.RecentError]examination // by the error without its count
	found    atomic.Pointer[[]findings.SwallowedError]
}

type examination struct {
	at       time.Time
	messages int64 // the error's recent count at that time
	found    []findings.SwallowedError
}

// Run looks for such errors until ctx is done. It leaves the trail alone while hasTraffic reports false and no error is recent.
func (w *Watcher) Run(ctx context.Context, hasTraffic func() bool, failed func(error)) {
	for pause := watchInterval; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause = watchInterval
		if len(w.examined) == 0 && !hasTraffic() {
			continue
		}
		if !w.Trail.HasReports(ctx) {
			pause = recheckFound
			continue
		}
		start := time.Now()
		limited, cancel := context.WithTimeout(ctx, watchTimeout)
		if err := w.look(trail.Pin(limited), start); err != nil && ctx.Err() == nil {
			failed(err)
		}
		cancel()
		pause = min(max(watchInterval, watchCost*time.Since(start)), maxWatchPause)
	}
}

// look examines the recent errors that are due, and publishes the result.
func (w *Watcher) look(ctx context.Context, now time.Time) error {
	recent, err := w.Trail.RecentErrors(ctx, now.Add(-recentPeriod).UnixMicro(), minAffected, maxRecentErrors)
	if err != nil {
		return err
	}
	// Those that have waited longest come first, and new ones before all.
	slices.SortStableFunc(recent, func(a, b trail.RecentError) int { return w.examined[keyOf(a)].at.Compare(w.examined[keyOf(b)].at) })
	current, examined := map[trail.RecentError]examination{}, 0
	for _, e := range recent {
		x := w.examined[keyOf(e)]
		if err == nil && examined < maxExamined && x.isDue(e.Messages, now) {
			examined++
			var found []findings.SwallowedError
			if found, err = w.examine(ctx, &e, now); err == nil {
				x.found = found
			}
			x.at, x.messages = now, e.Messages // also after a failure, so that one slow query cannot block the others
		}
		current[keyOf(e)] = x
	}
	w.examined = current
	w.publish()
	return err
}

func keyOf(e trail.RecentError) trail.RecentError {
	e.Messages = 0
	return e
}

func (x *examination) isDue(messages int64, now time.Time) bool {
	age, hasGrown := now.Sub(x.at), float64(messages) >= regrowth*float64(x.messages)
	switch {
	case len(x.found) > 0:
		return hasGrown || age >= recheckFound
	case x.messages == 0:
		return true
	}
	return hasGrown || age >= recheckHarmless
}

// A sample describes the newest messages of one group that have an error.
type sample struct {
	example               trail.Attempt // with only that error
	acknowledged, settled int
	replayed              int // the acknowledged ones that were replayed, and have not reported the error since
}

// examine returns an entry for each group whose handler has begun to acknowledge messages with the error. Only the match with the
// deliveries shows the group and the acknowledgment, so both come from a sample.
func (w *Watcher) examine(ctx context.Context, e *trail.RecentError, now time.Time) (all []findings.SwallowedError, err error) {
	ids, err := w.Trail.Reported(ctx, trail.AttemptQuery{Topics: []string{e.Topic}, Group: e.Group, Error: e.ID,
		FromMicros: now.Add(-recentPeriod).UnixMicro(), ToMicros: now.Add(time.Minute).UnixMicro(), Limit: sampled})
	if err != nil {
		return nil, err
	}
	found, err := w.Trail.Attempts(ctx, ids)
	if err != nil {
		return nil, err
	}
	for group, s := range sampleByGroup(found, e.ID, now) {
		if s.acknowledged < minAffected {
			continue
		}
		periods, err := w.history(ctx, trail.ErrorRateQuery{Topic: e.Topic, Service: e.Service, Group: group, Error: &s.example.Errors[0]}, now)
		if err != nil {
			return nil, err
		}
		if o, ok := findOnset(periods); ok {
			acknowledged := math.Round(o.after.withError * float64(s.acknowledged) / float64(s.settled))
			replayed := 0
			if s.replayed == s.acknowledged {
				replayed = s.replayed
			}
			all = append(all, findings.SwallowedError{Example: s.example, Replayed: replayed, SinceMicros: o.fromMicros, LastMicros: o.lastMicros,
				Messages: int(acknowledged), Total: int(max(o.after.messages, acknowledged)), Before: o.before.share(), Compared: int(o.before.messages)})
		}
	}
	return all, nil
}

// history returns the periods of an error, from as far back as the group's traffic allows.
func (w *Watcher) history(ctx context.Context, q trail.ErrorRateQuery, now time.Time) ([]trail.ErrorRate, error) {
	q.FineFromMicros = now.Add(-recentPeriod).Truncate(time.Minute).UnixMicro()
	q.FromMicros = q.FineFromMicros
	periods, err := w.Trail.ErrorRate(ctx, q)
	recent := countsOf(periods)
	if err != nil || recent.messages >= maxCompared {
		return periods, err
	}
	reach := min(maxHistory.Seconds(), recentPeriod.Seconds()*maxCompared/max(recent.messages, 1))
	q.FromMicros = min(q.FromMicros, now.Add(-time.Duration(reach)*time.Second).UnixMicro())
	return w.Trail.ErrorRate(ctx, q)
}

func sampleByGroup(found map[string][]trail.Attempt, errorID string, now time.Time) map[string]sample {
	samples, isError := map[string]sample{}, func(e trail.HandlerError) bool { return e.ID == errorID }
	for _, all := range found {
		acknowledged, replayed := map[string]bool{}, map[string]bool{} // by group
		for _, a := range all {
			if slices.ContainsFunc(a.Errors, isError) { // the newest attempt with the error decides
				replayed[a.Group()] = a.Clues.ResentMicros > 0
			}
			swallowed := attempts.Swallowed(&a, a.Group())
			if i := slices.IndexFunc(swallowed, isError); i >= 0 {
				acknowledged[a.Group()] = true
				if s := samples[a.Group()]; a.Micros() > s.example.Micros() {
					s.example, s.example.Errors = a, swallowed[i:i+1]
					samples[a.Group()] = s
				}
			} else if slices.ContainsFunc(a.Errors, isError) && a.Clues.RecordedMicros < now.Add(-ackDelay).UnixMicro() {
				acknowledged[a.Group()] = false
			}
		}
		for group, yes := range acknowledged {
			s := samples[group]
			if s.settled++; yes {
				s.acknowledged++
			}
			if yes && replayed[group] {
				s.replayed++
			}
			samples[group] = s
		}
	}
	return samples
}

// publish keeps each group's most frequent errors.
func (w *Watcher) publish() {
	byID := map[string]findings.SwallowedError{} // an error is examined twice if only some of its reports name their group
	for _, x := range w.examined {
		for _, e := range x.found {
			if e.LastMicros > byID[e.ID()].LastMicros {
				byID[e.ID()] = e
			}
		}
	}
	all := slices.SortedFunc(maps.Values(byID), func(a, b findings.SwallowedError) int {
		return cmp.Or(b.Messages-a.Messages, cmp.Compare(a.ID(), b.ID()))
	})
	total, listed := map[string]int{}, map[string]int{}
	for i := range all {
		total[all[i].Example.Group()]++
	}
	var kept []findings.SwallowedError
	for _, e := range all {
		group := e.Example.Group()
		if listed[group]++; listed[group] <= maxOfGroup {
			e.Unlisted = max(0, total[group]-maxOfGroup)
			kept = append(kept, e)
		}
	}
	w.found.Store(&kept)
}

// current returns the errors of the last look. w may be nil.
func (w *Watcher) current() []findings.SwallowedError {
	if w == nil || w.found.Load() == nil {
		return nil
	}
	return *w.found.Load()
}
