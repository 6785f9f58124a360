//go:build exhaustive

package features

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

// logFiles returns the matching files of all replicas.
func (c *cluster) logFiles(pattern string) []string {
	all, err := filepath.Glob(filepath.Join(c.Dir, "node*", "broker-*", "log", pattern))
	must(c.t, err)
	return all
}

// fillSegments returns the current segments, and writes enough after them for retention to delete them.
func (c *cluster) fillSegments() []string {
	segments, body := c.logFiles("*.seg"), make([]byte, 1<<20)
	must(c.t, harness.Unless(len(segments) > 0, "found no segments"))
	c.createTopic("filler")
	for _, group := range harness.Groups {
		for range 70 { // two segments
			testenv.Await(c.t, "a send", func() error {
				f := c.call(group, wire.SendMessageV2, body, "a", "filler", "b", "filler", "e", 0, "f", 0, "g", 0, "h", 0)
				return harness.Unless(f.Code == 0, "code %d %s", f.Code, f.Remark)
			})
		}
	}
	return segments
}

// awaitDeleted waits until the segments are neither local nor offloaded.
func (c *cluster) awaitDeleted(segments []string) {
	c.t.Helper()
	for _, name := range segments {
		testenv.Eventually(c.t, "the deletion of "+name, func() bool {
			files := c.logFiles("*")
			return !slices.Contains(files, name) && !slices.Contains(files, strings.TrimSuffix(name, ".seg")+".away")
		})
	}
}

// awaitOnEachReplica waits until every replica has a matching file.
func (c *cluster) awaitOnEachReplica(pattern string) {
	c.t.Helper()
	testenv.Await(c.t, pattern+" on each replica", func() error {
		dirs := map[string]bool{}
		for _, name := range c.logFiles(pattern) {
			dirs[filepath.Dir(name)] = true
		}
		return harness.Unless(len(dirs) == len(c.Nodes)*len(harness.Groups), "only in %v", dirs)
	})
}

// outliveSegments sends payments and clicks, and waits until the payments are only in .kept files. The function that it
// returns checks that a cluster has all payments and no clicks.
func (c *cluster) outliveSegments() (check func(*cluster)) {
	c.createTopic("payments", "--keep-for", "1y")
	c.createTopic("clicks", "--keep-for", clicksFor.String())
	producers := c.produce(goSDKs, "payments", "payments", "clicks")
	producers.awaitProgress()
	producers.stop()
	payments, clicks := c.stored("payments"), c.stored("clicks")
	c.awaitDeleted(c.fillSegments())
	c.awaitOnEachReplica("*.kept*")
	return func(c *cluster) {
		c.t.Helper()
		c.checkKeepFor("payments", 365*24*time.Hour)
		got := c.stored("payments")
		must(c.t, missing(payments, got))
		must(c.t, harness.Unless(maps.EqualFunc(got, payments, slices.Equal), "the payments have changed"))
		c.checkLookups("payments", true, copies(payments)...)
		c.checkUnreadable("clicks", clicks)
		c.consumeAll(goSDKs, "payments", producers)
	}
}

// restored backs c up, and returns a new cluster without tiered storage that starts from the backup.
func (c *cluster) restored(t *testing.T) *cluster {
	place := filepath.Join(t.TempDir(), "backups")
	harness.Contrail(t, "backup", place, "--without-trail", "--broker", c.Nodes[0].Broker())
	harness.Contrail(t, "backup", "verify", place)
	return startCluster(t, harness.ClusterOptions{Extra: shortestLog, Before: func(n *harness.Node) {
		harness.Contrail(t, "restore", place, "--config", n.Config)
	}})
}

func TestRetentionWithTieredStorage(t *testing.T) {
	t.Parallel()
	c := startCluster(t, harness.ClusterOptions{Extra: shortestLog + fmt.Sprintf("  store: %q\n", t.TempDir())})
	check := c.outliveSegments()
	c.awaitOnEachReplica("*.kept.away")
	testenv.Eventually(t, "the local files to be deleted", func() bool { return len(c.logFiles("*.kept")) == 0 })
	check(c)
	c.restart()
	check(c)
	t.Run("restore", func(t *testing.T) { check(c.restored(t)) })
}

func TestRetentionWithRecovery(t *testing.T) {
	t.Parallel()
	sites := harness.StartSites(t, harness.ClusterOptions{Extra: shortestLog}, 0)
	east, west := direct(t, sites.East), direct(t, sites.West)
	check := east.outliveSegments()
	t.Run("restore", func(t *testing.T) { check(east.restored(t)) })

	t.Log("repairing a replica")
	n, name := east.Nodes[0], east.logFiles("*.kept")[0] // of the broker group that the node prefers to lead
	n.Stop()
	b, err := os.ReadFile(name)
	must(t, err)
	b[len(b)/2] ^= 0xff
	must(t, os.WriteFile(name, b, 0o644))
	n.Start()
	testenv.Eventually(t, "the file to be replaced", func() bool {
		east.stored("payments") // a read finds the damage sooner than the scrubber
		now, _ := os.ReadFile(name)
		return !bytes.Equal(now, b)
	})
	east.awaitOnEachReplica("*.kept")
	east.AwaitBalanced()
	check(east)

	t.Log("seeding the standby")
	west.Each((*harness.Node).Start)
	west.awaitOnEachReplica("*.kept")
	east.admin("site", "switch", "west", "--yes")
	east.Each((*harness.Node).Kill)
	check(west)
}
