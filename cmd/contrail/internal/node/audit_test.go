package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/cmd/contrail/backups"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

// postUntilOK repeats a request to a node's API until it succeeds.
func postUntilOK(t *testing.T, c *config.Config, path, body string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	testenv.Await(t, path, func() error {
		resp, err := client.Post("http://"+c.Console.Listen+"/api/v1"+path, "application/json", strings.NewReader(body))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s", text)
		}
		return nil
	})
}

// awaitChanges waits until a node finds exactly the given successful changes in the audit log, in any order.
func awaitChanges(t *testing.T, c *config.Config, want ...string) {
	t.Helper()
	slices.Sort(want)
	testenv.Await(t, "the audit log on "+c.Console.Listen, func() error {
		var result audit.Result
		page := awaitPage(t, nil, "http://"+c.Console.Listen+"/api/v1/audit?kind=change&outcome=ok", `"records"`)
		if err := json.Unmarshal([]byte(page), &result); err != nil {
			return err
		}
		var got []string
		for _, r := range result.Records {
			got = append(got, fmt.Sprint(r.Via, " ", r.Action, " ", r.Resource))
		}
		if slices.Sort(got); !slices.Equal(got, want) || len(result.Gaps) > 0 {
			return fmt.Errorf("got %q with gaps %v, want %q", got, result.Gaps, want)
		}
		return nil
	})
}

func runCommand(t *testing.T, c *cobra.Command, args ...string) {
	t.Helper()
	defer admin.CurrentIdentity.Store(admin.CurrentIdentity.Load()) // the nodes share it with the command
	root := &cobra.Command{}
	connect.Define(root)
	root.AddCommand(c)
	root.SetArgs(append([]string{c.Name()}, args...))
	root.SetOut(io.Discard)
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestAuditLogSurvivesLeaderChangeAndRestore(t *testing.T) {
	confs := clusterConfigs(t)
	var stops []func()
	for _, c := range confs {
		stops = append(stops, runNode(t, c))
	}
	leader := -1
	testenv.Await(t, "a leader", func() error {
		c, err := (&admin.Client{Addr: brokerAddr(&confs[0])}).Cluster()
		if err == nil && (len(c.Groups) == 0 || c.Groups[0].Leader == 0) {
			return fmt.Errorf("%+v", c.Groups)
		} else if err == nil {
			leader = int(c.Groups[0].Leader) - 1
		}
		return err
	})
	follower, other := &confs[(leader+1)%3], &confs[(leader+2)%3]

	// Each change is recorded once, although the follower passes both on to the leader.
	postUntilOK(t, follower, "/definitions/apply", `{"mode":"merge","topics":[{"name":"orders"}]}`)
	mqadmin := rpc.Client{Addr: brokerAddr(follower), Timeout: 20 * time.Second}
	defer mqadmin.Close()
	if f, err := mqadmin.Do(wire.UpdateGroup, nil, []byte(`{"groupName":"billing"}`)); err != nil || f.Code != 0 {
		t.Fatalf("%+v, %v", f, err)
	}
	want := []string{"api topic.create Topic:orders", "cli group.create Group:billing"}
	awaitChanges(t, other, want...)

	stops[leader]()
	postUntilOK(t, other, "/alerting", `{"rules":[{"rule":{"name":"big","type":"signal","signal":"backlog","threshold":"5"}}]}`)
	want = append(want, "api rule.create Rule:big")
	awaitChanges(t, follower, want...)

	place := filepath.Join(t.TempDir(), "backups")
	runCommand(t, backups.BackupCommand(), place, "--broker", brokerAddr(follower))
	for _, stop := range stops {
		stop()
	}
	restored := clusterConfigs(t)[0]
	restored.Replication.Nodes, restored.Trail.Engine = restored.Replication.Nodes[:1], config.TrailOff
	runCommand(t, backups.Restore(func() (config.Config, error) { return restored, nil }), place)
	runNode(t, restored)
	postUntilOK(t, &restored, "/alerting", `{"deleteRules":["big"]}`)
	awaitChanges(t, &restored, append(want, "api rule.delete Rule:big")...)
}
