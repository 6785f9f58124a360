//go:build integration

package node

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/trail"
)

// TestInMemory repeats the tests that call every operation of the API, with a trail in memory.
func TestInMemory(t *testing.T) {
	t.Run("teams", TestTeamIsolation)
	t.Run("masking", TestMasking)
}

func TestATrailInMemoryIsRebuilt(t *testing.T) {
	const id = "7F0000010000000000000000000000A1"
	dir := t.TempDir()
	inMemory := func(c *config.Config) { c.Dir, c.Trail.Engine = dir, config.TrailMemory }
	lifecycle := func(n *node) trail.Lifecycle {
		var m struct{ Life trail.Lifecycle }
		if err := json.NewDecoder(get(t, n, "/api/v1/messages/"+id).Body).Decode(&m); err != nil {
			t.Fatal(err)
		}
		return m.Life
	}
	lostJournal := func(g trail.Gap) bool { return g.Code == trail.GapLost && g.Source == trail.SourceJournal }
	var groupDir string
	for start := range 3 {
		n, stop := startNode(t, inMemory)
		groupDir = n.groups.Meta().Dir
		if start == 0 {
			exchange(t, n, id, "")
		}
		if l := lifecycle(n); len(l.Messages) != 1 || len(l.Deliveries) != 1 || slices.ContainsFunc(l.Coverage.Gaps, lostJournal) {
			t.Errorf("start %d: got %+v", start, l)
		}
		stop()
	}
	if entries, _ := os.ReadDir(filepath.Join(dir, "trail")); len(entries) > 0 {
		t.Errorf("the trail has left %v on disk", entries)
	}

	// A restore from a backup leaves such a directory. Without a gap, the message would seem never to have been delivered.
	if err := os.RemoveAll(filepath.Join(groupDir, "notes")); err != nil {
		t.Fatal(err)
	}
	n, _ := startNode(t, inMemory)
	if l := lifecycle(n); len(l.Messages) != 1 || len(l.Deliveries) != 0 || !slices.ContainsFunc(l.Coverage.Gaps, lostJournal) {
		t.Errorf("without the journal: got %+v", l)
	}
}

// Each node of a cluster finds the messages, and none claims to know all deliveries.
func TestATrailInMemoryReportsTheOtherNodesAsAGap(t *testing.T) {
	confs := clusterConfigs(t)
	for i := range confs {
		confs[i].Trail.Engine = config.TrailMemory
		runNode(t, confs[i])
	}
	sender := dialClient(t, brokerAddr(&confs[0]), wire.Credentials{})
	testenv.Eventually(t, "a send", func() bool {
		return sender.try(wire.SendMessage, "body", "producerGroup", "shop", "topic", "orders", "queueId", "0",
			"defaultTopic", service.DefaultTopic, "defaultTopicQueueNums", "1").Code == 0
	})
	storedOn := map[string]bool{}
	for _, c := range confs {
		var m trail.Matches
		testenv.Eventually(t, "the message is found", func() bool {
			response, err := http.Get("http://" + c.Console.Listen + "/api/v1/messages?topic=orders")
			if err != nil {
				return false
			}
			defer response.Body.Close()
			return json.NewDecoder(response.Body).Decode(&m) == nil && len(m.Messages) > 0
		})
		storedOn[m.Messages[0].Node] = true
		if p := m.Coverage.Prove(trail.Need{Source: trail.SourceJournal, FromMicros: m.Messages[0].AppendedMicros}); p.Gap().Code != trail.GapOtherNodes {
			t.Errorf("node %d: got the gaps %+v", c.Replication.ID, m.Coverage.Gaps)
		}
	}
	if len(storedOn) != 1 {
		t.Errorf("the nodes disagree on the leader that stored the message: %v", storedOn)
	}
}
