//go:build exhaustive

package standby

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

var promotions = flag.Int("promotions", 10, "forced promotions in TestPromotionsSkipNothing")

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

// Two Java groups of two consumers each go through forced promotions while they have a backlog. The old primary is cut off first, so
// their offsets are beyond the fork, and they reach the new primary at different times, after it has reused those offsets.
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
	for _, version := range []string{"4.9.8", "5.5.0"} {
		for _, route := range []string{"-Droute=3000", "-Droute=9000"} {
			groups[version] = append(groups[version], start(version, "chaos-consume", "-Dgroup="+version[:1], "-Dwork=25", route))
		}
	}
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

	producer.Stop()
	sent := slices.DeleteFunc(producer.Events(), func(e harness.Event) bool { return e.Kind != "A" })
	for version, consumers := range groups {
		deliveries := 0
		consumers[0].Await(fmt.Sprintf("the group of Java %s to handle every acknowledged message", version), func() error {
			handled, events := map[harness.MessageID]bool{}, slices.Concat(consumers[0].Events(), consumers[1].Events())
			for _, e := range events {
				handled[e.ID] = true
			}
			deliveries = len(events)
			missing := slices.DeleteFunc(slices.Clone(sent), func(e harness.Event) bool { return handled[e.ID] })
			return harness.Unless(len(missing) == 0, "%d are missing, such as %v", len(missing), missing[:min(len(missing), 5)])
		})
		t.Logf("Java %s: %d acknowledged, %d deliveries", version, len(sent), deliveries)
	}
}
