//go:build exhaustive

package standby

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

var standbyDir = flag.String("standby-dir", "", "directory for the standby's data, so that it does not share the primary's disk")

// BenchmarkStandby sends 5,000 messages of 1 KiB a second. Each iteration has one window in which the standby follows,
// and one in which its processes are stopped. It reports the median p99 of each kind, and the largest lag of any node.
func BenchmarkStandby(b *testing.B) {
	s, _, _ := startSites(b, harness.ClusterOptions{})
	for _, n := range s.West.Nodes {
		if *standbyDir != "" {
			dir, err := os.MkdirTemp(*standbyDir, "standby")
			must(b, err)
			b.Cleanup(func() { n.Kill(); os.RemoveAll(dir) })
			must(b, os.Remove(n.Dir))
			must(b, os.Symlink(dir, n.Dir))
		}
		n.Start()
	}
	s.East.AwaitBalanced()
	var alone, followed []float64
	var lag int64
	for b.Loop() {
		awaitFollowing(b, s.West)
		followed = append(followed, sendWindow(b, s.East, func() { lag = max(lag, largestLag(b, s.West)) }))
		s.West.Each(func(n *harness.Node) { n.Signal(syscall.SIGSTOP) })
		alone = append(alone, sendWindow(b, s.East, func() {}))
		s.West.Each(func(n *harness.Node) { n.Signal(syscall.SIGCONT) })
	}
	b.Logf("p99 in ms: alone %.1f, followed %.1f", alone, followed)
	median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
	b.ReportMetric(median(alone), "p99-ms-alone")
	b.ReportMetric(median(followed), "p99-ms-followed")
	b.ReportMetric(median(followed)/median(alone), "p99-ratio")
	b.ReportMetric(float64(lag)/1000, "max-lag-s")
}

func largestLag(b *testing.B, standby *harness.Cluster) (millis int64) {
	for _, n := range standby.Nodes {
		k := client(b, n)
		f, err := k.Do(wire.SiteStatus, nil, []byte("{}"))
		must(b, err)
		var r struct {
			BrokerGroups []struct{ CompleteUntil int64 }
		}
		must(b, json.Unmarshal(f.Body, &r))
		k.Close()
		for _, g := range r.BrokerGroups {
			millis = max(millis, time.Now().UnixMilli()-g.CompleteUntil)
		}
	}
	return millis
}

// sendWindow returns the p99 in ms, from the time at which each send was due. It calls sample now and then.
func sendWindow(b *testing.B, c *harness.Cluster, sample func()) float64 {
	const rate, seconds, connections = 5000, 10, 150
	took, start := make([]time.Duration, rate*seconds), time.Now().Add(200*time.Millisecond)
	var wg sync.WaitGroup
	for first := range connections {
		wg.Go(func() {
			k := &rpc.Client{Addr: c.Nodes[first%3].Brokers[harness.Groups[first%3]], Timeout: 10 * time.Second}
			defer k.Close()
			for i := first; i < len(took); i += connections {
				due := start.Add(time.Duration(i) * time.Second / rate)
				time.Sleep(time.Until(due))
				if _, err := sendOn(k, topic, rand.Text(), 1024); err != nil {
					b.Error(err)
					return
				}
				took[i] = time.Since(due)
			}
		})
	}
	for time.Since(start) < seconds*time.Second {
		time.Sleep(330 * time.Millisecond)
		sample()
	}
	wg.Wait()
	slices.Sort(took)
	return took[len(took)*99/100].Seconds() * 1000
}
