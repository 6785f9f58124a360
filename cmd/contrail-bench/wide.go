package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/registrar"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// wideRun simulates a very large installation. Hundreds of broker groups register with one name server, and thousands
// of clients query routes and send heartbeats to one broker.
type wideRun struct {
	binary, dir             string
	groups, topics, clients int
	window                  time.Duration
	out                     io.Writer
}

const (
	wideMembers   = 3
	wideTopic     = "wide"           // all broker groups have it
	routeInterval = 30 * time.Second // route and heartbeat interval of RocketMQ clients
	wideTopics    = 3                // topics per client
)

func wideCommand() *cobra.Command {
	var s wideRun
	c := &cobra.Command{Use: "wide [routes|clients|trail ...]",
		Short: "Measure routes, clients and the trail store at the scale of a very large installation",
		Args:  cobra.OnlyValidArgs, ValidArgs: []string{"routes", "clients", "trail"},
		RunE: func(cmd *cobra.Command, steps []string) error {
			s.out = cmd.OutOrStdout()
			return s.run(steps)
		}}
	c.Flags().StringVar(&s.binary, "contrail", "bin/contrail", "path of the contrail program")
	c.Flags().IntVar(&s.groups, "groups", 300, "number of broker groups, each with three replicas")
	c.Flags().IntVar(&s.topics, "topics", 1000, "topics per broker group, one of which all groups share")
	c.Flags().IntVar(&s.clients, "clients", 10_000, "number of clients, each with its own connection")
	c.Flags().DurationVar(&s.window, "window", 30*time.Second, "how long to measure each step")
	return c
}

func (s *wideRun) run(chosen []string) (err error) {
	s.dir, err = os.MkdirTemp(".", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(s.dir)
	for _, step := range []struct {
		name string
		do   func() error
	}{{"routes", s.routes}, {"clients", s.heartbeats}, {"trail", s.trail}} {
		if len(chosen) > 0 && !slices.Contains(chosen, step.name) {
			continue
		}
		err := step.do()
		if err != nil {
			return err
		}
	}
	return nil
}

// watch prints a server's CPU and memory usage over one window.
func (s *wideRun) watch(t *target, what string) error {
	before, err := read(t.pid)
	if err != nil {
		return err
	}
	time.Sleep(s.window)
	after, err := read(t.pid)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "  %-64s %6.3f cores %6d MiB\n", what, (after.cpu-before.cpu).Seconds()/
		after.at.Sub(before.at).Seconds(), after.rss>>20)
	return nil
}

// ownTopics lists the topics of one broker group.
type ownTopics []catalog.Topic

func (o ownTopics) Topics() []catalog.Topic { return o }

func (o ownTopics) Topic(name string) (catalog.Topic, bool) {
	for i := range o {
		if o[i].Name == name {
			return o[i], true
		}
	}
	return catalog.Topic{}, false
}

func (s *wideRun) routes() error {
	addr, err := freeAddr()
	if err != nil {
		return err
	}
	conf := filepath.Join(s.dir, "names.yaml")
	text := fmt.Sprintf("dir: %s\nroles: [namesrv]\nnameServer: {listen: %q}\n", filepath.Join(s.dir, "names"), addr)
	err = os.WriteFile(conf, []byte(text), 0o644)
	if err != nil {
		return err
	}
	t, err := spawn("names", s.dir, addr, s.binary, "serve", "--config", conf)
	if err != nil {
		return err
	}
	defer t.stop()
	began := time.Now()
	all := s.register(addr)
	defer func() {
		var ending sync.WaitGroup
		for _, r := range all {
			ending.Go(r.Close)
		}
		ending.Wait()
	}()
	size, err := s.routed(addr)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "a name server with %d broker groups of %d replicas, %d topics each: all routes known after %s\n",
		s.groups, wideMembers, s.topics, time.Since(began).Round(10*time.Millisecond))
	err = s.watch(t, "with only the brokers")
	if err != nil {
		return err
	}
	err = s.moved(addr, all)
	if err != nil {
		return err
	}
	for _, share := range []struct {
		topic, text string
		rate        float64
	}{
		{topicOf(0, 1), "the route of a topic in one broker group", float64(s.clients*wideTopics) / routeInterval.Seconds()},
		{wideTopic, fmt.Sprintf("the route of a topic in all broker groups (%d KB per response)", size>>10),
			float64(s.clients) / routeInterval.Seconds()},
	} {
		err := s.queryRoutes(t, share.topic, share.text, share.rate)
		if err != nil {
			return err
		}
	}
	return nil
}

