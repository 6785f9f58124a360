package main

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A load describes the messages that producers send.
type load struct {
	topic    string
	queues   int
	conns    int
	inFlight int // per connection, in a closed loop
	rate     int // messages per second in total; selects an open loop if > 0
	size     int // body size in bytes
	json     bool
	keyed    int          // if > 0, each request has this many messages, each with a key
	due      func() int64 // returns the next delivery time in ms; nil for normal messages
}

// A result holds the counts and latencies of one window.
type result struct {
	messages  uint64
	refused   uint64
	latencies hist
	refusal   string
}

var keys atomic.Uint64 // counter for UNIQ_KEY

// produce sends until stop is closed, and returns the responses that arrived while measuring was set.
func produce(addr string, l load, measuring *atomic.Bool, stop chan struct{}) (*result, error) {
	var wg sync.WaitGroup
	results, errs := make([]result, l.conns), make([]error, l.conns)
	for i := range l.conns {
		wg.Add(1)
		go func() {
			defer wg.Done()
			if l.rate > 0 {
				errs[i] = openConn(addr, l, i, stop,
					func(f *wire.Frame, planned time.Time) { results[i].count(f, planned, measuring) })
			} else {
				errs[i] = closedConn(addr, l, i, measuring, stop, &results[i])
			}
		}()
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			return nil, fmt.Errorf("connection %d to %s: %w", i, addr, err)
		}
	}
	return sum(results), nil
}

func sum(results []result) *result {
	total := &result{}
	for i := range results {
		total.messages += results[i].messages
		total.refused += results[i].refused
		total.latencies.merge(&results[i].latencies)
		if results[i].refusal != "" {
			total.refusal = results[i].refusal
		}
	}
	return total
}

// closedConn keeps inFlight requests outstanding. After each read, it replaces the completed ones with a single write.
func closedConn(addr string, l load, i int, measuring *atomic.Bool, stop chan struct{}, r *result) error {
	conn, err := dialAsClient(addr, i)
	if err != nil {
		return err
	}
	defer conn.Close()
	t := newTemplate(l.topic, i%l.queues, l.size, l.json, l.due != nil)
	if l.keyed > 0 {
		t = newKeyedTemplate(l.topic, i%l.queues, l.size, l.keyed)
	}
	sent := make([]time.Time, l.inFlight)
	free := make([]uint32, l.inFlight)
	for s := range free {
		free[s] = uint32(s)
	}
	in := frameReader{conn: conn}
	var out []byte
	for {
		if !stopped(stop) {
			out = out[:0]
			now := time.Now()
			for _, slot := range free {
				out = t.append(out, 1_000_000_000+slot, keys.Add(1), l.json)
				if l.due != nil {
					t.setDue(out, l.due())
				}
				sent[slot] = now
			}
			free = free[:0]
			if _, err := conn.Write(out); err != nil {
				return err
			}
		}
		if len(free) == l.inFlight {
			return nil
		}
		_ = conn.SetReadDeadline(time.Now().Add(stallTimeout))
		if err := in.next(func(f *wire.Frame) error {
			slot := uint32(f.Opaque) - 1_000_000_000
			if int(slot) >= l.inFlight {
				return fmt.Errorf("response to unknown request %d", f.Opaque)
			}
			free = append(free, slot)
			r.count(f, sent[slot], measuring)
			return nil
		}); err != nil {
			return err
		}
	}
}

func (r *result) count(f *wire.Frame, sent time.Time, measuring *atomic.Bool) {
	if !measuring.Load() {
		return
	}
	if stored := f.Code == 0 || f.Code >= 10 && f.Code <= 12; !stored { // 10 to 12 report a slow disk or follower
		r.refused++
		r.refusal = fmt.Sprintf("code %d: %.200s", f.Code, f.Remark)
		return
	}
	r.messages++
	r.latencies.add(time.Since(sent))
}
