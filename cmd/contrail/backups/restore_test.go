package backups

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// A restore requires an empty directory, and the error names the directory.
func TestRestoreRequiresEmptyDirectory(t *testing.T) {
	for name, wantErr := range map[string]string{
		"": "", "lost+found": "", "LOCK": "", "receipts.key": "", "broker-a": "is not empty (broker-a)",
		backup.Unfinished: "was interrupted; empty the directory",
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
		case wantErr == "" && err != nil:
			t.Errorf("%q: %v", name, err)
		case wantErr != "" && (err == nil || !strings.Contains(err.Error(), wantErr) || !strings.Contains(err.Error(), dir)):
			t.Errorf("%q: got %v, want an error with %q and the directory", name, err, wantErr)
		}
	}
	err := checkEmpty(filepath.Join(t.TempDir(), "new"))
	if err != nil {
		t.Error(err)
	}
}

func TestRestoreBesideTheEngineCache(t *testing.T) {
	for subdirectory, empty := range map[string]bool{"cache/engine": true, ".cache/contrail": true, "opt/engine/v1": true,
		".snapshot/hourly": true, "other/engine": false, "cache/log": false, "opt/ship": false} {
		dir := t.TempDir()
		t.Setenv("CONTRAIL_CACHE", filepath.Join(dir, "opt", "engine"))
		if err := os.MkdirAll(filepath.Join(dir, subdirectory), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := checkEmpty(dir); (err == nil) != empty {
			t.Errorf("%s: got %v, want empty=%t", subdirectory, err, empty)
		}
	}
}

// A mismatch between the broker groups of the backup and the configuration is detected before anything is written.
func TestBrokerGroupsMustMatch(t *testing.T) {
	plan := &backup.RestorePlan{Groups: []backup.GroupPlan{{Name: "broker-a"}, {Name: "broker-b"}}}
	brokers := map[string]string{"broker-a": "", "broker-b": "", "broker-c": ""}
	nodes := []config.ReplicationNode{{ID: 1, Brokers: brokers}, {ID: 2}}
	for _, c := range []struct {
		change  func(*config.Config)
		wantErr string
	}{
		{func(*config.Config) {}, "the backup also has broker-b, but"},
		{func(c *config.Config) { c.Replication.Nodes, c.Replication.ID = nodes, 1 }, ""},
		{func(c *config.Config) {
			c.Replication.Nodes, c.Replication.ID, c.Replication.Founders = nodes, 2, []uint64{1}
		}, "node 2 is not one of the initial members"},
	} {
		conf := config.Default()
		c.change(&conf)
		out := &bytes.Buffer{}
		err := (&restorer{out: out, conf: conf, plan: plan}).checkGroups()
		if c.wantErr == "" && err == nil && strings.Contains(out.String(), "broker-c is not in the backup") {
			continue
		}
		if err == nil || c.wantErr == "" || !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("got %v, want %q; output: %s", err, c.wantErr, out)
		}
	}
}

func TestInvalidTimesAndRates(t *testing.T) {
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

// A location without backups is an error rather than a success, because its name may be misspelled.
func TestLocationWithoutBackups(t *testing.T) {
	for _, part := range []string{"list", "verify"} {
		c := BackupCommand()
		c.SetArgs([]string{part, filepath.Join(t.TempDir(), "bakcups")})
		c.SetOut(io.Discard)
		c.SilenceErrors, c.SilenceUsage = true, true
		err := c.ExecuteContext(t.Context())
		if err == nil || !strings.Contains(err.Error(), "no backups found in ") ||
			!strings.Contains(err.Error(), "bakcups") {
			t.Errorf("%s: %v", part, err)
		}
	}
}

// The node's copy of the topology keeps removed and added groups, and nothing about the old nodes.
func TestRestoredTopology(t *testing.T) {
	plan := &backup.RestorePlan{Meta: "broker-a", Groups: []backup.GroupPlan{{Name: "broker-a"}, {Name: "added"}},
		Topology: topology.Topology{Version: 7, Leaders: map[string]uint64{"broker-a": 2}, Drained: map[uint64]topology.Drain{1: {}},
			Groups:  []topology.Group{{Name: "added", InitialMembers: []uint64{4}, Addrs: map[uint64]string{1: "old:1"}}},
			Retired: map[string]topology.Retirement{"broker-b": {Since: 1, Removed: true}}}}
	r := &restorer{out: io.Discard, conf: config.Default(), plan: plan}
	r.conf.Dir = t.TempDir()
	if err := r.checkGroups(); err == nil {
		t.Error("a node without replication accepted two broker groups")
	}
	brokers := map[string]string{"added": "", "broker-a": "", "broker-b": ""}
	r.conf.Replication.Nodes, r.conf.Replication.ID = []config.ReplicationNode{{ID: 1, Brokers: brokers}}, 1
	if err := r.checkGroups(); err == nil {
		t.Error("the configuration may make another group the meta group")
	}
	delete(brokers, "added")
	var saved meta.TopologyStore
	if err := errors.Join(r.checkGroups(), r.saveTopology(), saved.Load(r.conf.Dir)); err != nil {
		t.Fatal(err)
	}
	want := topology.Topology{Version: 7, Retired: plan.Topology.Retired,
		Groups: []topology.Group{{Name: "added", InitialMembers: []uint64{1}, Addrs: map[uint64]string{}, Done: true}}}
	if got := saved.Newest.Load().Encode(); !bytes.Equal(got, want.Encode()) {
		t.Errorf("got %s, want %s", got, want.Encode())
	}
}

// The advice for a wrong list of broker groups leads to one that is accepted.
func TestConfiguredGroups(t *testing.T) {
	for _, c := range []struct{ configured, inBackup, added, named, notNamed string }{
		{"archive broker-a", "broker-a", "", "leave archive out", "add it"},
		{"broker-a", "archive broker-a broker-b", "archive", "broker-b", "archive"},
		{"archive broker-a", "archive broker-a broker-b", "archive", "broker-b", "--without-group"},
		{"broker-a", "archive broker-a", "", "--without-group archive", "add it"},
	} {
		r := &restorer{out: io.Discard, conf: config.Default(), plan: &backup.RestorePlan{Meta: "broker-a"}}
		brokers := map[string]string{}
		for name := range strings.FieldsSeq(c.configured) {
			brokers[name] = ""
		}
		r.conf.Replication.Nodes, r.conf.Replication.ID = []config.ReplicationNode{{ID: 1, Brokers: brokers}}, 1
		for name := range strings.FieldsSeq(c.inBackup) {
			r.plan.Groups = append(r.plan.Groups, backup.GroupPlan{Name: name})
		}
		for name := range strings.FieldsSeq(c.added) {
			r.plan.Topology.Groups = append(r.plan.Topology.Groups, topology.Group{Name: name})
		}
		if err := r.checkGroups(); err == nil || !strings.Contains(err.Error(), c.named) || strings.Contains(err.Error(), c.notNamed) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestStaleGroupIsNamed(t *testing.T) {
	const latest = int64(100e6)
	for to, stale := range map[int64]bool{latest - 1000: false, latest / 2: true} {
		out := &bytes.Buffer{}
		plan := &backup.RestorePlan{To: to, Groups: []backup.GroupPlan{{Name: "broker-a", To: latest}, {Name: "archive", To: to}}}
		(&restorer{out: out, plan: plan}).describeTime()
		if got := out.String(); strings.Contains(got, "archive") != stale || strings.Contains(got, formatTime(latest)) != stale {
			t.Errorf("stale %t: %s", stale, got)
		}
	}
}