func topicOf(group, n int) string { return fmt.Sprintf("topic-%04d-%04d", group, n) }

// register registers all replicas with the name server.
func (s *wideRun) register(addr string) []*registrar.Registrar {
	all := make([]*registrar.Registrar, s.groups*wideMembers)
	var starting sync.WaitGroup
	places := make(chan struct{}, 32)
	for g := range s.groups {
		name := fmt.Sprintf("broker-%04d", g)
		topics := ownTopics{catalog.NewTopic(name, 1), catalog.NewTopic(wideTopic, queues)}
		for i := range s.topics - 1 {
			topics = append(topics, catalog.NewTopic(topicOf(g, i), queues))
		}
		for m := range wideMembers {
			places <- struct{}{}
			starting.Go(func() {
				defer func() { <-places }()
				all[g*wideMembers+m] = registrar.Start(namesrv.Member{Cluster: "wide", Broker: name, ID: int64(m),
					Term: 1,
					Addr: fmt.Sprintf("10.%d.%d.%d:10911", m, g>>8, g&255)},
					[]registrar.NameServer{registrar.NewRemote(rpc.Client{Addr: addr})}, topics,
					slog.New(slog.DiscardHandler))
			})
		}
	}
	starting.Wait()
	return all
}

// routed waits until the route of the shared topic lists every replica, and returns its size.
func (s *wideRun) routed(addr string) (size int, err error) {
	c := rpc.Client{Addr: addr, Timeout: 10 * time.Second}
	defer c.Close()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
		r, n, err := routeOf(&c, wideTopic)
		if err == nil && len(r.Brokers) == s.groups {
			whole := true
			for i := range r.Brokers {
				whole = whole && len(r.Brokers[i].Addrs) == wideMembers
			}
			if whole {
				return n, nil
			}
		}
		if time.Now().After(end) {
			return 0, fmt.Errorf("after two minutes the route has %d of %d broker groups: %w", len(r.Brokers), s.groups,
				err)
		}
	}
}

func routeOf(c *rpc.Client, topic string) (r namesrv.Route, size int, err error) {
	f, err := c.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: topic},
		{Name: "acceptStandardJsonOnly", Value: "true"}}, nil)
	if err == nil && f.Code != 0 {
		err = fmt.Errorf("route of %s: code %d %s", topic, f.Code, f.Remark)
	}
	if err != nil {
		return r, 0, err
	}
	return r, len(f.Body), wire.Unmarshal(f.Body, &r)
}

// moved measures how long a leader change takes to appear in the routes.
func (s *wideRun) moved(addr string, all []*registrar.Registrar) error {
	c := rpc.Client{Addr: addr, Timeout: 10 * time.Second}
	defer c.Close()
	var took hist
	for g := range min(s.groups, 50) {
		want := fmt.Sprintf("10.1.%d.%d:10911", g>>8, g&255)
		began := time.Now()
		all[g*wideMembers].SetID(1, 2)
		all[g*wideMembers+1].SetID(0, 2)
		for {
			r, _, err := routeOf(&c, topicOf(g, 0))
			if err != nil {
				return err
			}
			if r.Brokers[0].Addrs["0"] == want {
				break
			}
			if time.Since(began) > time.Minute {
				return fmt.Errorf("the new leader is not in the route after a minute: %v", r.Brokers[0].Addrs)
			}
		}
		took.add(time.Since(began))
	}
	fmt.Fprintf(s.out, "  a new leader is in the routes after %s (median), at most %s\n",
		took.quantile(0.5).Round(time.Millisecond),
		took.max.Round(time.Millisecond))
	return nil
}

