package call

import (
	"context"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits of live streams.
const (
	sampleEvery       = time.Second
	maxStreamDuration = time.Hour // browsers reconnect automatically
)

// live samples the broker once a second and broadcasts each tick. A slow subscriber misses ticks
// and never blocks the others.
type live struct {
	broker  sources.Broker
	flow    func() inspect.Flow
	backlog func() int64
	trail   trail.Reader
	Series  cached.Series
	lag     int64 // read once per point unless someone watches; owned by the sampler
	lagAge  int   // samples since lag was computed

	mu struct {
		sync.Mutex
		listeners map[chan *api.Tick]bool
		last      *api.Tick // the newest tick
	}
}

func NewLive(b sources.Broker, flow func() inspect.Flow, backlog func() int64, t trail.Reader) *live {
	l := &live{broker: b, flow: flow, backlog: backlog, trail: t}
	l.mu.listeners = map[chan *api.Tick]bool{}
	return l
}

// Run samples until ctx ends.
func (l *live) Run(ctx context.Context) {
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for {
		l.sample(time.Now().UnixMilli())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (l *live) sample(nowMillis int64) {
	n := l.broker.InspectNode()
	l.lagAge++
	if l.lagAge >= cached.PointSamples || l.watched() {
		l.lag, l.lagAge = l.backlog(), 0
	}
	p, ok := l.Series.Add(cached.Counters{AtMillis: nowMillis, Flow: l.flow(), Lag: l.lag})
	if !ok {
		return
	}
	l.Broadcast(&api.Tick{Point: p, Trail: l.trail.Status(), Stopped: n.Stopped})
}

func (l *live) watched() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.mu.listeners) > 0
}

// Broadcast sends a tick to all subscribers, replacing any tick that they have not read yet.
func (l *live) Broadcast(tick *api.Tick) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.last = tick
	for c := range l.mu.listeners {
		select {
		case <-c:
		default:
		}
		c <- tick
	}
}

// Listen returns a channel of ticks that starts with the latest one.
func (l *live) Listen() (c chan *api.Tick, stop func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c = make(chan *api.Tick, 1)
	l.mu.listeners[c] = true
	if l.mu.last != nil {
		c <- l.mu.last
	}
	return c, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.mu.listeners, c)
	}
}

// Live streams the ticks. A team user does not get the cluster's totals.
func (c *Call) Live(_ *None, out *Stream[api.Tick]) error {
	if err := c.Hold(c.LiveStreams); err != nil {
		return err
	}
	ticks, stop := c.Sampler.Listen()
	defer stop()
	end := time.NewTimer(maxStreamDuration)
	defer end.Stop()
	if !out.Start() {
		return nil
	}
	for {
		select {
		case tick := <-ticks:
			if c.Team != nil {
				tick = &api.Tick{Point: api.Point{At: tick.Point.At}, Trail: teams.TrailStatus(c.Ctx, tick.Trail), Stopped: tick.Stopped}
			}
			if err := out.Send(tick); err != nil {
				return err
			}
		case <-end.C:
			return nil
		case <-c.Tasks.Ctx.Done():
			return nil
		case <-c.Ctx.Done():
			return nil
		}
	}
}
