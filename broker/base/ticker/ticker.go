package ticker

import "time"

// Next returns the time until the next wall-clock multiple of d. The result is never 0.
func Next(d time.Duration) time.Duration { return next(d, 0) }

func next(d, late time.Duration) time.Duration {
	return d - time.Duration(time.Now().Add(-late).UnixNano())%d
}

// Ticker delivers ticks at wall-clock multiples of a period. Unlike time.Ticker, it must be rearmed
// with Rest after each tick. Ticks missed in the meantime are skipped.
type Ticker struct {
	C <-chan time.Time

	timer *time.Timer
}

// NewTicker returns a Ticker that fires at the next multiple of d.
func NewTicker(d time.Duration) *Ticker {
	t := time.NewTimer(Next(d))
	return &Ticker{t.C, t}
}

// Rest rearms the ticker to fire at the next multiple of d.
func (t *Ticker) Rest(d time.Duration) { t.RestLate(d, 0) }

// RestLate is like Rest, but offsets the tick by late, which must be less than d. Use it to stagger
// work that several processes must not do at the same time.
func (t *Ticker) RestLate(d, late time.Duration) { t.timer.Reset(next(d, late)) }

// Stop stops the ticker.
func (t *Ticker) Stop() { t.timer.Stop() }
