package replay

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// startTrial passes over the messages that cannot be replayed, and delivers the first that can.
func (w *work) startTrial(ctx context.Context) error {
	c, err := w.keys.ensure(ctx, &w.Sources, &w.job, w.remaining)
	if err != nil {
		return err
	}
	if c != nil && c.history.Filters() {
		if started, err := w.startWideTrial(ctx, c); started || err != nil {
			return err
		}
	}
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

// wideTrial is the number of messages that are tried at a step that filters. If a fifth of the selection is lost, one of them nearly
// always arrives.
const wideTrial = 20

// startWideTrial delivers messages from the middle of the selection, whose ends may have only filtered keys. It reports whether it
// has delivered any.
func (w *work) startWideTrial(ctx context.Context, latest *recheck) (bool, error) {
	margin := len(w.remaining) / 4
	middle := w.remaining[margin : len(w.remaining)-margin]
	chosen := make([]trail.Message, min(wideTrial, len(middle)))
	for i := range chosen {
		chosen[i] = middle[i*len(middle)/len(chosen)]
	}
	c, err := w.recheck(ctx, &w.job, latest.history, chosen)
	if err != nil {
		return false, err
	}
	outcomes, err := w.send(&w.job, chosen, c, false)
	if err != nil || !slices.Contains(outcomes, inspect.ReplayDone) {
		return false, err
	}
	j := &w.job
	for i, outcome := range outcomes {
		if outcome == inspect.ReplayDone {
			j.Tried = append(j.Tried, chosen[i].ID)
			Count(&j.Counts, outcome)
		}
	}
	w.remaining = slices.DeleteFunc(w.remaining, func(m trail.Message) bool { return slices.Contains(j.Tried, m.ID) })
	j.TrialID, j.Selected, w.unsaved = j.Tried[0], j.Counts.Sum()+int64(len(w.remaining)), true
	return true, w.save(ctx, func(*Job) {})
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

// awaitTrialKey continues a replay of stopped keys once a tried key has reached the next step, and stops it if none does. The group
// may be the wrong one or still faulty, and the rest would then only repeat its work.
func (w *work) awaitTrialKey(ctx context.Context) error {
	if w.trialConsumed.IsZero() {
		w.trialConsumed, w.trialInterval = time.Now(), 0
	}
	h, err := w.history(ctx, &w.job)
	if err != nil {
		return err
	}
	tried := []trail.Message{{ID: w.job.TrialID}}
	for _, id := range w.job.Tried {
		tried = append(tried, trail.Message{ID: id})
	}
	c, err := w.recheck(ctx, &w.job, h, tried)
	if err != nil {
		return err
	}
	switch {
	case slices.ContainsFunc(tried, func(m trail.Message) bool { return len(c.stopped[m.ID]) == 0 }):
		return w.save(ctx, func(j *Job) { j.State = Running })
	case h.IsUnderway(w.trialConsumed.UnixMicro(), c.at.UnixMicro()):
		return nil
	}
	return w.end(ctx, Stopped, CauseTrialStopped, "")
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
