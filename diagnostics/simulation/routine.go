package simulation

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// A shape holds a fault's requirements for the randomly generated group into which it is injected.
type shape struct {
	models       []model // nil allows all
	minConsumers int
	minRate      float64
	loaded       bool // its busiest consumer is 35 to 60% loaded, so that modest changes overload it
}

// addPipeline adds a topic and a healthy group that reads it.
func (w *world) addPipeline(s shape) *group {
	name := fmt.Sprint("orders", len(w.topics))
	t := w.addTopic(name, 0)
	t.rate = w.logUniform(max(2, s.minRate), 200) * (1 + t.daily) / (1 + t.daily*math.Sin(t.phase))
	if s.models == nil {
		s.models = []model{pull, pull, push, simple}
	}
	g := w.addGroup(fmt.Sprint("billing", len(w.groups)), t, oneOf(w, s.models...))
	least := max(1, s.minConsumers)
	for range least + w.rand.IntN(min(8, len(t.queues))-least+1) {
		g.join("")
	}
	g.seconds = 1
	load := w.logUniform(0.02, 0.6)
	if s.loaded {
		t.rate, t.daily, load = t.level(), 0, w.uniform(0.35, 0.6)
	}
	g.seconds = load * g.capacity() / t.rate
	if !s.loaded {
		g.seconds = min(g.seconds, w.logUniform(0.005, 0.5))
	} else if g.seconds > 0.5 {
		g.seconds, g.threads = g.seconds/float64(g.threads), 1
	}
	return g
}

// routine schedules the harmless events of a group until a time: bursts, rollouts of consumers and of producers, and
// single pauses.
func (g *group) routine(until int64) {
	w, t := g.w, g.topic
	for at := w.now + w.between(time.Minute, 10*time.Minute); ; at += w.between(5*time.Minute, 10*time.Minute) {
		if at+3*60*second > until {
			return
		}
		w.at(at, oneOf(w,
			func() {
				t.burst = w.uniform(2, 8)
				w.at(w.now+w.between(time.Second, 25*time.Second), func() { t.burst = 1 })
			},
			func() {
				t.burst = w.uniform(20, 50)
				w.at(w.now+second, func() { t.burst = 1 })
			},
			func() {
				if w.chance(0.3) {
					g.version = fmt.Sprint("5.2.", w.clients)
				}
				g.rollout(nil)
			},
			func() {
				for i, s := range t.senders {
					w.at(w.now+int64(i)*10*second, func() { w.relocate(s) })
				}
			},
			func() { oneOf(w, g.consumers...).pausedUntil = w.now + w.between(time.Second, 8*time.Second) },
		))
	}
}

// rollout replaces the consumers one after the other, and calls started with each new one.
func (g *group) rollout(started func(*consumer)) {
	w := g.w
	at, surge := w.now, w.chance(0.5)
	for _, old := range slices.Clone(g.consumers) {
		gap := w.between(time.Second, 10*time.Second)
		stop, start := at, at+gap
		if surge {
			stop, start = start, stop
		}
		w.at(stop, func() { old.leave(false) })
		w.at(start, func() {
			if c := g.join(""); started != nil {
				started(c)
			}
		})
		at += gap + w.between(2*time.Second, 12*time.Second)
	}
}
