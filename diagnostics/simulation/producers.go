package simulation

import (
	"fmt"
	"math"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A topic holds queues and generates their traffic.
type topic struct {
	w       *world
	name    string
	queues  [][]message
	readers []*group
	senders []*sender
	owner   *group // set for a retry topic

	rate    float64 // messages per second
	regular bool    // arrivals are evenly spaced instead of Poisson
	daily   float64 // the amplitude of the daily cycle
	phase   float64
	noise   float64 // the standard deviation of a slow drift of the rate
	drift   float64
	burst   float64 // multiplies the rate; 1 outside a burst
	hot     float64 // the share of messages that go to queue 0 because of their key

	carry float64 // the part of a message that is left over from the last second
	turn  int
	row   trail.StoredMessage
}

type message struct {
	tag     uint8
	attempt uint8
}

var tags = []string{"created", "paid", "shipped"}

// A sender is the traffic of one producer with one tag.
type sender struct {
	group, client, addr string
	tag                 uint8
	share, factor       float64
	size                float64
}

func (w *world) addTopic(name string, rate float64) *topic {
	t := &topic{w: w, name: name, queues: make([][]message, oneOf(w, 4, 4, 8, 8, 16)), rate: rate, burst: 1,
		regular: w.chance(0.3), daily: w.uniform(0, 0.6), phase: w.uniform(0, 2*math.Pi), noise: w.uniform(0, 0.12)}
	size, total := w.logUniform(100, 4000), 0.0
	for producer := range 3 {
		for host := range 2 {
			s := &sender{group: fmt.Sprintf("%s-producer-%d", name, producer), tag: uint8(producer), factor: 1,
				share: w.uniform(0.5, 1.5), size: size * w.uniform(0.8, 1.25)}
			if w.chance(0.5) {
				s.tag = uint8((producer + host) % len(tags))
			}
			w.relocate(s)
			t.senders, total = append(t.senders, s), total+s.share
		}
	}
	for _, s := range t.senders {
		s.share /= total
	}
	w.topics = append(w.topics, t)
	return t
}

// relocate moves a sender to a new process on a new host.
func (w *world) relocate(s *sender) {
	w.clients++
	host := fmt.Sprintf("10.1.%d.%d", w.clients/250%250, w.clients%250+1)
	s.client, s.addr = fmt.Sprintf("%s@%d#1", host, w.clients), host+":40000"
}

// level returns the rate that the daily cycle prescribes now.
func (t *topic) level() float64 {
	days := float64(t.w.now-epoch) / float64(24*3600*second)
	return t.rate * (1 + t.daily*math.Sin(t.phase+2*math.Pi*days)) / (1 + t.daily)
}

// plan schedules the arrivals of the next second.
func (t *topic) plan() {
	w := t.w
	const memory = 0.97 // fraction of the drift that remains after a second
	t.drift = memory*t.drift + math.Sqrt(1-memory*memory)*t.noise*w.rand.NormFloat64()
	rate := t.level() * math.Exp(t.drift) * t.burst * t.weight()
	if rate == 0 {
		return
	}
	for t.carry < rate {
		w.push(event{at: w.now + int64(t.carry/rate*1e6), topic: t})
		if t.regular {
			t.carry++
		} else {
			t.carry += w.rand.ExpFloat64()
		}
	}
	t.carry -= rate
}

func (t *topic) weight() (sum float64) {
	for _, s := range t.senders {
		sum += s.share * s.factor
	}
	return sum
}

// pick returns the sender of an arrival, or nil if all have stopped.
func (t *topic) pick() *sender {
	left := t.w.rand.Float64() * t.weight()
	for _, s := range t.senders {
		left -= s.share * s.factor
		if left < 0 {
			return s
		}
	}
	return nil
}

func (t *topic) send(s *sender) {
	if s == nil {
		return
	}
	m := &t.row.Message
	m.ProducerGroup, m.ProducerClient, m.ProducerAddr = s.group, s.client, s.addr
	m.BodyBytes = uint32(s.size * (0.5 + t.w.rand.Float64()))
	t.turn++
	id := t.turn % len(t.queues)
	if t.hot > 0 && t.w.chance(t.hot) {
		id = 0
	}
	t.store(id, message{tag: s.tag})
}

func (t *topic) store(id int, stored message) {
	m := &t.row.Message
	m.Broker, m.Topic, m.QueueID, m.QueueOffset = broker, t.name, int32(id), int64(len(t.queues[id]))
	m.Tag = tags[stored.tag]
	t.queues[id] = append(t.queues[id], stored)
	t.w.recorder.Message(&t.row)
	if t.owner != nil {
		t.owner.offer(t.owner.queues[len(t.owner.queues)-1])
	}
	for _, g := range t.readers {
		g.offer(g.queues[id])
	}
}
