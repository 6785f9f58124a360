//go:build exhaustive

package standby

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/test/harness"
)

var promotions = flag.Int("promotions", 3, "forced promotions in TestPromotionsSkipNothing; the third returns to a site that was promoted before")

// Clients of both protocols work whichever site's address they pick.
func TestClientsListBothSites(t *testing.T) {
	s, east, _ := startSites(t, harness.ClusterOptions{})
	s.West.Each((*harness.Node).Start)
	awaitFollowing(t, s.West)
	harness.RunClient(t, harness.GoClient(t, "goclient"), s.West.NameServers()[0], "consumers", "go-")
	harness.CreateGRPCResources(t, east.Broker(), "grpc-")
	both := s.West.Endpoints() + ";" + s.East.Endpoints()
	harness.RunClient(t, harness.GoClient(t, "grpcclient"), both, "normal", "grpc-")
}

// The primary is lost, and applications start before the standby is promoted.
func TestJavaConsumersStartAtACutOffStandby(t *testing.T) {
	s, _, west := startSites(t, harness.ClusterOptions{})
	s.East.CreateOrderedTopic()
	s.West.Each((*harness.Node).Start)
	awaitFollowing(t, s.West)
	s.Cut(true)
	s.East.Each((*harness.Node).Kill)
	start := func(scenario, option string) *harness.Client {
		return harness.StartClient(t, harness.Java(t, "java", "5.5.0").Command(t, slices.Concat(harness.FastRebalance,
			[]string{option, "-Dstarts=1", "contrail.Suite", strings.Join(s.West.NameServers(), ";"), scenario, "t-"})...)...)
	}
	consumers := []*harness.Client{start("chaos-consume", "-Dgroup=push"), start("chaos-poll", "-Dgroup=lite")}
	for _, c := range consumers {
		c.AwaitText("started")
	}
	change(t, west, "promote", "west", "--yes")
	start("chaos-produce", "-Drate=60")
	for _, c := range consumers {
		c.AwaitEvents("deliveries", 100, func(e harness.Event) bool { return e.Kind == "C" })
	}
}

// Three Java groups of two consumers each go through forced promotions while they have a backlog. The old primary is cut off first, so
// their offsets are beyond the fork, and they reach the new primary at different times, after it has reused those offsets.
// Once they have caught up, no restart makes them repeat a message.
func TestPromotionsSkipNothing(t *testing.T) {
	s, _, _ := startSites(t, harness.ClusterOptions{})
	s.East.CreateOrderedTopic()
	s.West.Each((*harness.Node).Start)
	awaitFollowing(t, s.West)
	start := func(version, scenario string, options ...string) *harness.Client {
		return harness.StartClient(t, harness.Java(t, "java", version).Command(t, slices.Concat(options, []string{
			"-Drocketmq.client.rebalance.waitInterval=2000", "contrail.Suite",
			strings.Join(slices.Concat(s.West.NameServers(), s.East.NameServers()), ";"), scenario, "t-"})...)...)
	}
	producer, groups := start("5.5.0", "chaos-produce", "-Drate=60", "-Droute=1000"), map[string][]*harness.Client{}
	kinds := map[string][2]string{"push4": {"4.9.8", "chaos-consume"}, "push5": {"5.5.0", "chaos-consume"}, "lite": {"5.5.0", "chaos-poll"}}
	addConsumers := func(route string) {
		for name, kind := range kinds {
			groups[name] = append(groups[name], start(kind[0], kind[1], "-Dgroup="+name, "-Dwork=25", route))
		}
	}
	addConsumers("-Droute=3000")
	addConsumers("-Droute=9000")
	after := func(kind string) func(harness.Event) bool {
		now := time.Now().UnixMilli()
		return func(e harness.Event) bool { return e.Kind == kind && e.Millis > now }
	}
	awaitTraffic := func(n int) {
		t.Helper()
		sent, consumed := after("A"), after("C")
		producer.AwaitEvents("more sends", n, sent)
		for _, consumers := range groups {
			for _, c := range consumers {
				c.AwaitEvents("more deliveries", n/2, consumed)
			}
		}
	}

	awaitTraffic(20)

	primary, standby, names := s.East, s.West, []string{"west", "east"}
	for round := range *promotions {
		awaitFollowing(t, standby)
		s.Cut(true)
		awaitTraffic(150)
		primary.Each((*harness.Node).Kill)
		change(t, standby.Nodes[0], "promote", names[round%2], "--yes")
		s.Cut(false)
		primary, standby = standby, primary
		awaitTraffic(100)
		standby.Each((*harness.Node).Start)
		lost(t, primary.Nodes[0]) // waits for the old site's nodes
		t.Logf("promotion %d left out %d messages", round+1, len(lost(t, primary.Nodes[0], "--resend")))
	}

	deliveries := func(group string) (events []harness.Event) {
		for _, c := range groups[group] {
			events = append(events, c.Events()...)
		}
		return events
	}
	// catchUp stops the producer, and waits until every group has handled and committed its messages.
	catchUp := func() {
		t.Helper()
		producer.Stop()
		sent := slices.DeleteFunc(producer.Events(), func(e harness.Event) bool { return e.Kind != "A" })
		for name := range groups {
			testenv.Await(t, "group "+name+" to handle every acknowledged message", func() error {
				handled := map[harness.MessageID]bool{}
				for _, e := range deliveries(name) {
					handled[e.ID] = true
				}
				missing := slices.DeleteFunc(slices.Clone(sent), func(e harness.Event) bool { return handled[e.ID] })
				return harness.Unless(len(missing) == 0, "%d are missing, such as %v", len(missing), missing[:min(len(missing), 5)])
			})
			testenv.Await(t, "group "+name+" to have no backlog", func() error {
				var g inspect.Group
				err := harness.API(primary.Nodes[0].Console, "/groups/"+harness.OrderedGroup+name, &g)
				return harness.Unless(err == nil && g.LagMessages == 0, "it has %d: %v", g.LagMessages, err)
			})
			t.Logf("%s: %d acknowledged; %d deliveries so far", name, len(sent), len(deliveries(name)))
		}
	}
	catchUp()

	// Each group restarts with one consumer, because a rebalance repeats messages even without a promotion.
	var topic inspect.Topic
	if err := harness.API(primary.Nodes[0].Console, "/topics/"+harness.OrderedTopic, &topic); err != nil {
		t.Fatal(err)
	}
	ends := map[string]int64{}
	for _, q := range topic.Queues {
		ends[fmt.Sprint(q.Broker, "/", q.ID)] = q.Max
	}
	for _, consumers := range groups {
		for _, c := range consumers {
			c.Stop()
		}
	}
	clear(groups)
	addConsumers("-Droute=3000")
	producer = start("5.5.0", "chaos-produce", "-Drate=60", "-Droute=1000")
	for _, n := range primary.Nodes {
		awaitTraffic(600)
		n.Kill()
		awaitTraffic(100)
		n.Start()
	}
	catchUp()
	for name := range groups {
		places := map[harness.Place]bool{}
		for _, e := range deliveries(name) {
			if places[e.At] || e.At.Offset < ends[queueOf(e)] {
				t.Errorf("group %s repeated %s", name, e.Line)
			}
			places[e.At] = true
		}
	}
}

func queueOf(e harness.Event) string { return fmt.Sprint(e.At.Group, "/", e.At.Queue) }
