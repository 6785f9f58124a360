package replay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	pollInterval     = 500 * time.Millisecond // between checks for new jobs
	retryInterval    = time.Second            // after a failed step
	maxTrialInterval = 15 * time.Second       // between checks of a trial, which can last for hours
	underwayInterval = 2 * time.Second        // between checks of keys that may still arrive
	saveInterval     = 2 * time.Second
	batchesPerSec    = 10
)

// A Runner works on the active jobs while its node leads the first broker group.
type Runner struct {
	Sources
	Registry Registry
	Leads    func() bool
	Log      *slog.Logger
}

// Run returns when ctx has ended and all jobs have been interrupted.
func (r *Runner) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	working := map[string]chan struct{}{} // closed when the job's goroutine has ended
	var seen *registry.State
	var jobs []Job
	for sleep(ctx, pollInterval) {
		if !r.Leads() {
			continue
		}
		if s := r.Registry.Current(); s != seen {
			seen, jobs = s, Jobs(s)
		}
		for id, ended := range working {
			select {
			case <-ended:
				delete(working, id)
			default:
			}
		}
		for _, j := range jobs {
			if j.Active() && working[j.ID] == nil {
				ended := make(chan struct{})
				working[j.ID] = ended
				wg.Go(func() { defer close(ended); (&work{Runner: r, job: j}).run(ctx) })
			}
		}
	}
}

// work is the state of the goroutine that works on one job. The progress in job can be ahead of the stored job.
type work struct {
	*Runner
	job           Job
	remaining     []trail.Message
	selected      bool // whether remaining has been computed
	saved         time.Time
	unsaved       bool
	trialInterval time.Duration
	trialConsumed time.Time // when the trial was first seen to be consumed
	keys          rechecker
}

func (w *work) run(ctx context.Context) {
	for ctx.Err() == nil && w.Leads() {
		stored, ok := Get(w.Registry.Current(), w.job.ID)
		if !ok || !stored.Active() {
			break
		}
		w.job.State, w.job.Request.Rate = stored.State, stored.Request.Rate
		pause, err := w.step(ctx)
		if _, permanent := errors.AsType[*InvalidError](err); permanent {
			err = w.end(ctx, Stopped, CauseFailed, err.Error())
		} else if errors.Is(err, errUnderway) {
			pause, err = underwayInterval, nil
			if stored.Cause != CauseUnderway || w.unsaved {
				err = w.save(ctx, func(j *Job) { j.Cause, j.Detail = CauseUnderway, "" })
			}
		} else if err == nil && (stored.Cause != "" || w.unsaved && time.Since(w.saved) >= saveInterval) {
			err = w.save(ctx, func(j *Job) { j.Cause, j.Detail = "", "" })
		}
		if err != nil && ctx.Err() == nil {
			pause = retryInterval
			if detail := fmt.Sprintf("%.300s", trail.ErrorText(err)); stored.Detail != detail {
				w.Log.Warn("replay is delayed", "replay", w.job.ID, "group", w.job.Group, "err", err)
				_ = w.save(ctx, func(j *Job) { j.Cause, j.Detail = CauseRetrying, detail }) // repeated after the next step
			}
		}
		sleep(ctx, pause)
	}
	if w.unsaved {
		_ = w.save(ctx, func(*Job) {}) // if this fails, the next run repeats the batches and counts them again
	}
}

var (
	errBehind   = errors.New("waiting for the trail to reach the end of the time range")
	errUnderway = errors.New("the key of the next message may still arrive")
)

// step does the next piece of work, and returns how long to wait before the following one.
func (w *work) step(ctx context.Context) (time.Duration, error) {
	j := &w.job
	switch {
	case !w.selected:
		all, err := w.Select(trail.Pin(ctx), j) // its coverage and all its pages must describe the same rows
		if err != nil {
			return 0, err
		}
		if all.Behind {
			return 0, errBehind
		}
		w.remaining = slices.DeleteFunc(all.Messages, func(m trail.Message) bool {
			return cursorOf(&m).compare(j.Handled) <= 0 || slices.Contains(j.Tried, m.ID)
		})
		selected := j.Counts.Sum() + int64(len(w.remaining))
		// The messages that have left the selection may have been delivered after the progress was last saved.
		hasShrunk := j.Counts.Sum() > 0 && (selected < j.Selected || j.Incomplete)
		j.Selected, j.Incomplete = selected, all.Incomplete || hasShrunk
		w.selected, w.unsaved = true, true
		return 0, nil
	case j.State == Trying && j.TrialID != "":
		w.trialInterval = min(w.trialInterval+w.trialInterval/2+pollInterval, maxTrialInterval)
		return 0, w.awaitTrial(ctx)
	case len(w.remaining) == 0:
		w.Log.Info("replay is done", "replay", j.ID, "group", j.Group, "replayed", j.Counts.Replayed, "selected", j.Selected)
		return 0, w.end(ctx, Done, "", "")
	case j.State == Trying:
		return 0, w.startTrial(ctx)
	}
	began := time.Now()
	stored, err := w.deliver(ctx, min(len(w.remaining), inspect.MaxReplayBatch, max(1, j.Request.Rate/batchesPerSec)))
	return time.Duration(stored)*time.Second/time.Duration(j.Request.Rate) - time.Since(began), err
}

// deliver handles the next n messages, and returns how many of them were stored for the group.
func (w *work) deliver(ctx context.Context, n int) (stored int64, err error) {
	outcomes, err := w.sendNext(ctx, n, false)
	if err != nil {
		return 0, err
	}
	before := w.job.Counts.Replayed
	w.advance(outcomes)
	return w.job.Counts.Replayed - before, nil
}

// sendNext returns the outcomes of up to n next messages. It ends before the first one whose key may still arrive.
func (w *work) sendNext(ctx context.Context, n int, dryRun bool) ([]string, error) {
	c, err := w.keys.ensure(ctx, &w.Sources, &w.job, w.remaining)
	if err != nil {
		return nil, err
	}
	w.job.Incomplete = w.job.Incomplete || c != nil && c.incomplete
	next := w.remaining[:n]
	if i := slices.IndexFunc(next, func(m trail.Message) bool { return c.outcome(&m) == Underway }); i >= 0 {
		next = next[:i]
	}
	if len(next) == 0 {
		return nil, errUnderway
	}
	return w.send(&w.job, next, c, dryRun)
}

// advance counts the outcomes of the next messages, and removes those messages.
func (w *work) advance(outcomes []string) {
	for _, outcome := range outcomes {
		Count(&w.job.Counts, outcome)
		w.job.Handled, w.remaining, w.unsaved = cursorOf(&w.remaining[0]), w.remaining[1:], true
	}
}

func (w *work) end(ctx context.Context, state, cause, detail string) error {
	return w.save(ctx, func(j *Job) { j.State, j.Cause, j.Detail = state, cause, detail })
}

// save stores the progress. It also applies change, unless a user has stopped the job in the meantime.
func (w *work) save(ctx context.Context, change func(*Job)) error {
	_, err := update(ctx, w.Registry, w.job.ID, func(j *Job) error {
		if w.job.Handled.compare(j.Handled) >= 0 { // another leader may have got further
			j.Handled, j.Counts, j.Selected = w.job.Handled, w.job.Counts, w.job.Selected
			j.TrialID, j.Tried, j.Incomplete = w.job.TrialID, w.job.Tried, w.job.Incomplete
		}
		if j.Active() {
			change(j)
		}
		return nil
	})
	if err == nil {
		w.saved, w.unsaved = time.Now(), false
	}
	return err
}
