package engine

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
)

// Timeouts and backoff of notifications.
const (
	sendTimeout    = 30 * time.Second // for one attempt
	initialBackoff = 5 * time.Second
	maxBackoff     = 5 * time.Minute
	shutdownGrace  = 3 * time.Second // how long Close waits for notifications in flight
)

// worker sends notifications to one receiver. Only its run goroutine calls Send. The Runner's
// goroutine owns all fields below jobs.
type worker struct {
	jobs       chan job
	stop       func() // ends run after the batch that it has
	receiver   Receiver
	route      *policy.Route // nil for a receiver of the configuration file
	busy       bool
	next       time.Time // earliest time of the next attempt
	lastRepeat time.Time // when all standing alerts were last sent
	state      ReceiverState
}

// sendResult is the outcome of one attempt.
type sendResult struct {
	worker *worker
	alerts []Alarm
	at     time.Time
	err    error
}

// A job is a batch of alerts to send.
type job struct {
	to     Receiver
	alerts []Alarm
}

// startWorker starts a worker that has no receiver yet.
func (r *Runner) startWorker() *worker {
	running, stop := context.WithCancel(r.ctx)
	w := &worker{jobs: make(chan job, 1), stop: stop}
	r.wg.Go(func() { w.run(r.sending, running.Done(), r.sent) })
	return w
}

// run sends batches until stop is closed, and then sends any batch that is still queued. ctx outlives stop by up to
// shutdownGrace, so that the last batch can finish.
func (w *worker) run(ctx context.Context, stop <-chan struct{}, sent chan<- sendResult) {
	for {
		select {
		case j := <-w.jobs:
			w.try(ctx, j, sent)
			continue
		case <-stop:
		}
		select {
		case j := <-w.jobs:
			w.try(ctx, j, sent)
		default:
		}
		return
	}
}

func (w *worker) try(ctx context.Context, j job, sent chan<- sendResult) {
	attempt, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	err := j.to.Send(attempt, j.alerts)
	select {
	case sent <- sendResult{w, j.alerts, time.Now(), err}:
	case <-ctx.Done():
	}
}

// finish waits for the notifications in flight at shutdown and records their results, so that they
// are not repeated after a restart.
func (r *Runner) finish() {
	deadline := time.After(shutdownGrace)
	for _, w := range r.workers {
		for w.busy {
			select {
			case s := <-r.sent:
				r.recordResult(s)
			case <-deadline:
				return
			}
		}
	}
}

// send gives the outstanding notifications to each worker that is idle and not backing off.
func (r *Runner) send(now time.Time) {
	r.book.queueNotifications(r.book.receivers...) // also for the workers that cannot send now
	for _, w := range r.workers {
		if w.busy || now.Before(w.next) {
			continue
		}
		alerts := r.book.Unsent(w.receiver.Name(), now)
		if !w.receiver.Standing() && w.waitsForMore(alerts, now) {
			continue
		}
		if w.receiver.Standing() && (len(alerts) > 0 || now.Sub(w.lastRepeat) >= repeatInterval) {
			alerts = r.book.Standing(w.receiver.Name(), now)
			w.lastRepeat = now
		}
		if len(alerts) > 0 {
			w.busy = true
			w.jobs <- job{w.receiver, alerts}
		}
	}
	r.persist()
}

// handleResult records the outcome of an attempt and, if it succeeded, sends whatever became due in
// the meantime.
func (r *Runner) handleResult(s sendResult) {
	r.recordResult(s)
	r.publish(*r.view.Load())
	if _, isSelf := r.o.Source.Coordinator(); isSelf && s.err == nil {
		r.send(time.Now())
	}
}

func (r *Runner) recordResult(s sendResult) {
	w := s.worker
	w.busy = false
	if s.err == nil {
		w.state = ReceiverState{Name: w.state.Name, Kind: w.state.Kind, Stored: w.state.Stored, Sent: s.at.UnixMilli()}
		r.book.MarkSent(w.state.Name, s.alerts, s.at)
		r.persist()
		return
	}
	w.state.FailedAt, w.state.LastError = s.at.UnixMilli(), s.err.Error()
	w.state.Tries++
	w.next = s.at.Add(min(initialBackoff<<min(w.state.Tries-1, 10), maxBackoff))
	r.o.Log.Warn("alerts: notification failed, will retry", "receiver", w.state.Name, "tries", w.state.Tries,
		"err", s.err)
}
