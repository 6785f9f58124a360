package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const (
	deployEvery = 90 * time.Second
	// deployStep is the time between the replacements of two instances. It exceeds sendTimeout, so that the old instance's
	// last sends can finish.
	deployStep = 10 * time.Second
)

// A companyLoad runs the simulated applications of a plan.
type companyLoad struct {
	plan        *companyPlan
	nameServers []string
	brokers     [][]string  // the addresses of each broker group's replicas, the leader first
	fail        func(error) // ends the benchmark

	running                        map[*application][]atomic.Pointer[instance]
	hosts, sent, failed, delivered atomic.Uint64

	mu        sync.Mutex
	latencies hist // of the successful sends
}

func (c *companyLoad) countSend(took time.Duration) {
	c.sent.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latencies.add(took)
}

// takeLatencies returns the latencies since the last call.
func (c *companyLoad) takeLatencies() hist {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := c.latencies
	c.latencies = hist{}
	return taken
}

// start starts all instances, which run until ctx ends.
func (c *companyLoad) start(ctx context.Context) error {
	if err := c.storeUnusedOffsets(); err != nil {
		return err
	}
	c.running = map[*application][]atomic.Pointer[instance]{}
	for _, app := range c.plan.applications {
		slots := make([]atomic.Pointer[instance], app.instances)
		c.running[app] = slots
		for nth := range slots {
			in, err := c.join(ctx, app, nth)
			if err != nil {
				return err
			}
			in.consume()
			slots[nth].Store(in)
		}
	}
	for app, slots := range c.running {
		for _, t := range app.topics {
			go produce(ctx, t, slots)
		}
	}
	go c.deployInTurn(ctx)
	return nil
}

func (c *companyLoad) join(ctx context.Context, app *application, nth int) (*instance, error) {
	in, err := c.connect(ctx, app, nth)
	if err != nil {
		return nil, err
	}
	return in, in.announce()
}

// storeUnusedOffsets commits offsets without announcing a consumer, as an import from another cluster does.
func (c *companyLoad) storeUnusedOffsets() error {
	for _, addrs := range c.brokers {
		client := rpc.Client{Addr: addrs[0], Timeout: stallTimeout}
		defer client.Close()
		for _, g := range c.plan.unused {
			for id := range companyQueues {
				f, err := client.Do(wire.UpdateConsumerOffset, []rpc.Field{{Name: "consumerGroup", Value: g.name},
					{Name: "topic", Value: g.topic}, {Name: "queueId", Value: strconv.Itoa(id)}, {Name: "commitOffset", Value: "0"}}, nil)
				if err != nil {
					return err
				}
				if f.Code != 0 {
					return fmt.Errorf("offset of %s: code %d %s", g.name, f.Code, f.Remark)
				}
			}
		}
	}
	return nil
}

// produce sends a topic's messages at random times, each from a random instance.
func produce(ctx context.Context, t *companyTopic, instances []atomic.Pointer[instance]) {
	due := time.Now()
	for n := 1; ; n++ {
		due = due.Add(time.Duration(rand.ExpFloat64() / t.perSecond * float64(time.Second)))
		if sleep(ctx, time.Until(due)) != nil {
			return
		}
		go instances[rand.IntN(len(instances))].Load().send(t, n)
	}
}

// deployInTurn replaces the instances of one application after another.
func (c *companyLoad) deployInTurn(ctx context.Context) {
	for turn := 0; sleep(ctx, deployEvery) == nil; turn++ {
		go c.deploy(ctx, c.plan.applications[len(c.plan.applications)-1-turn%len(c.plan.applications)])
	}
}

func (c *companyLoad) deploy(ctx context.Context, app *application) {
	for nth := range c.running[app] {
		in, err := c.join(ctx, app, nth)
		if err != nil {
			c.fail(err)
			return
		}
		old := c.running[app][nth].Swap(in)
		if sleep(ctx, deployStep) != nil {
			return
		}
		old.stop()
		in.consume()
	}
}
