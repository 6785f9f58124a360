package node

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func TestTeamGivesAccessInTheConsoleAndOnTheClientPort(t *testing.T) {
	identity := admin.CurrentIdentity.Load()
	t.Cleanup(func() { admin.CurrentIdentity.Store(identity) })
	n, _ := startNode(t, func(c *config.Config) {
		c.Access.Mode, c.Remoting.VIP, c.Remoting.Listen = "enforce", false, testenv.FreeAddr(t)
	})
	secret, err := os.ReadFile(filepath.Join(n.conf.Dir, meta.AdminSecret))
	if err != nil {
		t.Fatal(err)
	}
	f := &teamFixture{t: t, console: "http://" + n.conf.Console.Listen, secrets: map[string]string{"admin": strings.TrimSpace(string(secret))}}
	f.addUser("ann", `"pay"`)
	client := dialClient(t, n.groups.Meta().Store.String(), wire.Credentials{AccessKey: "ann", SecretKey: f.secrets["ann"]})
	for _, step := range []struct{ change, want string }{
		{`/definitions/apply {"mode":"create","topics":[{"name":"pay-eu"},{"name":"refunds","team":"pay"},{"name":"wages"}]}`, ""},
		{`/teams/pay {"adopt":true,"topics":["pay-*"]}`, "pay-eu refunds"},
		{`/access/users/ann {"act":"deny","resource":"Topic:refunds","actions":["All"]}`, "pay-eu"},
		{`/teams/pay {"leave":["ann"]}`, ""},
		{`/teams/pay {"join":["ann"]}`, "pay-eu"},
		{`/teams/pay {"delete":true}`, ""},
	} {
		call[any](f, "admin", step.change)
		testenv.Await(t, step.change, func() error {
			for _, topic := range []string{"pay-eu", "refunds", "wages"} {
				status, _ := f.request("ann", "/topics/"+topic+"/tail")
				code := client.try(wire.MaxOffset, "", "topic", topic, "queueId", "0").Code
				if want := strings.Contains(step.want, topic); (status == http.StatusOK) != want || (code == 0) != want {
					return fmt.Errorf("%s: got status %d and code %d", topic, status, code)
				}
			}
			return nil
		})
	}
}
