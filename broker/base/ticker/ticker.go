package ticker

import "time"

// Next returns the time until the next wall-clock multiple of d. The result is never 0.
func Next(d time.Duration) time.Duration { return next(d, 0) }

func next(d, offset time.Duration) time.Duration {
	return d - time.Duration(time.Now().Add(-offset).UnixNano())%d
}

// Ticker delivers ticks at wall-clock multiples of a period. Unlike with time.Ticker, the caller must call Rearm after
// each tick. Ticks missed in the meantime are skipped.
type Ticker struct {
	C <-chan time.Time

	timer *time.Timer
}

// NewTicker returns a Ticker that fires at the next multiple of d.
func NewTicker(d time.Duration) *Ticker {
	t := time.NewTimer(Next(d))
	return &Ticker{t.C, t}
}

// Rearm makes the ticker fire at the next multiple of d.
func (t *Ticker) Rearm(d time.Duration) { t.RearmOffset(d, 0) }

// RearmOffset is like Rearm, but delays the tick by offset, which must be less than d. Use it to stagger work that
// several processes must not do at the same time.
func (t *Ticker) RearmOffset(d, offset time.Duration) { t.timer.Reset(next(d, offset)) }

// Stop stops the ticker.
func (t *Ticker) Stop() { t.timer.Stop() }
