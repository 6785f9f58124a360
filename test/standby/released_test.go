//go:build integration

package standby

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

// Each directory in testdata holds two sites of one node each, as a release left them after writeSites. To add a release:
//
//	CONTRAIL_BINARY=/path/to/release go test -tags integration ./test/standby -run Released -write COMMIT
var write = flag.String("write", "", "write the sites in this subdirectory of testdata first")

// releasedOptions delete only by size, so that the test does not depend on the date.
var releasedOptions = harness.ClusterOptions{Alone: true,
	Extra: "  keepFor: 36000d\n  keepDeadLettersFor: 36500d\n  keepBytes: 64MiB\n"}

// TestReleasedSites opens a release's promoted site and its standby. Both have messages and a dead letter that outlived
// their segment, and the standby has a message that the promotion left behind.
func TestReleasedSites(t *testing.T) {
	if *write != "" {
		writeSites(t, filepath.Join("testdata", *write))
	}
	t.Parallel()
	releases, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range releases {
		t.Run(r.Name(), func(t *testing.T) { checkSites(t, filepath.Join("testdata", r.Name())) })
	}
}

func checkSites(t *testing.T, dir string) {
	o := releasedOptions
	o.Before = func(n *harness.Node) { harness.Run(t, "tar", "xzf", filepath.Join(dir, "east.tar.gz"), "-C", n.Dir) }
	s := harness.StartSites(t, o, 0)
	east, west := s.East.Nodes[0], s.West.Nodes[0]
	harness.Run(t, "tar", "xzf", filepath.Join(dir, "west.tar.gz"), "-C", west.Dir)
	west.Start()

	wantBodies(t, s.East, topic, "first", "second", "third")
	wantBodies(t, s.East, "%DLQ%billing", "second")
	if got := lost(t, east, "--resend"); len(got) != 1 || got["stranded"].State != "resent" {
		t.Fatalf("got %v, want the stranded message to be resent", got)
	}
	awaitFollowing(t, s.West)
	change(t, east, "switch", "west", "--yes")
	wantBodies(t, s.West, topic, "first", "second", "third", "stranded")
	wantBodies(t, s.West, "%DLQ%billing", "second")
}

func wantBodies(t *testing.T, c *harness.Cluster, topic string, want ...string) {
	t.Helper()
	var got []string
	_, err := harness.Drain(c.Leader(harness.Groups[0]).Broker(), topic, 0, func(v message.View) error {
		got = append(got, string(v.Body()))
		return nil
	})
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s: got %q, %v, want %q", topic, got, err, want)
	}
}

func writeSites(t *testing.T, dir string) {
	s := harness.StartSites(t, releasedOptions, 0)
	east, west := s.East.Nodes[0], s.West.Nodes[0]
	west.Start()
	request := func(n *harness.Node, code int32, body []byte, pairs ...string) (f *wire.Frame) {
		testenv.Await(t, fmt.Sprint("request ", code), func() (err error) {
			if f, err = client(t, n).Do(code, fields(pairs...), body); err != nil {
				return err
			}
			return harness.Unless(f.Code == 0, "code %d: %s", f.Code, f.Remark)
		})
		return f
	}
	send := func(n *harness.Node, topic, id string, padding int) *wire.Frame {
		return request(n, wire.SendMessageV2, append([]byte(id), make([]byte, padding)...), "a", "shop", "b", topic, "e", "0",
			"f", "0", "g", "1", "h", "0", "i", string(message.AppendProperty(nil, message.PropUniqKey, id)))
	}
	awaitFollowing(t, s.West)
	east.Contrail("topic", "create", topic, "--queues", "1", "--keep-for", "36500d")
	east.Contrail("topic", "create", "bulk", "--queues", "1")
	east.Contrail("group", "create", "billing")
	send(east, topic, "first", 0)
	_, position, err := message.ParseOffsetID(send(east, topic, "second", 0).String("msgId"))
	if err != nil {
		t.Fatal(err)
	}
	request(east, wire.SendMessageBack, nil, "group", "billing", "offset", fmt.Sprint(position), "delayLevel", "-1")
	for i := range 35 {
		send(east, "bulk", fmt.Sprint(i), 3<<20) // zeros keep the archives small
	}
	send(east, topic, "third", 0)
	for _, n := range []*harness.Node{east, west} {
		has := func(pattern string) bool {
			names, _ := filepath.Glob(filepath.Join(n.Dir, harness.Groups[0], "log", pattern))
			return len(names) > 0
		}
		testenv.Eventually(t, "messages to outlive their segment", func() bool { return has("*.kept") && !has("*01.seg") })
	}
	awaitFollowing(t, s.West)
	change(t, east, "switch", "west", "--yes")
	awaitFollowing(t, s.East)
	east.Stop()
	send(west, topic, "stranded", 0)
	west.Stop()
	east.Start()
	change(t, east, "promote", "east", "--yes")
	west.Start()
	lost(t, east)
	awaitFollowing(t, s.West)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, n := range map[string]*harness.Node{"east": east, "west": west} {
		n.Stop()
		harness.Run(t, "tar", "czf", filepath.Join(dir, name+".tar.gz"), "--sparse", "--exclude", "reserve", "-C", n.Dir, ".")
	}
}
