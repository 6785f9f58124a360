package simulation

import (
	"slices"
	"time"

	f "github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/signals"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A fault is a kind of incident.
type fault struct {
	name  string
	shape shape
	// traffic marks a change by the producers, which can be combined with a fault of the same group's consumers.
	traffic bool
	start   func(g *group, c *cause)
}

// A cause is an injected fault, with the codes of the findings that describe it correctly.
type cause struct {
	fault   string
	group   *group
	began   int64
	at      int64    // start of the time allowed for diagnosis; for a gradual slowdown, when it becomes severe
	names   []string // codes of the findings that identify this cause
	narrows []string // codes that list it as one of two possible causes
	effects []string // codes of its true consequences
	// culprits, if not empty, are the only consumers that a finding with a code in names may blame.
	culprits []*consumer
	values   map[string]string // values that a finding with a code in names must not contradict
	// scalable reports that more consumers would do no harm.
	scalable bool
}

// severity returns the shortest processing time that is clearly a slowdown, and a random one that is at least that
// long. Both are in seconds.
func (g *group) severity() (least, seconds float64) {
	least = max(5*g.seconds, 0.5)
	return least, g.w.logUniform(least, max(2*least, 8))
}

// slowEffects are true of any slowdown: leases may run out, and the backlog may grow before the cause is clear.
var slowEffects = []string{f.AcksTooLate, f.FallingBehind}

func slowGroup(g *group, c *cause) {
	_, seconds := g.severity()
	g.slowdown = func(*consumer) float64 { return seconds }
	c.names, c.narrows, c.effects = []string{f.GroupSlow}, []string{f.BusiestSlow}, slowEffects
}

func slowSome(g *group, c *cause, codes ...string) {
	_, seconds := g.severity()
	g.slowdown = func(one *consumer) float64 {
		if slices.Contains(c.culprits, one) {
			return seconds
		}
		return 0
	}
	c.names, c.narrows, c.effects = codes, []string{f.BusiestSlow}, slowEffects
}

var faults = []fault{
	{name: "slow consumer", shape: shape{minConsumers: 2}, start: func(g *group, c *cause) {
		c.culprits = []*consumer{oneOf(g.w, g.consumers...)}
		slowSome(g, c, f.ConsumerSlow)
	}},
	{name: "slow group", start: slowGroup},
	{name: "slow ramp", start: func(g *group, c *cause) {
		w := g.w
		least, seconds := g.severity()
		began, length := w.now, float64(w.between(30*time.Second, 3*time.Minute))
		slowGroup(g, c)
		g.slowdown = func(*consumer) float64 { return seconds * min(1, float64(w.now-began)/length) }
		c.at += int64(length * least / seconds)
	}},
	{name: "slow at capacity", shape: shape{loaded: true}, start: func(g *group, c *cause) {
		seconds := g.seconds * g.w.uniform(4, 8)
		slowGroup(g, c)
		g.slowdown = func(*consumer) float64 { return seconds }
	}},
	{name: "slow version", shape: shape{minConsumers: 3}, start: func(g *group, c *cause) {
		g.version = "5.3.0"
		for _, old := range slices.Clone(g.consumers[:1+g.w.rand.IntN(len(g.consumers)/2)]) {
			old.leave(false)
			c.culprits = append(c.culprits, g.join(""))
		}
		slowSome(g, c, f.VersionSlow)
		c.effects = append([]string{f.RolloutSlow, f.ConsumerSlow}, c.effects...)
	}},
	{name: "slow network", shape: shape{minConsumers: 3}, start: func(g *group, c *cause) {
		c.culprits = slices.Clone(g.consumers[:1+g.w.rand.IntN(len(g.consumers)/2)])
		for _, one := range c.culprits {
			one.addr = "10.9" + one.addr[len("10.2"):]
		}
		slowSome(g, c, f.NetworkSlow)
		c.effects = append([]string{f.ConsumerSlow}, c.effects...)
	}},
	{name: "shared dependency", start: func(g *group, c *cause) {
		slowGroup(g, c)
		slowGroup(g.partner, c)
		c.names, c.effects = []string{f.SharedDependency}, append([]string{f.GroupSlow}, c.effects...)
	}},
	{name: "hung consumer", shape: shape{minConsumers: 2}, start: func(g *group, c *cause) {
		c.culprits = []*consumer{oneOf(g.w, g.consumers...)}
		c.culprits[0].hung = true
		c.names, c.narrows = []string{f.ConsumerHung}, []string{f.QueueStuck}
	}},
	{name: "hung group", start: func(g *group, c *cause) {
		for _, one := range g.consumers {
			one.hung = true
		}
		c.names = []string{f.GroupHung}
		if len(g.consumers) == 1 {
			c.names = []string{f.ConsumerHung}
		}
	}},
	{name: "pausing consumer", start: func(g *group, c *cause) {
		w, one := g.w, oneOf(g.w, g.consumers...)
		period := w.between(15*time.Second, 35*time.Second)
		length := w.between(4*time.Second, time.Duration(period*2/5)*time.Microsecond)
		for at := w.now; at < w.now+2*observation; at += period {
			w.at(at, func() { one.pausedUntil = at + length })
		}
		c.names, c.culprits, c.effects = []string{f.ConsumerPausing}, []*consumer{one}, []string{f.FallingBehind}
	}},
	{name: "restarting consumer", start: func(g *group, c *cause) {
		w, one := g.w, oneOf(g.w, g.consumers...)
		up, down := w.between(4*time.Second, 18*time.Second), w.between(time.Second, 6*time.Second)
		for at := w.now; at < w.now+2*observation; at += up + down {
			w.at(at, func() { one.leave(true) })
			w.at(at+down, func() { one = g.join(signals.HostOf(one.addr)) })
		}
		c.names, c.effects = []string{f.ConsumerRestarts}, []string{f.FallingBehind, f.ConsumersMissing}
	}},
	{name: "unlike consumer", start: func(g *group, c *cause) {
		c.names, c.culprits = []string{f.ConsumerUnlike}, []*consumer{g.join("192.168.1.23")}
		slices.Reverse(g.consumers) // its ID sorts first, so it receives a queue
	}},
	{name: "blocking message", shape: shape{models: []model{pull}}, start: func(g *group, c *cause) {
		g.blocks = true
		c.names, c.narrows = []string{f.MessageBlocks}, []string{f.QueueStuck}
		if g.threads == 1 { // its only thread is blocked
			c.names = append(c.names, f.ConsumerHung)
		}
	}},
	{name: "retry storm", start: func(g *group, c *cause) {
		share := g.w.uniform(0.3, 1)
		g.failures = [3]float64{share, share, share}
		c.names, c.values = []string{f.RetryStorm}, map[string]string{"tag": ""}
	}},
	{name: "failing tag", shape: shape{minRate: 4}, start: func(g *group, c *cause) {
		tag := oneOf(g.w, g.topic.senders...).tag
		g.failures[tag] = 1
		c.names, c.values = []string{f.RetryStorm}, map[string]string{"tag": tags[tag]}
	}},
	{name: "failing consumer", shape: shape{minConsumers: 2, minRate: 4}, start: func(g *group, c *cause) {
		c.culprits = []*consumer{oneOf(g.w, g.consumers...)}
		c.culprits[0].failure = g.w.uniform(0.5, 1)
		c.names, c.effects = []string{f.ConsumerFailing}, []string{f.RetryStorm}
	}},
	{name: "no consumers", start: func(g *group, c *cause) {
		for len(g.consumers) > 0 {
			g.consumers[0].leave(true)
		}
		c.names, c.scalable = []string{f.NoConsumers}, true
	}},
	{name: "missing consumers", shape: shape{minConsumers: 4, loaded: true}, start: func(g *group, c *cause) {
		for len(g.consumers) > 1 && g.capacity() > 0.75*g.topic.level() {
			g.consumers[0].leave(true)
		}
		c.names, c.effects, c.scalable = []string{f.ConsumersMissing}, []string{f.FallingBehind}, true
	}},
	{name: "overload", shape: shape{loaded: true}, traffic: true, start: func(g *group, c *cause) {
		factor := g.w.uniform(1.5, 3) * g.capacity() / g.topic.level()
		for _, s := range g.topic.senders {
			s.factor = factor
		}
		c.names, c.effects, c.scalable = []string{f.Overloaded}, []string{f.TrafficSurged, f.FallingBehind}, true
	}},
	{name: "hot queue", shape: shape{models: []model{pull}, minConsumers: 4, loaded: true},
		start: func(g *group, c *cause) {
			g.topic.hot = g.w.uniform(0.85, 1)
			c.names, c.effects = []string{f.HotQueue}, []string{f.FallingBehind}
		}},
	{name: "traffic stops", start: func(g *group, c *cause) {
		for _, s := range g.topic.senders {
			s.factor = 0
		}
		c.names = []string{f.TrafficStopped}
	}},
	{name: "producer stops", shape: shape{minRate: 4}, traffic: true, start: func(g *group, c *cause) {
		name := oneOf(g.w, g.topic.senders...).group
		for _, s := range g.topic.senders {
			if s.group == name {
				s.factor = 0
			}
		}
		c.names, c.values = []string{f.TrafficStopped, f.TrafficDropped}, map[string]string{"producer": name}
		c.scalable = true
	}},
	{name: "traffic drops", traffic: true, start: func(g *group, c *cause) {
		factor := g.w.uniform(0.1, 0.4)
		for _, s := range g.topic.senders {
			s.factor = factor
		}
		c.names, c.values = []string{f.TrafficDropped}, map[string]string{"part": ""}
	}},
	{name: "producer surges", traffic: true, start: func(g *group, c *cause) {
		s := oneOf(g.w, g.topic.senders...)
		s.factor = 1 + g.w.uniform(1.5, 6)/s.share
		c.names, c.effects = []string{f.TrafficSurged}, []string{f.Overloaded, f.FallingBehind}
		c.values = map[string]string{"producer": s.group, "tag": tags[s.tag], "host": signals.HostOf(s.addr)}
		c.scalable = true
	}},
	{name: "size changes", traffic: true, start: func(g *group, c *cause) {
		s := oneOf(g.w, g.topic.senders...)
		s.size *= g.w.logUniform(4, 50) / s.share
		c.names = []string{f.SizeChanged}
		c.values = map[string]string{"producer": s.group, "tag": tags[s.tag], "host": signals.HostOf(s.addr)}
		c.scalable = true
	}},
	{name: "not forwarding", start: func(g *group, c *cause) {
		g.output = nil
		c.names = []string{f.NotForwarding}
	}},
	{name: "checker undecided", start: func(g *group, c *cause) {
		w, every := g.w, g.w.between(100*time.Millisecond, 4*time.Second)
		for at := w.now + 6*second; at < w.now+2*observation; at += every {
			w.at(at, func() {
				w.recorder.Step(&trail.StoredStep{Step: trail.Step{Name: trail.StepCheck, Group: "payments",
					Client: "10.1.0.1@1", Broker: broker, Place: at, Attempt: 1, AtMicros: at}})
			})
		}
		c.names, c.scalable = []string{f.Undecided}, true
	}},
}
