package stops

import (
	"context"
	"errors"
	"slices"
	"testing"
)

func TestStopsInReverseOrderDespiteErrors(t *testing.T) {
	var l List
	var order []int
	failure := errors.New("failure")
	l.AddFunc(func() { order = append(order, 1) })
	l.Go(t.Context(), func(ctx context.Context) { <-ctx.Done(); order = append(order, 2) })
	l.AddCloser(func() error { order = append(order, 3); return failure })
	if err := l.StopAllBut(t.Context(), 1); !errors.Is(err, failure) || !slices.Equal(order, []int{3, 2}) {
		t.Errorf("order %v, error %v", order, err)
	}
	if err := l.Stop(t.Context()); err != nil || !slices.Equal(order, []int{3, 2, 1}) {
		t.Errorf("order %v, error %v", order, err)
	}
}

func TestAHungGoroutineDelaysOnlyUntilTheLimit(t *testing.T) {
	var l List
	l.Go(t.Context(), func(context.Context) { <-t.Context().Done() })
	limit, cancel := context.WithCancel(t.Context())
	cancel()
	if err := l.Stop(limit); err != nil {
		t.Error(err)
	}
}
