// Package starts compares a node's start with its previous one: the version, the settings and the machine's boot.
package starts

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/hostport"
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
	// MetaGroup is the broker group that sorted first. Releases up to 0.6.0 do not record it.
	MetaGroup string `json:"metaGroup,omitempty"`
}

// JournalState returns trail.JournalIntact if the machine has not restarted since the node's last start and no journal
// has disappeared. Otherwise, or if that is unknown, it returns "". It must be called before Record.
func JournalState(set *groups.Set, hadLog bool) string {
	before, err := readStarted(filepath.Join(set.Dir, startedFile))
	lost := slices.ContainsFunc(set.All(), func(b *groups.Replica) bool { return b.Journal != nil && !b.Journal.Continued() })
	if err != nil || !hadLog || lost || before.Boot == "" || before.Boot != engine.BootID() {
		return ""
	}
	return trail.JournalIntact
}

// Record records an event if the version or the settings changed since the last start, and saves
// the current ones.
func Record(set *groups.Set, c config.Config, version string) {
	name := filepath.Join(set.Dir, startedFile)
	now := lastStart{Version: version, Settings: map[string]string{}, Boot: engine.BootID(), MetaGroup: set.Meta().Name}
	for _, s := range config.Differences(c, config.Default()) {
		now.Settings[s.Name] = s.Value
	}
	before, err := readStarted(name)
	if changed := now.describeChanges(&before); err == nil && changed != "" {
		set.Meta().Record(journal.NewEvent(journal.SettingsChanged, "node", set.Name, "changes", changed))
	}
	if err := statefile.Write(vfs.OS{}, name, now); err != nil {
		set.Log.Warn("cannot save the current settings; the next start may not report changes correctly", "file", name, "err", err)
	}
}

// MayHaveRunWith reports whether the node has started before, and may then have had the given meta group.
func MayHaveRunWith(dir, metaGroup string) bool {
	before, err := readStarted(filepath.Join(dir, startedFile))
	return err == nil && (before.MetaGroup == metaGroup || before.MetaGroup == "")
}

// Confine is like c.Confine, but fails if the node's last start had one of those ports open to other machines, whose clients
// it would now lose.
func Confine(c *config.Config) error {
	changed := c.Confine()
	if len(changed) == 0 || !c.Is(config.RoleBroker) {
		return nil
	}
	before, err := readStarted(filepath.Join(c.Dir, startedFile))
	if err != nil && !ranFirstRelease(c) {
		return nil
	}
	for _, setting := range changed {
		// A default is not recorded, and means all interfaces.
		if addr := before.Settings[setting]; addr != "none" && !hostport.IsLoopback(addr) {
			return c.NeedsMode(fmt.Sprintf("%s was open to other machines when %s was last used", setting, c.Dir))
		}
	}
	return nil
}

// ranFirstRelease recognizes the data of 0.1.0, which does not record its starts, by a file that current releases do not write.
func ranFirstRelease(c *config.Config) bool {
	_, err := os.Stat(filepath.Join(c.Dir, c.Broker, "clients.json"))
	return err == nil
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
