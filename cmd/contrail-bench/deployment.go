package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// A driver sends and consumes with one broker's protocol. A topic has one queue or partition for each connection.
type driver interface {
	createTopic(ctx context.Context, topic string) error
	deleteTopic(ctx context.Context, topic string) error
	// produce sends on one connection until stop is closed and all responses have arrived. It counts them in r.
	produce(topic string, conn int, w workload, stop chan struct{}, r *result) error
	// consume receives and acknowledges the topic's messages as one group until ctx ends, and counts them.
	consume(ctx context.Context, topic string, consumed *receipts) error
}

// A result holds the counts and latencies of sends.
type result struct {
	messages  uint64
	refused   uint64
	latencies hist
	refusal   string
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

var keys atomic.Uint64 // counter for message IDs and keys

// A deployment is a running system.
type deployment struct {
	driver
	pids    []int     // the CPU time of their children counts too
	engines []*engine // the trail's, if the system is Contrail
	console string    // its address, if the system is Contrail
	close   func()
}

// A measurement describes a period in which messages were sent, and all work that they caused.
type measurement struct {
	messages       uint64
	took           time.Duration    // until the last one was consumed and was in the trail
	p99            time.Duration    // of the responses to sends
	delivery       [2]time.Duration // median and p99 from send to delivery, for a paced workload
	cpu, engineCPU time.Duration    // cpu includes engineCPU
	steal          float64          // in percent
	otherCores     float64          // used by other programs, such as the idle peers
	rejected       uint64
	rejection      string    // the reason for one of those
	settled        bool      // the system became idle
	warmUp         []float64 // the CPU time per message in each period of the warm-up, in µs
}

func (m *measurement) perMessage(d time.Duration) float64 {
	return float64(d.Microseconds()) / float64(m.messages)
}

const (
	// stallTimeout is how long a consumer or the trail may make no progress.
	stallTimeout = time.Minute
	// quietCores is the CPU use above 1.5 times the baseline that still counts as idle.
	quietCores = 0.05
	// A system has settled when it has been idle for settledFor. The benchmark waits at most settledMost for that.
	settledFor  = 2 * time.Second
	settledMost = time.Minute
)

// measure warms the system up, touches that many bytes of memory, and measures a workload on a new topic.
func (d *deployment) measure(ctx context.Context, topic string, w workload, warm warmUp, duration time.Duration, touch int64) (
	m measurement, err error) {
	if err := d.createTopic(ctx, topic); err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, d.deleteTopic(context.WithoutCancel(ctx), topic)) }()
	r := &topicRun{deployment: d, topic: topic, workload: w, consumed: receipts{paced: w.paced}}
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	g, running := errgroup.WithContext(running)
	g.Go(func() error {
		err := d.consume(running, topic, &r.consumed)
		if running.Err() == nil {
			return fmt.Errorf("the consumer stopped: %w", err)
		}
		return nil
	})
	g.Go(func() (err error) {
		if m, err = r.warmAndMeasure(running, warm, duration, touch); err == nil {
			cancel()
		}
		return err
	})
	err = g.Wait()
	return m, err
}

// A topicRun is the state of one measurement while its consumer runs.
type topicRun struct {
	*deployment
	topic     string
	workload  workload
	processes []int // the system's children, as of the start
	sent      uint64
	consumed  receipts
	idleCores float64
}

func (r *topicRun) warmAndMeasure(ctx context.Context, warm warmUp, duration time.Duration, touch int64) (m measurement, err error) {
	for _, pid := range r.pids {
		r.processes = append(r.processes, childrenOf(pid)...)
	}
	// Sampling also gives the consumer time to connect. A new pop group of RocketMQ would skip earlier messages.
	if _, r.idleCores, err = r.coresUsed(ctx); err != nil {
		return m, err
	}
	costs, err := r.warmUp(ctx, warm)
	if err != nil {
		return m, fmt.Errorf("warm-up: %w", err)
	}
	if err := touchMemory(touch); err != nil {
		return m, err
	}
	_, idle, err := r.coresUsed(ctx)
	if err != nil {
		return m, err
	}
	r.idleCores = min(r.idleCores, idle)
	mergedBefore, err := r.merged()
	if err != nil {
		return m, err
	}
	m, err = r.period(ctx, duration)
	m.warmUp = costs
	if err == nil && len(r.engines) > 0 {
		err = r.addPendingMerges(ctx, &m, mergedBefore)
	}
	return m, err
}