// queryRoutes queries a route at a fixed total rate.
func (s *wideRun) queryRoutes(t *target, topic, text string, rate float64) error {
	const lanes = 16
	var asked atomic.Int64
	var asking sync.WaitGroup
	stop, errs, took := make(chan struct{}), make([]error, lanes), make([]hist, lanes)
	began := time.Now()
	for l := range lanes {
		asking.Go(func() {
			c := rpc.Client{Addr: t.addr, Timeout: time.Minute}
			defer c.Close()
			for errs[l] == nil {
				n := asked.Add(1)
				due := began.Add(time.Duration(float64(n) / rate * float64(time.Second)))
				select {
				case <-stop:
					return
				case <-time.After(time.Until(due)):
				}
				f, err := c.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: topic}}, nil)
				if err == nil && f.Code != 0 {
					err = fmt.Errorf("route: code %d %s", f.Code, f.Remark)
				}
				errs[l] = err
				took[l].add(time.Since(due))
			}
		})
	}
	err := s.watch(t, fmt.Sprintf("and %.0f queries/s for %s", rate, text))
	close(stop)
	asking.Wait()
	s.answered(took)
	return errors.Join(append(errs, err)...)
}

// heartbeats measures one broker with many connected consumers.
func (s *wideRun) heartbeats() error {
	t, err := startContrail(s.binary, s.dir, "broker", synced, "off")
	if err != nil {
		return err
	}
	defer t.stop()
	err = createTopic(t.addr, topic, queues)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "a broker with %d clients, each with a connection and a heartbeat every %s\n", s.clients,
		routeInterval)
	err = s.watch(t, "without clients")
	if err != nil {
		return err
	}
	const lanes = 64
	var beating, begun sync.WaitGroup
	stop, errs, took := make(chan struct{}), make([]error, lanes), make([]hist, lanes)
	began := time.Now()
	for l := range lanes {
		begun.Add(1)
		beating.Go(func() {
			errs[l] = s.beat(t, l, lanes, stop, &took[l], begun.Done)
		})
	}
	begun.Wait()
	fmt.Fprintf(s.out, "  all registered after %s\n", time.Since(began).Round(10*time.Millisecond))
	err = s.watch(t, "with clients")
	close(stop)
	beating.Wait()
	s.answered(took)
	return errors.Join(append(errs, err)...)
}

func (s *wideRun) answered(took []hist) {
	var sum hist
	for l := range took {
		sum.merge(&took[l])
	}
	fmt.Fprintf(s.out, "    response time %s (median), %s (p99)\n", sum.quantile(0.5).Round(10*time.Microsecond),
		sum.quantile(0.99).Round(10*time.Microsecond))
}

// beat sends the heartbeats of the clients numbered lane, lane+lanes, lane+2*lanes and so on, spread evenly over time.
// It calls begun once all of them have registered.
func (s *wideRun) beat(t *target, lane, lanes int, stop chan struct{}, took *hist, begun func()) error {
	var mine []*rpc.Client
	once := sync.OnceFunc(begun)
	defer once()
	defer func() {
		for _, c := range mine {
			c.Close()
		}
	}()
	one := func(i int) error {
		n := strconv.Itoa(lane + i*lanes)
		body := fmt.Appendf(nil, `{"clientID":"10.0.0.1@%s","producerDataSet":[{"groupName":"CLIENT_INNER_PRODUCER"}],`+
			`"consumerDataSet":[{"groupName":"group-%d","consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING",`+
			`"consumeFromWhere":"CONSUME_FROM_LAST_OFFSET","subscriptionDataSet":[{"topic":%q,"subString":"*",`+
			`"expressionType":"TAG","subVersion":1}]}]}`, n, (lane+i*lanes)%1000, topic)
		f, err := mine[i].Do(wire.Heartbeat, nil, body)
		if err == nil && f.Code != 0 {
			err = fmt.Errorf("heartbeat: code %d %s", f.Code, f.Remark)
		}
		return err
	}
	for lane+len(mine)*lanes < s.clients {
		mine = append(mine, &rpc.Client{Addr: t.addr, Timeout: time.Minute})
		err := one(len(mine) - 1)
		if err != nil {
			return err
		}
	}
	once()
	for began, n := time.Now(), 0; ; n++ {
		due := began.Add(time.Duration(n+1) * routeInterval / time.Duration(len(mine)))
		select {
		case <-stop:
			return nil
		case <-time.After(time.Until(due)):
		}
		err := one(n % len(mine))
		if err != nil {
			return err
		}
		took.add(time.Since(due))
	}
}
