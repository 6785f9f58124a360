package simulation

import (
	"iter"
	"runtime/debug"
)

// A process runs sequential code, such as an operator's command, in simulated time. It is a coroutine: it runs only while the event
// that resumed it waits, so runs stay deterministic.
type process struct {
	yield      func(micros int64) bool
	unanswered bool // whether it has relayed a change and got no response
}

// killed is the panic that unwinds a process.
type killed struct{}

// sleep lets other events run for a while. It does not return if the process has been killed meanwhile.
func (p *process) sleep(micros int64) {
	if !p.yield(micros) {
		panic(killed{})
	}
}

// await returns the result from done, or false if there is none within the timeout.
func (p *process) await(done <-chan error, timeout int64) (ended bool, _ error) {
	for pause := int64(2 * milli); len(done) == 0; pause *= 2 {
		if timeout <= 0 {
			return false, nil
		}
		p.sleep(min(pause, timeout))
		timeout -= pause
	}
	return true, <-done
}

// spawn starts a process. Before each step, it is killed unless alive returns true, and it waits while paused does.
func (w *world) spawn(alive, paused func() bool, body func(*process)) {
	next, stop := iter.Pull(func(yield func(int64) bool) {
		defer func() {
			if r := recover(); r != nil && r != (killed{}) {
				w.violate("panic: %v\n%s", r, debug.Stack())
			}
		}()
		body(&process{yield: yield})
	})
	w.processes = append(w.processes, stop)
	var resume func()
	resume = func() {
		if !alive() {
			stop()
		} else if paused() {
			w.after(50*milli, resume)
		} else if micros, more := next(); more {
			w.after(micros, resume)
		}
	}
	w.after(0, resume)
}

func always() bool { return true }

// runProcess runs the world until body returns, and reports whether it did so in time.
func (w *world) runProcess(timeout int64, body func(*process)) (done bool) {
	end := w.now + timeout
	w.spawn(func() bool { return w.now < end }, never, func(p *process) { body(p); done = true })
	w.run(end, func() bool { return done })
	return done
}
