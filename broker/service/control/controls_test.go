package control

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
)

const (
	tick     = 10  // resolution of the simulation, in ms
	exchange = 200 // interval of a node's steps and requests, in ms
	backlog  = math.MaxInt32
)

// A cluster simulates three nodes that step and exchange reports at different phases.
type cluster struct {
	t     *testing.T
	now   int64
	state *registry.State
	nodes [3]*Controls // nil while a node is down
	queue [3]float64   // messages that are waiting on each node
	rand  *rand.Rand
}

func newCluster(t *testing.T) *cluster {
	return &cluster{t: t, now: 1_800_000_000_000, state: &registry.State{}, nodes: [3]*Controls{{}, {}, {}},
		rand: rand.New(rand.NewPCG(1, 2))}
}

// set stores an object, or deletes it if spec is nil, and applies the result on every node.
func (c *cluster) set(kind, name string, spec any) {
	c.t.Helper()
	e := registry.Edit{Kind: kind, Name: name}
	if spec != nil {
		e.Spec, _ = json.Marshal(spec)
	}
	var err error
	if c.state, err = c.state.Apply(&registry.Change{Edits: []registry.Edit{e}}, time.UnixMilli(c.now)); err != nil {
		c.t.Fatal(err)
	}
	for i, n := range c.nodes {
		if n != nil {
			c.apply(i)
		}
	}
}

func (c *cluster) apply(node int) {
	if err := c.nodes[node].Apply(c.state, c.now); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) limit(perSecond float64, ramp int64) {
	c.set(inspect.KindRateLimit, "g", inspect.RateLimit{PerSecond: perSecond, RampMillis: ramp, Since: c.now})
}

// run advances the time, and calls work for each running node at each tick.
func (c *cluster) run(seconds int64, work func(node int)) {
	for end := c.now + seconds*1000; c.now < end; c.now += tick {
		for i, n := range c.nodes {
			if n == nil {
				continue
			}
			switch (c.now + int64(i)*70) % exchange {
			case 0:
				n.Step(c.now)
			case 30: // so a report is 170 ms old when it is used
				for j, peer := range c.nodes {
					if j != i && peer != nil {
						n.Receive(uint64(j+1), peer.Report(c.now), c.now)
					}
				}
			}
			work(i)
		}
	}
}

// deliver runs the cluster while messages arrive at random at the given rates. It returns each node's delivery rate and
// their sum.
func (c *cluster) deliver(seconds int64, arrivals [3]float64) (rates [3]float64, total float64) {
	c.run(seconds, func(i int) {
		c.queue[i] += arrivals[i] * tick / 1000 * 2 * c.rand.Float64()
		g := c.nodes[i].Group("g")
		for c.queue[i] >= 1 && !g.Paused(c.now, "broker-a", "t", "t", 0) {
			taken := g.Take(c.now, 32)
			if taken == 0 {
				break
			}
			n := min(taken, int(c.queue[i]))
			g.GiveBack(taken - n)
			c.queue[i] -= float64(n)
			rates[i] += float64(n) / float64(seconds)
		}
	})
	return rates, rates[0] + rates[1] + rates[2]
}

func near(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > want*tolerance+1e-9 {
		t.Errorf("%s: got %.2f per second, want %.2f within %.0f%%", what, got, want, tolerance*100)
	}
}

func TestRateIsKeptWhateverTheDistribution(t *testing.T) {
	for _, limit := range []float64{50, 1000, 100_000} {
		for name, shares := range map[string][3]float64{
			"even": {5, 5, 5}, "one node": {0, 5, 0}, "two nodes": {5, 0, 5}, "trickles": {5, 0.1, 0.2},
			"near the fair share": {5, 0.33, 0.3}, "barely over": {0.9, 0.2, 0.1},
		} {
			t.Run(fmt.Sprint(limit, " ", name), func(t *testing.T) {
				c := newCluster(t)
				c.limit(limit, 0)
				arrivals := [3]float64{shares[0] * limit, shares[1] * limit, shares[2] * limit}
				_, total := c.deliver(10, arrivals)
				near(t, "first 10 s", total, limit, 0.05)
				for range 3 {
					rates, total := c.deliver(10, arrivals)
					near(t, "later", total, limit, 0.02)
					for i, rate := range rates {
						if shares[i] > 0 && shares[i] <= 0.2 {
							near(t, "a node below its fair share", rate, arrivals[i], 0.08)
						}
					}
				}
			})
		}
	}
}