// merged returns the number of messages that were merged at least once, summed over the replicas of the trail.
func (r *topicRun) merged() (total int64, err error) {
	for _, e := range r.engines {
		n, err := e.merged()
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}

// addPendingMerges corrects m so that it includes the first merge of each of its messages. A minute or more can pass
// between merges, so a period can end before any merge, or include the merge of earlier messages. The cost of merging a
// message is measured by merging all of them. The much smaller tables of deliveries and settlements are assumed to be
// merged when the messages are.
func (r *topicRun) addPendingMerges(ctx context.Context, m *measurement, mergedBefore int64) error {
	mergedAfter, err := r.merged()
	if err != nil {
		return err
	}
	before, err := r.sample()
	if err != nil {
		return err
	}
	for _, e := range r.engines {
		if err := e.mergeAll(ctx); err != nil {
			return err
		}
	}
	after, err := r.sample()
	if err != nil {
		return err
	}
	replicas := int64(len(r.engines))
	m.addMerges(after.children-before.children, replicas*int64(r.sent), replicas*int64(m.messages)-(mergedAfter-mergedBefore))
	return nil
}

// addMerges adds the fraction pending/all of cpu to m, where cpu is the time that merging all rows took. pending is the
// number of rows that the period inserted minus those that it merged. It can be negative, because a period may also
// merge rows of the warm-up.
func (m *measurement) addMerges(cpu time.Duration, all, pending int64) {
	share := time.Duration(float64(cpu) * float64(pending) / float64(all))
	m.cpu, m.engineCPU = m.cpu+share, m.engineCPU+share
}

// A systemUsage is a sample of the CPU time of a system.
type systemUsage struct {
	usage
	children time.Duration // the part of usage.cpu that the child processes used
}

// sample fails if a process has exited, because its CPU time would be missing.
func (r *topicRun) sample() (u systemUsage, err error) {
	if u.usage, err = read(r.pids[0], slices.Clone(r.pids[1:])...); err != nil {
		return u, err
	}
	for _, pid := range r.processes {
		cpu, err := cpuOf(pid)
		if err != nil {
			return u, err
		}
		u.children, u.cpu = u.children+cpu, u.cpu+cpu
	}
	return u, nil
}

// coresUsed watches the system for settledFor. It returns the sample from the start of that time.
func (r *topicRun) coresUsed(ctx context.Context) (systemUsage, float64, error) {
	before, err := r.sample()
	if err == nil {
		err = sleep(ctx, settledFor)
	}
	if err != nil {
		return before, 0, err
	}
	after, err := r.sample()
	return before, float64(after.cpu-before.cpu) / float64(after.at.Sub(before.at)), err
}

// period sends for a duration, and waits until the messages are consumed, are in the trail, and cause no more work.
func (r *topicRun) period(ctx context.Context, duration time.Duration) (m measurement, err error) {
	before, err := r.sample()
	if err != nil {
		return m, err
	}
	sent, err := r.send(ctx, duration)
	if err != nil {
		return m, err
	}
	if err := r.awaitAll(ctx); err != nil {
		return m, err
	}
	m.took, m.delivery = time.Since(before.at), r.consumed.takeDelays()
	var after systemUsage
	for end := time.Now().Add(settledMost); !m.settled && time.Now().Before(end); {
		var cores float64
		if after, cores, err = r.coresUsed(ctx); err != nil {
			return m, err
		}
		m.settled = cores < 1.5*r.idleCores+quietCores
	}
	m.messages, m.p99, m.rejected, m.rejection = sent.messages, sent.latencies.quantile(0.99), sent.refused, sent.refusal
	m.cpu, m.steal = after.cpu-before.cpu, stealPercent(before.usage, after.usage)
	m.otherCores = foreign(before.usage, after.usage, m.cpu)
	if len(r.engines) > 0 {
		m.engineCPU = after.children - before.children
	}
	return m, nil
}

func (r *topicRun) send(ctx context.Context, duration time.Duration) (*result, error) {
	sending, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	g, sending := errgroup.WithContext(sending)
	stop := make(chan struct{})
	context.AfterFunc(sending, func() { close(stop) })
	results := make([]result, queues)
	for i := range results {
		g.Go(func() error { return r.produce(r.topic, i, r.workload, stop, &results[i]) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	total := sum(results)
	if total.messages == 0 {
		return nil, fmt.Errorf("no send succeeded: %s", total.refusal)
	}
	r.sent += total.messages
	return total, nil
}

// awaitAll waits until the consumer and every replica of the trail have all messages that were sent.
func (r *topicRun) awaitAll(ctx context.Context) error {
	err := awaitCount(ctx, "the consumer", r.sent, 10*time.Millisecond, func() (uint64, error) { return r.consumed.Load(), nil })
	for _, e := range r.engines {
		if err != nil {
			break
		}
		err = awaitCount(ctx, "the trail", r.sent, time.Second/2, func() (uint64, error) {
			n, err := e.query("SELECT count() FROM contrail.messages WHERE topic = '" + r.topic + "'")
			return uint64(n), err
		})
	}
	return err
}

// awaitCount polls a count until it reaches want. It fails if the count stops rising.
func awaitCount(ctx context.Context, what string, want uint64, interval time.Duration, count func() (uint64, error)) error {
	for most, rose := uint64(0), time.Now(); ; {
		n, err := count()
		switch {
		case n >= want:
			return nil
		case n > most:
			most, rose = n, time.Now()
		case time.Since(rose) > stallTimeout:
			return errors.Join(fmt.Errorf("%s has %d of %d messages, and got none for %s", what, most, want, stallTimeout), err)
		}
		if err := sleep(ctx, interval); err != nil {
			return err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// stopped reports whether stop is closed.
func stopped(stop chan struct{}) bool {
	select {
	case <-stop:
		return true
	default:
		return false
	}
}
