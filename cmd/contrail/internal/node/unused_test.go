//go:build integration

package node

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/ui/api"
)

func TestUnusedGroupsAreKnownAfterARestart(t *testing.T) {
	dir, listen := t.TempDir(), testenv.FreeAddr(t)
	var f *teamFixture
	start := func() (*node, func()) {
		n, stop := startNode(t, func(c *config.Config) { c.Dir, c.Remoting.Listen, c.Remoting.VIP = dir, listen, false })
		f = &teamFixture{t: t, console: "http://" + n.conf.Console.Listen}
		return n, stop
	}
	commit := func(c *remotingClient, group string) {
		c.do(wire.UpdateConsumerOffset, "", "consumerGroup", group, "topic", "orders", "queueId", "0", "commitOffset", "0")
	}
	awaitUnused := func(want ...string) {
		t.Helper()
		testenv.Await(t, fmt.Sprint("the unused groups ", want), func() error {
			var got []string
			for _, g := range call[api.UnusedGroups](f, "", "/unused-groups").Groups {
				got = append(got, fmt.Sprint(g.Name, " ", g.Reason, " ", g.Lag, " ", g.Topics))
			}
			if total := call[api.Findings](f, "", "/findings").Unused; !slices.Equal(got, want) || total == nil || total.Groups != len(want) {
				return fmt.Errorf("got %q and %+v", got, total)
			}
			return nil
		})
	}

	n, stop := start()
	call[api.ResourceChanges](f, "", `/definitions/apply {"mode":"create","groups":[{"name":"billing"},{"name":"imported"}],
		"topics":[{"name":"orders","queues":1}]}`)
	commit(dialClient(t, listen, wire.Credentials{}, "orders"), "imported")
	c := dialClient(t, listen, wire.Credentials{}, "orders")
	c.join("billing-1", "billing", "orders")
	commit(c, "billing")
	c.send("shop", "orders", "1", 0)
	if status, text := f.request("", `/groups/billing/unused {"unused":true}`); status != http.StatusConflict {
		t.Errorf("marking a group that is online: got %d %s", status, text)
	}
	c.do(wire.Unregister, "", "clientID", "billing-1", "consumerGroup", "billing")
	stop()
	if err := os.Remove(n.diagnosis.HistoryFile()); err != nil { // the offsets alone must suffice
		t.Fatal(err)
	}

	start()
	const imported = "imported never-seen 1 [orders]"
	awaitUnused(imported)
	call[api.UnusedChanged](f, "", `/groups/billing/unused {"unused":true}`)
	awaitUnused("billing marked 1 [orders]", imported)
	call[api.UnusedChanged](f, "", `/groups/imported/unused {"unused":false}`)
	awaitUnused("billing marked 1 [orders]")
}
