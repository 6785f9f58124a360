//go:build integration

package node

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A question sees the buffered rows without writing them. They are written for any other SQL client, and at shutdown.
func TestQuestionsSeeBufferedRows(t *testing.T) {
	embedded := func(c *config.Config) { c.Trail.Engine = config.TrailEmbedded }
	n, stop := startNode(t, embedded)
	ctx, cancel := context.WithTimeout(t.Context(), enginetest.Timeout)
	defer cancel()
	for !n.trail.Buffers() {
		select {
		case <-ctx.Done():
			t.Fatal("the engine never started reporting queries")
		case <-time.After(10 * time.Millisecond):
		}
	}
	// A query waits only briefly for buffered rows, which is not long enough to create the tables too.
	if err := n.trail.Store().Ready(ctx); err != nil {
		t.Fatal(err)
	}
	// The block with the node's start event may still be in flight, and must not be counted below.
	for err := n.trail.Flush(ctx); err != nil; err = n.trail.Flush(ctx) {
		if ctx.Err() != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	for i, id := range []string{"7F0000010000000000000000000000A1", "7F0000010000000000000000000000A2"} {
		rows := n.trail.Store().Progress().RowsShipped
		exchange(t, n, id, "")
		// No offset was committed, so each exchange delivers the first message again.
		sent := time.Now().UnixMicro()
		var m struct{ Life trail.Lifecycle }
		err := json.NewDecoder(get(t, n, "/api/v1/messages/"+id).Body).Decode(&m)
		if err != nil || len(m.Life.Messages) != 1 || len(m.Life.Deliveries) != 1-i || m.Life.ShippedTo < sent {
			t.Errorf("%s: got %v, lifecycle %+v", id, err, m.Life)
		}
		for _, path := range []string{"/messages", "/map", "/review", "/explain?what=" + id} {
			get(t, n, "/api/v1"+path)
		}
		if now := n.trail.Store().Progress().RowsShipped; now != rows {
			t.Errorf("the questions had %d rows written", now-rows)
		}
	}
	// A query without a pin reads only the store, as another client's does.
	testenv.Eventually(t, "the store has both messages", func() bool {
		m, _ := n.trail.Read(trail.Everything).Search(ctx, trail.Query{ID: "7F0000010000000000000000000000A2", ToMicros: time.Now().UnixMicro()})
		return len(m.Messages) == 1
	})
	// Rows that an operator deletes do not live on in memory.
	deleteAllMessages(t, n)
	testenv.Eventually(t, "the deleted message is gone", func() bool {
		var m struct{ Life trail.Lifecycle }
		err := json.NewDecoder(get(t, n, "/api/v1/messages/7F0000010000000000000000000000A1").Body).Decode(&m)
		return err == nil && len(m.Life.Messages) == 0
	})
	exchange(t, n, "7F0000010000000000000000000000A3", "")
	sent := time.Now().UnixMicro()
	stop()
	if st := n.trail.Store().Progress(); st.ShippedToMicros < sent {
		t.Errorf("the rows of the last %d µs were not written at shutdown", sent-st.ShippedToMicros)
	}
}

func deleteAllMessages(t *testing.T, n *node) {
	t.Helper()
	sockets, _ := filepath.Glob(filepath.Join(n.conf.TrailDir(), "run", "engine.sock"))
	if len(sockets) == 0 {
		t.Fatal("the engine's socket is not in the data directory")
	}
	client := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", sockets[0])
	}}}
	defer client.CloseIdleConnections()
	r, err := client.Post("http://engine/", "", strings.NewReader("ALTER TABLE contrail.messages DELETE WHERE 1 SETTINGS mutations_sync = 2"))
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("delete: %+v, %v", r, err)
	}
	_ = r.Body.Close()
}
