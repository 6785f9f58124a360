package backups

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// TestOnlyAnEmptyFolderIsRestoredInto, and the refusal names it.
func TestOnlyAnEmptyFolderIsRestoredInto(t *testing.T) {
	for name, says := range map[string]string{
		"": "", "lost+found": "", "LOCK": "", "receipts.key": "", "broker-a": "is not empty (broker-a)",
		Unfinished: "was interrupted: empty the folder",
	} {
		dir := t.TempDir()
		if name != "" {
			err := os.WriteFile(filepath.Join(dir, name), nil, 0o600)
			if err != nil {
				t.Fatal(err)
			}
		}
		err := checkEmpty(dir)
		switch {
		case says == "" && err != nil:
			t.Errorf("%q: %v", name, err)
		case says != "" && (err == nil || !strings.Contains(err.Error(), says) || !strings.Contains(err.Error(), dir)):
			t.Errorf("%q: %v, expected %q and the folder", name, err, says)
		}
	}
	err := checkEmpty(filepath.Join(t.TempDir(), "new"))
	if err != nil {
		t.Error(err)
	}
}

// TestBrokerGroupsMustMatch, before anything is written.
func TestBrokerGroupsMustMatch(t *testing.T) {
	three := &backup.RestorePlan{Groups: []backup.GroupPlan{{Name: "broker-a"}, {Name: "broker-b"}}}
	brokers := map[string]string{"broker-a": "", "broker-b": "", "broker-c": ""}
	nodes := []config.ReplicationNode{{ID: 1, Brokers: brokers}, {ID: 2}}
	for _, c := range []struct {
		change func(*config.Config)
		says   string
	}{
		{func(*config.Config) {}, "the backup has the broker groups broker-a, broker-b, the configuration broker-a"},
		{func(c *config.Config) { c.Replication.Nodes, c.Replication.ID = nodes, 1 }, ""},
		{func(c *config.Config) {
			c.Replication.Nodes, c.Replication.ID, c.Replication.Founders = nodes, 2, []uint64{1}
		}, "node 2 is none of those"},
	} {
		conf := config.Default()
		c.change(&conf)
		out := &bytes.Buffer{}
		err := (&restorer{out: out, conf: conf, chosen: three}).checkGroups()
		if c.says == "" && err == nil && strings.Contains(out.String(), "broker-c is not in the backup") {
			continue
		}
		if err == nil || c.says == "" || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v, expected %q; %s", err, c.says, out)
		}
	}
}

func TestWrongTimesAndRates(t *testing.T) {
	for _, text := range []string{"yesterday", "2026-12-32", "25:00"} {
		_, err := parseTime(text)
		if err == nil || !strings.Contains(err.Error(), "is not a time such as") {
			t.Errorf("%s: %v", text, err)
		}
	}
	for _, text := range []string{"fast", "-1", ""} {
		_, err := (&storeFlags{rate: text}).rateLimit()
		if err == nil || !strings.Contains(err.Error(), "--rate") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// TestAPlaceWithoutBackups is not called whole: its name may be misspelt.
func TestAPlaceWithoutBackups(t *testing.T) {
	shell := &Shell{Args: cobra.ArbitraryArgs}
	for _, part := range []string{"list", "verify"} {
		c := Backup(shell)
		c.SetArgs([]string{part, filepath.Join(t.TempDir(), "bakcups")})
		c.SetOut(io.Discard)
		c.SilenceErrors, c.SilenceUsage = true, true
		err := c.ExecuteContext(t.Context())
		if err == nil || !strings.Contains(err.Error(), "bakcups has no backup") {
			t.Errorf("%s: %v", part, err)
		}
	}
}
