//go:build integration

package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

func TestNumberOfQueriesOfEachPage(t *testing.T) {
	server := enginetest.Options(t)
	member := enginetest.NewMember(t, server.Addr[0], func(ctx context.Context) (net.Conn, error) { return server.DialContext(ctx, "") })
	var queries, flushes atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(trail.QueryKindHeader) != "" {
			sql, _ := io.ReadAll(r.Body)
			if r.Body = io.NopCloser(bytes.NewReader(sql)); bytes.Contains(sql, []byte(server.Auth.Database+".")) {
				queries.Add(1)
			} else if bytes.Contains(sql, []byte("system.one")) {
				flushes.Add(1)
			}
		}
		member.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	n, _ := startNode(t, func(c *config.Config) {
		c.Trail.Engine = fmt.Sprintf("clickhouse://%s/%s", proxy.Listener.Addr(), server.Auth.Database)
		c.Remoting.Listen, c.Remoting.VIP = testenv.FreeAddr(t), false
	})
	exchange(t, n, "first", "")
	c := dialClient(t, n.groups.Meta().Store.String(), wire.Credentials{})
	for i := range trail.MaxLifecycles {
		c.send("shop", "orders", fmt.Sprint(i), 0)
	}
	c.do(wire.UpdateConsumerOffset, "", "consumerGroup", "billing", "topic", "orders", "queueId", "0", "commitOffset", "1")
	testenv.Eventually(t, "all messages are judged", func() bool {
		var j api.KeyJourney
		err := json.NewDecoder(get(t, n, "/api/v1/keys/common-key").Body).Decode(&j)
		return err == nil && len(j.Stops) == trail.MaxLifecycles && j.Stops[0].Judged
	})
	const pair = "?topic=orders&group=billing"
	for path, most := range map[string]int32{"/keys/common-key": 10, "/keys/shop-key-3": 10, "/messages/shop-id-3": 9,
		"/messages?topic=orders": 9, "/groups/billing/work": 7, "/rates": 2, "/map": 12, "/heatmap": 6,
		"/reconciliation/outline" + pair: 10, "/reconciliation" + pair: 8} {
		// A request that takes several seconds rereads its coverage, and the node's own queries also count.
		testenv.Await(t, path, func() error {
			queries.Store(0)
			flushes.Store(0)
			response := get(t, n, "/api/v1"+path)
			_, err := io.ReadAll(response.Body)
			if got := queries.Load(); flushes.Load() != 0 || got == 0 || got > most {
				return fmt.Errorf("got %d flushes and %d queries, want none and at most %d", flushes.Load(), got, most)
			}
			return err
		})
	}
}
