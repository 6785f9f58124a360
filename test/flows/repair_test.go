//go:build exhaustive

package flows

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/test/harness"
	"github.com/contrailmq/contrail/ui/api"
)

// A shop is the program test/clients/bookings.
type shop struct{ *harness.Client }

// orders counts how often the shop has printed an event for each order.
func (s shop) orders(event string) map[string]int {
	counts := map[string]int{}
	for line := range strings.Lines(s.Output()) {
		if order, ok := strings.CutPrefix(line, event+" "); ok && strings.HasSuffix(order, "\n") {
			counts[order]++
		}
	}
	return counts
}

func (s shop) awaitMore(event string, n int) {
	want := len(s.orders(event)) + n
	s.Await(fmt.Sprint(n, " more orders to be ", event), func() error { return harness.Unless(len(s.orders(event)) >= want, "there are too few") })
}

// A shop drops some orders, and later falls behind. The node that replays the dropped ones restarts halfway.
func TestARepairBooksEachOrderOnce(t *testing.T) {
	for name, keyless := range map[string]bool{"keys": false, "keyless": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testRepair(t, keyless)
		})
	}
}

func testRepair(t *testing.T, keyless bool) {
	program := harness.GoClient(t, "bookings")
	c := harness.StartCluster(t, harness.ClusterOptions{Trail: "embedded"})
	c.AwaitBalanced()
	node := c.Nodes[2]
	node.Contrail("topic", "create", "paid", "--queues", "2")
	node.Contrail("topic", "create", "booked", "--queues", "2")
	s := shop{harness.StartClient(t, program, "-name-servers", strings.Join(c.NameServers(), ";"), fmt.Sprint("-keyless=", keyless))}
	s.awaitMore("booked", 300)
	s.Signal()
	s.awaitMore("dropped", 100)
	s.Signal()
	s.awaitMore("booked", 200)
	s.Signal()
	s.awaitMore("booked", 60)
	dropped := len(s.orders("dropped"))

	testenv.Await(t, "every node to report the dropped orders, and no late ones", func() error {
		for _, n := range c.Nodes {
			var all api.Findings
			err := harness.API(n.Console, "/findings", &all)
			found := slices.DeleteFunc(all.Active, func(f findings.Finding) bool { return f.Code != findings.StepStopped })
			if err != nil || len(found) != 1 || found[0].Values["lost"] != fmt.Sprint(dropped) {
				return fmt.Errorf("%d were dropped, and node %d has %+v, %v", dropped, n.ID, found, err)
			}
		}
		return nil
	})
	var list api.StoppedKeys
	// The late orders pile up more slowly on a busy machine. The dropped ones must be right in every response.
	testenv.Await(t, "more than 150 late orders", func() error {
		list = api.StoppedKeys{}
		if err := harness.API(node.Console, "/flows/stopped?topic=paid&next=booked&group=booking", &list); err != nil {
			t.Fatal(err)
		}
		if list.Matching != dropped || list.Replay == nil || list.ReplayNeedsCheck {
			t.Fatalf("%d were dropped, and the list has %+v and %+v", dropped, list.Reasons, list.Notes)
		}
		hasLateKeys := slices.ContainsFunc(list.Reasons, func(r flows.Reason) bool { return r.Reason == flows.Underway && r.Keys > 150 })
		return harness.Unless(hasLateKeys, "the list has %+v", list.Reasons)
	})

	// This range has the late orders too.
	harness.Contrail(t, "replay", "start", "booking", "--topic", "paid", "--next", "booked", "--id-field", list.Replay.IDField, "--from", "1h",
		"--rate", "5", "--yes", "--server", node.Console)
	s.Signal()
	var job api.Replay
	awaitJob := func(what string, ok func() bool) {
		testenv.Await(t, "the replay to be "+what, func() error {
			var all api.Replays
			if err := harness.API(node.Console, "/replays", &all); err != nil || len(all.Replays) != 1 {
				return fmt.Errorf("got %+v, %v", all, err)
			}
			job = all.Replays[0]
			return harness.Unless(ok(), "got %+v", job)
		})
	}
	awaitJob("under way", func() bool { return job.Counts.Replayed > 20 })
	leader := c.Leader(harness.Groups[0])
	leader.Stop()
	leader.Start()
	awaitJob("done", func() bool { return job.State == replay.Done })
	if job.Counts.Replayed != int64(dropped) || job.Counts.Arrived == 0 || job.Counts.Sum() != job.Selected || job.Incomplete {
		t.Errorf("%d were dropped, and the replay has %+v", dropped, job)
	}
	s.Await("every order to be booked", func() error {
		return harness.Unless(len(s.orders("booked")) == len(s.orders("created")), "some are not")
	})
	for order, times := range s.orders("booked") {
		if times > 1 {
			t.Errorf("booked %d times: %s", times, order)
		}
	}
}
