package simulation

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/signals"
)

const (
	second = int64(1_000_000)
	never  = math.MaxInt64 / 2
	epoch  = 1_800_000_000 * second
	broker = "broker-a"
)

// A world is one simulated cluster. Times are in microseconds.
type world struct {
	rand     *rand.Rand
	now      int64
	events   []event // a heap
	recorder *signals.Recorder
	analyzer *findings.Analyzer
	topics   []*topic
	groups   []*group
	clients  int
	// lose, if set, reports whether the frame of the bucket that ends at a time is lost.
	lose func(end int64) bool
}

// An event is a message's arrival in topic, the end of job, or a call of do.
type event struct {
	at    int64
	topic *topic
	job   job
	do    func()
}

func newWorld(seed uint64) *world {
	return &world{rand: rand.New(rand.NewPCG(seed, 37)), now: epoch, recorder: signals.NewRecorder(),
		analyzer: findings.NewAnalyzer()}
}

func (w *world) at(at int64, do func()) { w.push(event{at: at, do: do}) }

func (w *world) push(e event) {
	w.events = append(w.events, e)
	i := len(w.events) - 1
	for ; i > 0 && w.events[(i-1)/2].at > e.at; i = (i - 1) / 2 {
		w.events[i] = w.events[(i-1)/2]
	}
	w.events[i] = e
}

func (w *world) pop() event {
	first, last := w.events[0], w.events[len(w.events)-1]
	w.events = w.events[:len(w.events)-1]
	for i := 0; i < len(w.events); {
		child := 2*i + 1
		if child+1 < len(w.events) && w.events[child+1].at < w.events[child].at {
			child++
		}
		if child >= len(w.events) || w.events[child].at >= last.at {
			w.events[i] = last
			break
		}
		w.events[i], i = w.events[child], child
	}
	return first
}

// run advances to end, and calls observe with the active findings after each bucket.
func (w *world) run(end int64, observe func([]findings.Finding)) {
	for tick := w.now + second; tick <= end; tick += second {
		for _, t := range w.topics {
			t.plan()
		}
		for len(w.events) > 0 && w.events[0].at < tick {
			e := w.pop()
			w.now = max(w.now, e.at)
			switch {
			case e.topic != nil:
				e.topic.send(e.topic.pick())
			case e.do != nil:
				e.do()
			default:
				e.job.by.finish(e.job)
			}
		}
		w.now = tick
		for _, g := range w.groups {
			g.tick()
		}
		if tick%signals.Step.Microseconds() == 0 {
			frames := []signals.Frame{w.recorder.Close(tick, []string{broker})}
			if w.lose != nil && w.lose(tick) {
				frames = nil
			}
			w.analyzer.Step(tick, []string{broker}, frames)
			observe(w.analyzer.Active())
		}
	}
}

func (w *world) uniform(low, high float64) float64 { return low + (high-low)*w.rand.Float64() }

func (w *world) logUniform(low, high float64) float64 {
	return math.Exp(w.uniform(math.Log(low), math.Log(high)))
}

func (w *world) between(low, high time.Duration) int64 {
	return int64(w.uniform(float64(low.Microseconds()), float64(high.Microseconds())))
}

func (w *world) chance(p float64) bool { return w.rand.Float64() < p }

func oneOf[T any](w *world, values ...T) T { return values[w.rand.IntN(len(values))] }
