package daily

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	pollInterval = 2 * time.Second // between checks for changed schedules
	stepInterval = time.Minute     // between checks for due statements otherwise
	// settleTime is how long after its end a day gets its statement, so that its last messages are not pending.
	settleTime = 10 * time.Minute
	// A statement with messages that are not consumed is made again every reviseInterval, until reviseFor after its day.
	reviseInterval   = 6 * time.Hour
	reviseFor        = 3 * 24 * time.Hour
	retryInterval    = 2 * time.Minute // after a failure
	catchUpDays      = 31              // how far back missing statements are made
	statementTimeout = time.Hour
)

// Registry stores the schedules and statements.
type Registry interface {
	Current() *registry.State
	Change(ctx context.Context, c *registry.Change) error
}

// A Runner makes the statements that are due.
type Runner struct {
	Registry Registry
	// Reconcile returns the statement for a period.
	Reconcile func(ctx context.Context, topic, group string, fromMicros, toMicros int64) (*reconcile.Statement, error)
	Leads     func() bool // reports whether this node leads the first broker group
	// Removals, if not nil, returns the broker groups that were removed.
	Removals func() trail.Removals
	Log      *slog.Logger

	notBefore map[string]time.Time // by the name of the schedule, the day and the last forced removal
}

// Run makes statements while this node leads, until ctx ends.
func (r *Runner) Run(ctx context.Context) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var seen *registry.State
	var stepped time.Time
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if state := r.Registry.Current(); r.Leads() && (state != seen || time.Since(stepped) >= stepInterval) {
			seen, stepped = state, time.Now()
			r.Step(ctx, stepped)
		}
	}
}

// Step makes the statements that are due at a time, and deletes those that have expired.
func (r *Runner) Step(ctx context.Context, now time.Time) {
	for key, at := range r.notBefore {
		if !now.Before(at) {
			delete(r.notBefore, key)
		}
	}
	for _, s := range Schedules(r.Registry.Current()) {
		if err := r.update(ctx, &s, now); err != nil && ctx.Err() == nil {
			r.Log.Warn("cannot store a daily statement; will retry", "topic", s.Topic, "group", s.Group, "err", err)
		}
	}
}

func (r *Runner) update(ctx context.Context, s *Schedule, now time.Time) error {
	zone, err := s.location()
	if err != nil {
		return err
	}
	now = now.In(zone)
	if edits, _ := s.prune(r.Registry.Current(), midnight(now, -s.KeepDays).Format(time.DateOnly)); len(edits) > 0 {
		if err := r.save(ctx, s, edits...); err != nil {
			return err
		}
	}
	months := s.months(r.Registry.Current())
	recent := map[string]*Day{}
	for _, o := range months[max(0, len(months)-3):] {
		for _, d := range daysIn(&o) {
			recent[d.Day] = &d
		}
	}
	removedAt := r.lastForcedRemoval()
	for back := min(s.KeepDays, catchUpDays); back > 0 && ctx.Err() == nil && r.Leads(); back-- {
		start, end := midnight(now, -back), midnight(now, 1-back)
		day := start.Format(time.DateOnly)
		key := fmt.Sprint(s.name(), day, removedAt)
		if day < s.Since || !due(recent[day], end, now, removedAt) || now.Before(r.notBefore[key]) {
			continue
		}
		if r.notBefore == nil {
			r.notBefore = map[string]time.Time{}
		}
		r.notBefore[key] = now.Add(retryInterval)
		made, err := r.make(ctx, s, start, end)
		if err != nil {
			r.Log.Warn("cannot make a daily statement; will retry", "topic", s.Topic, "group", s.Group, "day", day, "err", err)
			if err := r.setFailure(ctx, s, fmt.Sprintf("%s: %.300s", day, trail.ErrorText(err))); err != nil {
				return err
			}
			continue
		}
		if err := r.store(ctx, s, recent[day], made); err != nil {
			return err
		}
		r.notBefore[key] = now.Add(reviseInterval)
	}
	return nil
}

// lastForcedRemoval returns when a broker group was last removed by force, in Unix microseconds, or 0.
func (r *Runner) lastForcedRemoval() (at int64) {
	if r.Removals == nil {
		return 0
	}
	for _, removal := range r.Removals() {
		if removal.Forced {
			at = max(at, removal.AtMicros)
		}
	}
	return at
}

// due reports whether a day needs a statement. old is the one that it has, or nil. removedAt is the last forced removal.
func due(old *Day, end, now time.Time, removedAt int64) bool {
	if old == nil {
		return now.Sub(end) >= settleTime
	}
	mayBeDiscarded := old.AsOf < removedAt && old.messages(reconcile.Pending, reconcile.Dead) > 0
	if mayBeDiscarded && now.Sub(time.UnixMicro(removedAt)) <= reviseFor {
		return now.Sub(time.UnixMicro(removedAt)) >= trail.UsualLag // by then the trail has the group's last records
	}
	open := !old.Exact || old.messages(reconcile.Once, reconcile.Repeated, reconcile.Filtered) < old.Stored
	return open && now.Sub(end) <= reviseFor && now.Sub(time.UnixMicro(old.AsOf)) >= reviseInterval
}

var errBehind = errors.New("the trail is not up to date")

func (r *Runner) make(ctx context.Context, s *Schedule, start, end time.Time) (*Day, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	statement, err := r.Reconcile(ctx, s.Topic, s.Group, start.UnixMicro(), end.UnixMicro())
	if err != nil {
		return nil, err
	}
	gaps := statement.Coverage.Missing(trail.Need{Source: trail.SourceLog, FromMicros: start.UnixMicro(), Lag: trail.UsualLag})
	if slices.ContainsFunc(gaps, func(g trail.Gap) bool { return g.Code == trail.GapBehind || g.Code == trail.GapStopped }) {
		return nil, errBehind
	}
	return new(dayOf(start.Format(time.DateOnly), statement)), nil
}

// store saves a statement, unless the one that it would replace rests on better evidence. That happens when the trail's
// records of the day start to expire.
func (r *Runner) store(ctx context.Context, s *Schedule, old, d *Day) error {
	if old != nil && (d.Stored < old.Stored || old.Exact && !d.Exact ||
		d.unrecorded() > old.unrecorded()) {
		return r.setFailure(ctx, s, "")
	}
	name := s.name() + "/" + d.Day[:len("2006-01")]
	month, _ := r.Registry.Current().Get(kindMonth, name)
	days := append(slices.DeleteFunc(daysIn(&month), func(o Day) bool { return o.Day == d.Day }), *d)
	slices.SortFunc(days, func(a, b Day) int { return cmp.Compare(a.Day, b.Day) })
	s.Failure = ""
	return r.save(ctx, s, monthEdit(name, month.Version, days))
}

func (r *Runner) setFailure(ctx context.Context, s *Schedule, failure string) error {
	if s.Failure == failure {
		return nil
	}
	s.Failure = failure
	return r.save(ctx, s)
}

// save commits edits together with the schedule, so that they fail if a user has changed or deleted it in the meantime.
func (r *Runner) save(ctx context.Context, s *Schedule, edits ...registry.Edit) error {
	own := s.edit()
	own.KeepAuthor = true
	err := r.Registry.Change(ctx, &registry.Change{By: "daily statements", Edits: append(edits, own)})
	if stored, ok := Find(r.Registry.Current(), s.Topic, s.Group); ok && err == nil {
		*s = stored
	}
	return err
}
