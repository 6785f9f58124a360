package node

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

const (
	startedFile  = "started.json" // in the data folder
	startedMax   = 1 << 20
	settingsShow = 600 // bytes of an event that names changed settings
)

// lastStart is what a node ran with when it started last.
type lastStart struct {
	Version  string            `json:"version"`
	Settings map[string]string `json:"settings"` // that are not the defaults; secrets are not in it
}

// tellStart has the trail say what is not as it was when this node ran last.
func (n *node) tellStart() {
	name := filepath.Join(n.conf.Dir, startedFile)
	now := lastStart{Version: Version, Settings: map[string]string{}}
	for _, s := range config.Differences(n.conf, config.Default()) {
		now.Settings[s.Name] = s.Value
	}
	before, err := readStarted(name)
	if changed := now.differsFrom(&before); err == nil && changed != "" {
		n.home().record(journal.NewEvent(journal.SettingsChanged, "node", n.conf.Node, "changes", changed))
	}
	body, err := json.Marshal(now)
	if err == nil {
		err = vfs.WriteFileAtomic(vfs.OS{}, name, body)
	}
	if err != nil {
		n.log.Warn("the next start will not tell which settings changed", "file", name, "err", err)
	}
}

func readStarted(name string) (s lastStart, err error) {
	body, err := vfs.ReadFile(vfs.OS{}, name, startedMax)
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	for name, value := range s.Settings { // earlier releases stored some secrets
		s.Settings[name] = config.Redact(value)
	}
	return s, err
}

func (s *lastStart) differsFrom(before *lastStart) string {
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
	return inspect.Cut(strings.Join(parts, ", "), settingsShow)
}
