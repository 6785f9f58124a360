package simulation

import (
	"errors"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// A scheduled message goes from pending to fired or canceled, and never changes again. A
// cancellation is therefore linearizable if its response is true when it is given: the message is
// canceled after a success, and not pending after "too late". No search over orderings is needed.

const cancelTimeout = 2 * second

// cancelling is an outstanding cancellation: first a barrier, then a proposal.
type cancelling struct {
	t       *timed
	a       *scheduled
	due     int64 // due time, in Unix milliseconds
	m       *member
	life    int
	began   int64
	barrier <-chan error
	tries   int
	ended   bool  // the proposal has completed
	err     error // the proposal's result
}

// cancelAnswer is the response to a cancellation.
type cancelAnswer struct {
	a   *scheduled
	err error
}

// mayCancel sometimes schedules a cancellation, usually around the due time on the leader's clock.
func (t *timed) mayCancel(a *scheduled, due int64) {
	if !t.chance(40) {
		return
	}
	delay := t.between(0, 3*second)
	if l := t.w.leader(); l != nil && t.chance(70) {
		delay = (due-l.now().UnixMilli())*milli + t.between(-150*milli, 100*milli)
	}
	t.w.after(min(max(delay, 0), 5*second), func() { t.cancel(a, due) })
}

func (t *timed) cancel(a *scheduled, due int64) {
	m := t.w.anyLeader()
	if m == nil || t.w.stopped {
		return
	}
	c := &cancelling{t: t, a: a, due: due, m: m, life: m.generation, began: t.w.now, barrier: m.shard.Barrier()}
	m.turn()
	c.poll()
}

// poll advances the cancellation. After a timeout or a crash, the client never gets a response.
func (c *cancelling) poll() {
	w := c.t.w
	if !c.m.up || c.m.generation != c.life || w.now-c.began > cancelTimeout {
		return
	}
	if c.m.paused || !c.step() {
		w.after(c.t.between(2*milli, 40*milli), c.poll)
	}
}

// step reports whether the cancellation has finished.
func (c *cancelling) step() bool {
	switch {
	case c.barrier != nil:
		select {
		case err := <-c.barrier:
			c.barrier = nil
			if err != nil {
				return true
			}
			return c.submit()
		default:
			return false
		}
	case !c.ended:
		return false
	case errors.Is(c.err, timer.ErrCanceled) && c.tries == 1:
		return c.submit()
	}
	c.answered(c.err)
	return true
}

// submit finds the message and submits the proposal. It reports whether the cancellation has
// already finished.
func (c *cancelling) submit() bool {
	b, err := c.m.shard.CancelTimer(topic, c.a.id, c.due)
	if err != nil {
		c.answered(err)
		return true
	}
	c.tries++
	c.ended = false
	b.Done = func(b *shard.Batch) { c.ended, c.err = true, b.Err }
	c.m.shard.Submit(b)
	c.m.turn()
	return false
}

func (c *cancelling) answered(err error) {
	w := c.t.w
	resp := cancelAnswer{c.a, err}
	if w.modelsAreCurrent(c.m) { // otherwise the model is behind; the final check covers it
		c.t.checkCancelResponse(resp)
	}
	c.t.answers = append(c.t.answers, resp)
}

// checkCancelResponse checks a cancellation's response against the model.
func (t *timed) checkCancelResponse(resp cancelAnswer) {
	w, a := t.w, resp.a
	states := t.log.states(a.id)
	if resp.err == nil {
		w.covered(Cancelled)
		if states[gone] == 0 {
			w.violate("cancellation of %s succeeded, but it is not canceled: %v", a.id, states)
		} else if a.sent == 1 && states[fired] > 0 {
			w.violate("cancellation of %s succeeded, but it was fired", a.id)
		}
		return
	}
	if a.acked == 0 || a.sent > 1 {
		return // it may never have been parked, or more than once
	}
	switch {
	case errors.Is(resp.err, timer.ErrTooLate):
		w.covered(TooLate)
		if states[pending] > 0 {
			w.violate("cancellation of %s was too late, but it is still pending", a.id)
		}
	case errors.Is(resp.err, timer.ErrCanceled), errors.Is(resp.err, shard.ErrNotScheduled):
		if states[gone] == 0 {
			w.violate("cancellation of %s returned [%v], but it is not canceled: %v", a.id, resp.err, states)
		}
	}
}
