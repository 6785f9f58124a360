package replay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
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
		all, err := w.Select(ctx, j)
		if err != nil {
			return 0, err
		}
		if all.Behind {
			return 0, errBehind
		}
		w.remaining = slices.DeleteFunc(all.Messages, func(m trail.Message) bool { return cursorOf(&m).compare(j.Handled) <= 0 })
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

// startTrial passes over the messages that cannot be replayed, and delivers the first that can.
func (w *work) startTrial(ctx context.Context) error {
	outcomes, err := w.sendNext(ctx, min(len(w.remaining), inspect.MaxReplayBatch), true)
	if err != nil {
		return err
	}
	first := slices.IndexFunc(outcomes, func(o string) bool { return o == inspect.ReplayReady || o == inspect.ReplayDone })
	if first < 0 {
		w.advance(outcomes)
		return nil
	}
	w.advance(outcomes[:first])
	id := w.remaining[0].ID
	if stored, err := w.deliver(ctx, 1); stored == 0 {
		return err
	}
	w.job.TrialID = id
	return w.save(ctx, func(*Job) {})
}

// awaitTrial waits for the next check of the trial, unless a user ends the trial first. It then continues the job if the
// group has consumed the first message, and stops it if the group has failed to.
func (w *work) awaitTrial(ctx context.Context) error {
	for end := time.Now().Add(w.trialInterval); time.Now().Before(end); {
		if j, _ := Get(w.Registry.Current(), w.job.ID); j.State != Trying || !sleep(ctx, pollInterval) {
			return nil
		}
	}
	life, err := w.Trail.Lifecycle(ctx, w.job.TrialID)
	if err != nil {
		return err
	}
	switch consumed, failed := trialResult(&life, &w.job); {
	case failed:
		return w.end(ctx, Stopped, CauseTrialFailed, "")
	case consumed && w.job.Request.Selection.By == SelectUnfollowed:
		return w.awaitTrialKey(ctx)
	case consumed:
		return w.save(ctx, func(j *Job) { j.State = Running })
	}
	return nil
}

// awaitTrialKey continues a replay of stopped keys once the first key has reached the next step, and stops it if the key does not.
// The group may be the wrong one or still faulty, and one message is then the least harm.
func (w *work) awaitTrialKey(ctx context.Context) error {
	if w.trialConsumed.IsZero() {
		w.trialConsumed, w.trialInterval = time.Now(), 0
	}
	h, err := w.history(ctx, &w.job)
	if err != nil {
		return err
	}
	c, err := w.recheck(ctx, &w.job, h, []trail.Message{{ID: w.job.TrialID}})
	if err != nil {
		return err
	}
	switch {
	case !c.stopped[w.job.TrialID]:
		return w.save(ctx, func(j *Job) { j.State = Running })
	case h.IsUnderway(w.trialConsumed.UnixMicro(), c.at.UnixMicro()):
		return nil
	case w.job.Counts.Replayed < trialsFor(h) && len(w.remaining) > 0:
		w.job.TrialID, w.trialConsumed = "", time.Time{}
		return w.save(ctx, func(*Job) {})
	}
	return w.end(ctx, Stopped, CauseTrialStopped, "")
}

// maxTrials limits the messages that are delivered before any of their keys has arrived.
const maxTrials = 10

// trialsFor returns how many keys must fail to arrive before that is unlikely to be the step's usual filtering.
func trialsFor(h *flows.History) int64 {
	const chance = 0.05
	if h.Habit == flows.PassesAll {
		return 1
	}
	trials := int64(1)
	for trials < maxTrials && math.Pow(1-h.Share, float64(trials)) > chance {
		trials++
	}
	return trials
}

// trialResult reports whether the group has consumed the copy that a job stored, and whether it has failed on it.
func trialResult(life *trail.Lifecycle, j *Job) (consumed, failed bool) {
	var trial *trail.Message
	for i := range life.Messages {
		m := &life.Messages[i]
		switch {
		case m.Owner() != j.Group:
		case m.ResentFrom != "" && (m.Replay() == j.ID || m.Replay() == "" && m.AppendedMicros > j.Handled.Micros):
			trial, failed = m, false // a dead letter's copy does not name the replay
		case trial != nil && m.ResentFrom == "":
			failed = true // a retry or dead letter follows
		}
	}
	if trial == nil {
		return false, failed
	}
	c := fate.Copy{Events: new(fate.Reader).Events(life, j.Group, trial)}
	h := c.History()
	return h.Consumed(), failed || h.Returned.Kind != 0
}

func (w *work) end(ctx context.Context, state, cause, detail string) error {
	return w.save(ctx, func(j *Job) { j.State, j.Cause, j.Detail = state, cause, detail })
}

// save stores the progress. It also applies change, unless a user has stopped the job in the meantime.
func (w *work) save(ctx context.Context, change func(*Job)) error {
	_, err := update(ctx, w.Registry, w.job.ID, func(j *Job) error {
		if w.job.Handled.compare(j.Handled) >= 0 { // another leader may have got further
			j.Handled, j.Counts, j.Selected = w.job.Handled, w.job.Counts, w.job.Selected
			j.TrialID, j.Incomplete = w.job.TrialID, w.job.Incomplete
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
