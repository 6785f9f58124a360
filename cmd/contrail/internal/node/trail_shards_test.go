//go:build integration

package node

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// A node ships its trail to a cluster whose second shard is down. Searches and lifecycles say that they are partial.
func TestResultsWithoutAShard(t *testing.T) {
	server := enginetest.Options(t)
	shards := enginetest.Shards(t, server.Addr[0], func(ctx context.Context) (net.Conn, error) { return server.DialContext(ctx, "") })
	n, _ := startNode(t, func(c *config.Config) {
		c.Trail.Engine = fmt.Sprintf("clickhouse://%s/%s?cluster=%s", shards, server.Auth.Database, enginetest.Degraded)
	})
	const messages, warning = 20, "the result is partial"
	for i := range messages {
		exchange(t, n, fmt.Sprintf("ID%02d", i), "")
	}
	decode := func(path string, into any) {
		if err := json.NewDecoder(get(t, n, "/api/v1"+path).Body).Decode(into); err != nil {
			t.Fatal(err)
		}
	}
	var found trail.Matches
	// A search also finds the rows that the node still has in memory, whichever shard they belong to.
	testenv.Await(t, "a search that lacks a message of the second shard", func() error {
		found = trail.Matches{} // decoding keeps the fields that a response omits
		decode("/messages?topic=orders", &found)
		if found.Answer != trail.Found || len(found.Messages) == messages {
			return fmt.Errorf("got %s with %d of %d messages: %s", found.Answer, len(found.Messages), messages, found.Reason)
		}
		return nil
	})
	if !strings.Contains(found.Reason, warning) {
		t.Errorf("the search found %d of %d messages, with the reason %q", len(found.Messages), messages, found.Reason)
	}

	var last api.Progress
	for lines := bufio.NewScanner(get(t, n, "/api/v1/messages/stream?topic=orders").Body); lines.Scan(); {
		if err := json.Unmarshal(lines.Bytes(), &last); err != nil {
			t.Fatal(err)
		}
	}
	if last.Done == nil || last.Done.Answer != trail.Found || !strings.Contains(last.Done.Reason, warning) {
		t.Errorf("the streamed search ended with %+v", last.Done)
	}

	var life api.MessageLife
	decode("/messages/"+found.Messages[0].ID, &life)
	if !strings.Contains(life.Life.Reason, warning) || life.Life.Coverage.Complete().Gap().Code != trail.GapShardDown {
		t.Errorf("the lifecycle has the reason %q and the coverage %+v", life.Life.Reason, life.Life.Coverage)
	}
}