func TestRateIsKeptWhileDemandMoves(t *testing.T) {
	c := newCluster(t)
	c.limit(1000, 0)
	c.deliver(5, [3]float64{})
	sum := 0.0
	for i := range 15 {
		c.queue = [3]float64{}
		c.queue[i%3] = backlog
		_, total := c.deliver(2, [3]float64{})
		if sum += total; i%5 == 4 {
			near(t, "10 s with a move every 2 s", sum/5, 1000, 0.05)
			sum = 0
		}
	}
}

func TestLowRatesAreKept(t *testing.T) {
	for _, limit := range []float64{0.1, 1, 3} {
		c := newCluster(t)
		c.limit(limit, 0)
		c.queue = [3]float64{backlog, backlog, backlog}
		rates, total := c.deliver(int64(200/limit), [3]float64{})
		near(t, "total", total, limit, 0.03)
		near(t, "one node", rates[2], limit/3, 0.1)
	}
}

func TestTrafficBelowTheLimitIsNotHeldBack(t *testing.T) {
	c := newCluster(t)
	c.limit(1000, 0)
	c.deliver(8, [3]float64{600, 100, 0})
	c.deliver(10, [3]float64{600, 100, 0})
	if s := c.nodes[2].Group("g").RateLimit(c.now); s.Limiting || math.Abs(s.Delivered-700) > 70 || c.queue[0] > 100 {
		t.Errorf("got %+v with %v waiting, want about 700 per second without limiting", s, c.queue)
	}
}

func TestSurvivorsTakeOverTheShareOfALostNode(t *testing.T) {
	c := newCluster(t)
	c.limit(900, 60_000)
	c.queue = [3]float64{backlog, backlog, backlog}
	c.deliver(5, [3]float64{})
	c.nodes[0] = nil
	_, total := c.deliver(10, [3]float64{})
	near(t, "after the loss", total, 900, 0.05)
	c.deliver(40, [3]float64{})
	c.nodes[0] = &Controls{}
	c.apply(0)
	rates, total := c.deliver(10, [3]float64{})
	near(t, "after the restart", total, 900, 0.05)
	near(t, "the restarted node, which must not ramp up alone", rates[0], 300, 0.1)
}

func TestRampUp(t *testing.T) {
	for name, interrupt := range map[string]func(*cluster){
		"pause": func(c *cluster) {
			c.set(inspect.KindPauses, "g", inspect.Pauses{{Since: c.now, Until: c.now + 5000}})
			if _, total := c.deliver(5, [3]float64{}); total != 0 {
				c.t.Errorf("%v per second during the pause", total)
			}
		},
		"outage": func(c *cluster) { c.run(60, func(int) {}) },
		"restart of the cluster": func(c *cluster) {
			c.now += 60_000
			for i := range c.nodes {
				c.nodes[i] = &Controls{}
				c.apply(i)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.limit(1000, 30_000)
			c.queue = [3]float64{backlog, backlog, 0}
			_, total := c.deliver(10, [3]float64{})
			near(t, "a new limit, which does not ramp up", total, 1000, 0.05)
			interrupt(c)
			for _, want := range []float64{250, 550, 850, 1000} {
				_, total := c.deliver(10, [3]float64{})
				near(t, "ramp-up", total, want, 0.08)
			}
		})
	}
}

// send runs the cluster while user sends to topic "t" at the given rates, and returns the rate of accepted messages.
func (c *cluster) send(seconds int64, user string, rates [3]float64) (accepted float64) {
	c.run(seconds, func(i int) {
		for c.queue[i] += rates[i] * tick / 1000; c.queue[i] >= 1; c.queue[i]-- {
			if c.nodes[i].Quotas().Admit(c.now, "t", user, 1) == nil {
				accepted++
			}
		}
	})
	return accepted / float64(seconds)
}

