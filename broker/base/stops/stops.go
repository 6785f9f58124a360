// Package stops undoes a sequence of starts in reverse order.
package stops

import (
	"context"
	"errors"
	"slices"
)

// A List holds the functions that stop the components started so far. The zero value is ready to use, by one goroutine at a time.
type List []func(context.Context) error

// Add appends a function that should return by the end of its context.
func (l *List) Add(stop func(context.Context) error) { *l = append(*l, stop) }

// AddFunc appends a function that cannot fail, and needs no time limit.
func (l *List) AddFunc(stop func()) {
	l.Add(func(context.Context) error { stop(); return nil })
}

// AddCloser appends a Close method.
func (l *List) AddCloser(close func() error) {
	l.Add(func(context.Context) error { return close() })
}

// Go calls run on a new goroutine. To stop it, the list cancels its context and waits for it, but only within the time limit,
// because run may be waiting for the response of another node.
func (l *List) Go(ctx context.Context, run func(context.Context)) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx)
	}()
	l.Add(func(limit context.Context) error {
		cancel()
		select {
		case <-done:
		case <-limit.Done():
		}
		return nil
	})
}

// Stop calls all functions, the last one first, and empties the list.
func (l *List) Stop(ctx context.Context) error { return l.StopAllBut(ctx, 0) }

// StopAllBut is like Stop, but keeps the first functions in the list.
func (l *List) StopAllBut(ctx context.Context, keep int) (err error) {
	for _, stop := range slices.Backward((*l)[keep:]) {
		err = errors.Join(err, stop(ctx))
	}
	*l = (*l)[:keep]
	return err
}
