package node

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	startedFile         = "started.json" // in the data directory
	maxStartedFileBytes = 1 << 20
	maxChangesBytes     = 600 // maximum length of the list of changed settings, in bytes
)

// lastStart records the version and the settings that a node started with.
type lastStart struct {
	Version  string            `json:"version"`
	Settings map[string]string `json:"settings"`       // non-default settings, without secrets
	Boot     string            `json:"boot,omitempty"` // the kernel's boot ID
}

// journalState returns trail.JournalIntact if the machine has not restarted since the node's last start and no journal
// has disappeared. Otherwise, or if that is unknown, it returns "". It must be called before recordStartChanges.
func (n *node) journalState() string {
	before, err := readStarted(filepath.Join(n.conf.Dir, startedFile))
	lost := slices.ContainsFunc(n.groups.All(), func(b *groups.Replica) bool { return b.Journal != nil && !b.Journal.Continued() })
	if err != nil || !n.hadLog || lost || before.Boot == "" || before.Boot != engine.BootID() {
		return ""
	}
	return trail.JournalIntact
}

// recordStartChanges records an event if the version or the settings changed since the last start, and saves
// the current ones.
func (n *node) recordStartChanges() {
	name := filepath.Join(n.conf.Dir, startedFile)
	now := lastStart{Version: Version, Settings: map[string]string{}, Boot: engine.BootID()}
	for _, s := range config.Differences(n.conf, config.Default()) {
		now.Settings[s.Name] = s.Value
	}
	before, err := readStarted(name)
	if changed := now.describeChanges(&before); err == nil && changed != "" {
		n.groups.Meta().Record(journal.NewEvent(journal.SettingsChanged, "node", n.conf.Node, "changes", changed))
	}
	if err := statefile.Write(vfs.OS{}, name, now); err != nil {
		n.log.Warn("cannot save the current settings; the next start may not report changes correctly", "file", name, "err", err)
	}
}

func readStarted(name string) (s lastStart, err error) {
	err = statefile.Read(vfs.OS{}, name, maxStartedFileBytes, &s)
	for name, value := range s.Settings { // earlier releases stored some secrets
		s.Settings[name] = config.Redact(value)
	}
	return s, err
}

func (s *lastStart) describeChanges(before *lastStart) string {
	names := maps.Clone(s.Settings)
	maps.Copy(names, before.Settings)
	var parts []string
	if s.Version != before.Version {
		parts = append(parts, fmt.Sprintf("version %s (was %s)", s.Version, before.Version))
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if is, was := s.Settings[name], before.Settings[name]; is != was {
			is, was = cmp.Or(is, "the default"), cmp.Or(was, "the default")
			parts = append(parts, fmt.Sprintf("%s %s (was %s)", name, is, was))
		}
	}
	return inspect.Cut(strings.Join(parts, ", "), maxChangesBytes)
}
