package server

import (
	"context"
	"sync"
)

// taskGroup runs the server's background goroutines, so that Close can cancel them and wait for them.
type taskGroup struct {
	ctx    context.Context
	cancel context.CancelFunc
	mu     sync.Mutex // keeps start from racing with close
	wg     sync.WaitGroup
}

func newTaskGroup() *taskGroup {
	ctx, cancel := context.WithCancel(context.Background())
	return &taskGroup{ctx: ctx, cancel: cancel}
}

// start runs f in a new goroutine, unless the group is closed. It reports whether it did.
func (g *taskGroup) start(f func(context.Context)) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return false
	}
	g.wg.Go(func() { f(g.ctx) })
	return true
}

// close cancels the tasks and waits for them to return.
func (g *taskGroup) close() {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	g.wg.Wait()
}