func TestQuota(t *testing.T) {
	c := newCluster(t)
	c.set(inspect.KindTopicQuota, "t", inspect.Quota{PerSecond: 1000})
	near(t, "uneven sends within the quota", c.send(10, "", [3]float64{800, 100, 0}), 900, 0)
	near(t, "the same, moved to another node", c.send(10, "", [3]float64{0, 100, 800}), 900, 0)
	c.send(5, "", [3]float64{3000, 100, 1000})
	near(t, "sends over the quota", c.send(10, "", [3]float64{3000, 100, 1000}), 1000, 0.03)
	c.send(1, "", [3]float64{})
	rejected := c.nodes[1].Quotas().States(false)[0].Rejected
	if own := c.nodes[1].Quotas().States(true)[0].Rejected; own != 0 || rejected < 43_000 || rejected > 47_000 {
		t.Errorf("rejected %d in the cluster and %d on the quiet node, want about 45,000 and 0", rejected, own)
	}

	c.set(inspect.KindTopicQuota, "t", inspect.Quota{PerSecond: 1000, ReportOnly: true})
	near(t, "report only", c.send(20, "", [3]float64{3000, 0, 0}), 3000, 0)
	if s := c.nodes[0].Quotas().States(false)[0]; s.Rejected != rejected || s.Reported < 38_000 || s.Reported > 41_000 ||
		math.Abs(s.Over-2000) > 100 {
		t.Errorf("got %+v, want 2,000 per second reported and no further rejection", s)
	}
}

func TestRejectedSendsDoNotUseTheOtherQuota(t *testing.T) {
	c := newCluster(t)
	c.set(inspect.KindTopicQuota, "t", inspect.Quota{PerSecond: 100})
	c.set(inspect.KindUserQuota, "noisy", inspect.Quota{PerSecond: 10})
	quotas, accepted := c.nodes[0].Quotas(), map[string]int{}
	for _, user := range []string{"noisy", "quiet"} {
		for range 500 {
			q := quotas.Admit(c.now, "t", user, 1)
			if q == nil {
				accepted[user]++
			} else if want := map[string]string{"noisy": "user noisy", "quiet": "topic t"}[user]; !strings.Contains(q.Rejection(), want) {
				t.Fatalf("%s: got %q, want the quota of %s", user, q.Rejection(), want)
			}
		}
	}
	if accepted["noisy"] != 10 || accepted["quiet"] != 90 {
		t.Errorf("accepted %v, want 10 and 90", accepted)
	}
}

func TestWithoutRulesNothingIsLookedUp(t *testing.T) {
	c := newCluster(t)
	c.limit(1, 0)
	c.set(inspect.KindUserQuota, "u", inspect.Quota{PerSecond: 1})
	c.set(inspect.KindRateLimit, "g", nil)
	c.set(inspect.KindUserQuota, "u", nil)
	if n := c.nodes[0]; n.groups.Load() != nil || n.Quotas() != nil || n.Limited() {
		t.Error("rules remain after they were removed")
	}
}

func TestAnUnreadableRuleDoesNotDisableTheOthers(t *testing.T) {
	s, _ := new(registry.State).Apply(&registry.Change{Edits: []registry.Edit{
		{Kind: inspect.KindPauses, Name: "bad", Spec: []byte(`7`)}, {Kind: inspect.KindPauses, Name: "g", Spec: []byte(`[{}]`)},
	}}, time.Time{})
	var c Controls
	if err := c.Apply(s, 1); err == nil || !strings.Contains(err.Error(), `"bad"`) || !c.Group("g").Pausing(1) {
		t.Errorf("got error %v, want one about group bad, and group g paused", err)
	}
}

func BenchmarkNoRules(b *testing.B) {
	c := new(Controls)
	for b.Loop() {
		if c.Group("billing") != nil || c.Quotas() != nil {
			b.Fatal("found a rule")
		}
	}
}
