package integration

import (
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// TestRollingUpgrade replaces the program of three nodes one by one, forth, back and forth, while an official producer
// and an orderly consumer work, as docs/operations.md says: drained first. Nothing is lost, no send fails, and the
// consoles of both versions answer meanwhile. `make upgrade` runs it from the first release, 6546c8c.
func TestRollingUpgrade(t *testing.T) {
	old := os.Getenv("CONTRAIL_OLD")
	if old == "" {
		t.Skip("make upgrade builds the older program (CONTRAIL_OLD)")
	}
	c := StartCluster(t, ClusterOptions{Program: old})
	r := &Round{Cluster: c, T: t}
	r.spread(30 * time.Second)
	java := quickJava(t, c, buildJava(t, "5.5.0"), 500)
	producer := startOfficial(t, "java", append(java, "chaos-produce", "t-")...)
	producer.awaitEvents(t, 500)
	consumer := startOfficial(t, "java", append(java, "chaos-consume", "t-")...)
	consumer.awaitEvents(t, 2000)
	at := time.Now()
	for _, program := range []string{Binary(t), old, Binary(t)} {
		for _, n := range c.Nodes {
			began := time.Now()
			other := c.Nodes[n.ID%len(c.Nodes)]
			id := strconv.Itoa(n.ID)
			c.commandAt(t, other, "cluster", "drain", id)
			c.awaitAt(t, other, "node "+id+" to lead nothing",
				func(s *inspect.Cluster) bool { return len(s.Nodes[n.ID-1].Leads) == 0 })
			time.Sleep(routeSeen)
			if code := n.Stop(); code != 0 {
				t.Fatalf("node %d ended with %d", n.ID, code)
			}
			n.program = program
			n.Start()
			c.awaitWhole(2 * time.Minute)
			c.commandAt(t, other, "cluster", "undrain", id)
			c.awaitAt(t, other, "node "+id+" to lead again",
				func(s *inspect.Cluster) bool { return len(s.Nodes[n.ID-1].Leads) > 0 })
			t.Logf("node %d runs %s after %v", n.ID, program, time.Since(began).Round(time.Millisecond))
		}
	}
	producer.end(t)
	sent := producer.events(t)
	got := awaitConsumed(t, consumer, sent)
	consumer.end(t)
	judgeOfficial(t, at, sent, got)
	for _, e := range sent {
		if e.kind == "F" && e.millis >= at.UnixMilli() {
			t.Errorf("failed: %s", e.why)
		}
	}
	if err := c.SameLogs(nil); err != nil {
		t.Error(err)
	}
}

// routeSeen is when quickJava's clients know who leads; the manual says 35 s, for clients that look every 30 s.
const routeSeen = 7 * time.Second

// awaitWhole waits until all members of all groups are in step, as each group's leader says, and every console answers.
func (c *Cluster) awaitWhole(patience time.Duration) {
	c.t.Helper()
	why := ""
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		inStep := 0
		why = ""
		for _, n := range c.Nodes {
			for _, path := range []string{"/", "/api/v1/overview", "/api/v1/groups"} {
				if code, _ := n.get(path); code != http.StatusOK {
					why = n.Console + path + " does not answer"
				}
			}
			_, metrics := n.get("/metrics")
			for l := range strings.Lines(metrics) {
				if strings.HasPrefix(l, "contrail_broker_group_member_in_sync{") && strings.HasSuffix(l, " 1\n") {
					inStep++
				}
			}
		}
		if why == "" && inStep == 3*len(Groups) {
			return
		}
		if why == "" {
			why = "some members are behind"
		}
	}
	c.t.Fatalf("the cluster is not whole: %s", why)
}

func (n *Node) get(path string) (code int, body string) {
	client := http.Client{Timeout: 5 * time.Second}
	a, err := client.Get("http://" + n.Console + path)
	if err != nil {
		return 0, ""
	}
	defer a.Body.Close()
	b, _ := io.ReadAll(a.Body)
	return a.StatusCode, string(b)
}
