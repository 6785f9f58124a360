package cached

import (
	"context"
	"sync"
)

// TaskGroup runs the server's background goroutines, so that Close can cancel them and wait for them.
type TaskGroup struct {
	Ctx    context.Context
	cancel context.CancelFunc
	mu     sync.Mutex // keeps start from racing with close
	wg     sync.WaitGroup
}

func NewTaskGroup() *TaskGroup {
	ctx, cancel := context.WithCancel(context.Background())
	return &TaskGroup{Ctx: ctx, cancel: cancel}
}

// Start runs f in a new goroutine, unless the group is closed. It reports whether it did.
func (g *TaskGroup) Start(f func(context.Context)) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.Ctx.Err() != nil {
		return false
	}
	g.wg.Go(func() { f(g.Ctx) })
	return true
}

// Close cancels the tasks and waits for them to return.
func (g *TaskGroup) Close() {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	g.wg.Wait()
}
