package main

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A sample is one completed request of an open loop. Samples are assigned to phases after the run.
type sample struct {
	planned time.Time
	took    time.Duration
	refusal string
}

// A recorder keeps the samples of an open loop, per connection.
type recorder struct {
	load    load
	samples [][]sample
	errs    []error
	stop    chan struct{}
	wg      sync.WaitGroup
}

func record(addr string, l load) *recorder {
	r := &recorder{load: l, samples: make([][]sample, l.conns), errs: make([]error, l.conns), stop: make(chan struct{})}
	for i := range l.conns {
		r.wg.Add(1)
		go func() {
			defer r.wg.Done()
			r.errs[i] = openConn(addr, l, i, r.stop, func(f *wire.Frame, planned time.Time) {
				s := sample{planned: planned, took: time.Since(planned)}
				if f.Code != 0 {
					s.refusal = fmt.Sprintf("code %d: %.200s", f.Code, f.Remark)
				}
				r.samples[i] = append(r.samples[i], s)
			})
		}()
	}
	return r
}

// end stops the load and waits for outstanding requests. The samples are then complete.
func (r *recorder) end() error {
	close(r.stop)
	r.wg.Wait()
	return errors.Join(r.errs...)
}

// A phase is a time range of a run, with the nodes' usage at both ends.
type phase struct {
	text     string
	from, to time.Time
	before   []usage // per node; the leader is first
	after    []usage
}

// latencies returns the sorted latencies of the successful requests that were planned in a phase, the number of
// rejected ones, and the reason for one of those.
func (r *recorder) latencies(s *phase) (took []time.Duration, refused int, refusal string) {
	for _, conn := range r.samples {
		for _, x := range conn {
			switch {
			case x.planned.Before(s.from) || !x.planned.Before(s.to):
			case x.refusal != "":
				refused++
				refusal = x.refusal
			default:
				took = append(took, x.took)
			}
		}
	}
	slices.Sort(took)
	return took, refused, refusal
}

func quantileOf(sorted []time.Duration, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))]
}
