//go:build exhaustive

package networks

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/test/harness"
)

// A quarter of the disk cannot hold a second copy of the log.
const (
	crowdedMiB = 800
	logMiB     = 224
)

var logLimit = fmt.Sprintf("  keepBytes: %dMiB\n", logMiB)

// leaveFree fills a node's disk with another program's file until only so much is free.
func leaveFree(t *testing.T, n *harness.Node, mib int64) {
	other := filepath.Join(n.Dir, "other")
	harness.Run(t, "rm", "-f", other)
	_, free, err := vfs.OS{}.Usage(n.Dir)
	if err != nil {
		t.Fatal(err)
	}
	harness.Run(t, "fallocate", "-l", fmt.Sprint(max(free-mib<<20, 1)), other)
}

func segmentsOf(n *harness.Node) []string {
	names, _ := filepath.Glob(filepath.Join(n.Dir, harness.Groups[0], "log", "*.seg"))
	return names
}

// turnOver sends to the first broker group until retention has deleted all its earlier messages.
func turnOver(t *testing.T, c *harness.Cluster) {
	leader := c.Leader(harness.Groups[0])
	load := &harness.Load{Addr: leader.Brokers[harness.Groups[0]], Topic: "flood", Conns: 1, BodyBytes: 1 << 20}
	func() {
		stop := make(chan struct{})
		defer close(stop)
		go load.Run(stop)
		for mib := 32; mib <= logMiB+32; mib += 32 {
			testenv.Await(t, "the sends", func() error { return harness.Unless(len(load.Acked()) >= mib, "too few succeeded") })
		}
	}()
	testenv.Await(t, "retention", func() error { return harness.Unless(len(segmentsOf(leader)) <= logMiB/32, "the log is too long") })
}

// countFlood reads the first broker group's messages from its leader.
func countFlood(t *testing.T, c *harness.Cluster) (sum int64) {
	for queue := range int64(harness.Queues) {
		_, err := harness.Drain(c.Leader(harness.Groups[0]).Brokers[harness.Groups[0]], "flood", queue, func(v message.View) error {
			sum++
			return harness.Unless(v.BodyIntact(), "offset %d is corrupt", v.QueueOffset())
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return sum
}

func TestCopiesOnACrowdedDisk(t *testing.T) {
	for _, kind := range fileSystems {
		t.Run(kind, func(t *testing.T) {
			c := harness.StartCluster(t, harness.ClusterOptions{Extra: logLimit, Before: func(n *harness.Node) {
				if n.ID == 3 {
					mountDisk(t, kind, n.Dir, crowdedMiB)
				}
			}})
			c.Each(func(n *harness.Node) { awaitReady(t, n) })
			n := c.Nodes[2]
			c.Nodes[0].Contrail("topic", "create", "flood")
			turnOver(t, c)

			t.Log("the node is away for longer than the retention")
			n.Kill()
			turnOver(t, c)
			c.Nodes[0].Contrail("cluster", "retention", "--keep-bytes", "1GiB", "--yes") // each repair adds a segment
			leaveFree(t, n, crowdedMiB/4)
			n.Start()
			awaitReady(t, n)

			want := countFlood(t, c)

			t.Log("it loses one segment")
			n.Kill()
			harness.Run(t, "rm", segmentsOf(n)[2])
			leaveFree(t, n, crowdedMiB/4)
			n.Start()
			awaitReady(t, n)

			t.Log("it loses its log, and another program takes the space")
			n.Kill()
			harness.Run(t, "rm", segmentsOf(n)...)
			leaveFree(t, n, logMiB/2)
			n.Start()
			n.AwaitStatus("the copy to wait", func(s *inspect.Cluster) bool {
				return s.Health != nil && slices.ContainsFunc(s.Health.Problems, func(p inspect.ClusterProblem) bool {
					return p.Code == "copy-lacks-space" && p.Node == 3 && p.Group == harness.Groups[0]
				})
			})
			leaveFree(t, n, crowdedMiB)
			awaitReady(t, n)

			testenv.Await(t, "the copy to lead", func() error {
				if leader := c.Leader(harness.Groups[0]); leader != n {
					_ = exec.Command(harness.Binary(t), "cluster", "move-leader", "3", "--group", harness.Groups[0],
						"--broker", leader.Broker()).Run() // it is rejected until the replica has reported its free space
				}
				return harness.Unless(n.Leads(harness.Groups[0]), "another node leads")
			})
			if got := countFlood(t, c); got != want || got == 0 {
				t.Errorf("the copy has %d messages, want %d", got, want)
			}
		})
	}
}

func TestStandbyCopiesOnACrowdedDisk(t *testing.T) {
	s := harness.StartSites(t, harness.ClusterOptions{Alone: true, Extra: logLimit}, 0)
	east, west := s.East.Nodes[0], s.West.Nodes[0]
	mountDisk(t, "tmpfs", west.Dir, crowdedMiB)
	awaitCopy := func() {
		now := time.Now().UnixMilli()
		east.AwaitStatus("the standby", func(s *inspect.Cluster) bool {
			return s.Health != nil && s.Health.Site != nil && s.Health.Site.CompleteUntil > now
		})
	}
	awaitReady(t, east)
	east.Contrail("topic", "create", "flood")
	turnOver(t, s.East)
	west.Start()
	awaitCopy()
	west.Kill()
	turnOver(t, s.East)
	leaveFree(t, west, crowdedMiB/4)
	west.Start()
	awaitCopy()
}
