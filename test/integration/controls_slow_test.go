//go:build exhaustive

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// TestPauseSurvivesTheLossOfItsLeader kills the node that leads the broker group in which pauses are stored.
func TestPauseSurvivesTheLossOfItsLeader(t *testing.T) {
	w := startWatched(t)
	w.checkPauseHolds(func() {
		w.Nodes[0].Kill()
		w.Leader(harness.Groups[0])
		w.Nodes[0].Start()
		w.AwaitBalanced()
	})
}

// TestUnblockOrderedPullConsumer covers a consumer that still pulls, and one whose buffer is full.
func TestUnblockOrderedPullConsumer(t *testing.T) {
	for _, behind := range []int{3, 100} {
		t.Run(fmt.Sprint(behind, " behind"), func(t *testing.T) {
			w := startWatched(t)
			var bodies []string
			for i := range behind {
				bodies = append(bodies, fmt.Sprint("behind-", i))
			}
			harness.RunClient(t, "env", "BODIES=poison "+strings.Join(bodies, " "), "BROKER=broker-b", w.remoting, w.servers, "emit", "")
			w.unblock("g-ordered", "normal")
			w.awaitDelivered(strings.Join(bodies, " "), "g-ordered")
			var got []string
			for line := range strings.Lines(w.output()) {
				if body, ok := strings.CutPrefix(line, "g-ordered got behind-"); ok {
					got = append(got, "behind-"+strings.Fields(body)[0])
				}
			}
			if fmt.Sprint(got) != fmt.Sprint(bodies) {
				t.Errorf("got %v, want each message once and in order", got)
			}
		})
	}
}
