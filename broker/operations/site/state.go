package site

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/contrailmq/contrail/broker/replica/identity"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	stateFile     = "site.json" // in the data directory
	stateVersion  = 1
	maxStateBytes = 16 << 20
)

// state is the content of stateFile.
type state struct {
	Version int    `json:"version"`
	Site    string `json:"site"`
	Standby bool   `json:"standby"`
	// Origin is shard.Shard.Born of the meta group, which both sites share. It is 0 until it is known.
	Origin   int64           `json:"origin"`
	History  History         `json:"history,omitempty"`
	Prepared uint64          `json:"prepared"`               // the epoch for which prepare has finished
	Promised uint64          `json:"promised"`               // no promotion may use this epoch again, or an earlier one
	Held     bool            `json:"held,omitempty"`         // the node has stopped following, for the promotion to epoch Promised
	Groups   []string        `json:"brokerGroups,omitempty"` // the primary's
	Restored bool            `json:"restored,omitempty"`     // the logs come from a backup, so they do not show what this site had stored
	Complete map[string]mark `json:"complete,omitempty"`     // the newest mark that each replica has reached
}

// A mark says that everything that was acknowledged before a time is in the log up to an entry.
type mark struct {
	shard.End
	At int64 `json:"at"` // Unix ms, by this node's clock
}

func (s *state) save(dir string) error {
	return statefile.WriteTwice(vfs.OS{}, filepath.Join(dir, stateFile), s)
}

// yields returns why a primary must not serve clients, given a report from the other site, or nil. A primary that has lost its disks
// looks like a new cluster, and would hand out the same offsets again.
func (s *state) yields(other *Report) error {
	switch {
	case s.Standby || other.Origin == 0:
	case s.Origin == 0:
		return fmt.Errorf("this node has no log, but site %s holds this cluster's; waiting for another node of site %s to start, or for "+
			"`contrail site promote %[1]s`. To start a new cluster instead, empty the data directories of site %[1]s", other.Site, s.Site)
	case other.Origin < s.Origin && other.Epoch > 0 && !other.Standby:
		return fmt.Errorf("site %s is the primary, and this node holds another cluster that was created or restored at %s; to make it a "+
			"standby, move its data directory away, which keeps the messages that it has accepted since", other.Site, Time(s.Origin/1000))
	}
	return nil
}

// hasLog reports whether the data directory has a replica of any broker group.
func hasLog(dir string) bool {
	found, _ := fs.Glob(os.DirFS(dir), "*/log/*.seg")
	return len(found) > 0
}

func loadState(c *Config) (s state, err error) {
	err = statefile.ReadEither(vfs.OS{}, filepath.Join(c.Dir, stateFile), maxStateBytes, &s)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return s, err
	case err == nil && s.Version != stateVersion:
		return s, fmt.Errorf("%s has unsupported version %d, expected %d", stateFile, s.Version, stateVersion)
	case s.Standby || len(s.History) > 0:
		if !strings.EqualFold(s.Site, c.Name) {
			return s, fmt.Errorf("%s belongs to site %q, but site.name is %q; keep that setting even without a peer", c.Dir,
				s.Site, c.Name)
		}
		return s, nil
	case c.StartAsStandby && hasLog(c.Dir):
		return s, fmt.Errorf("site.startAs is standby, but %s holds a cluster of its own; a standby starts with an empty "+
			"directory, or from `contrail restore --standby`", c.Dir)
	}
	return state{Version: stateVersion, Site: c.Name, Standby: c.StartAsStandby, Origin: s.Origin}, nil
}

// MarkStandby records that the logs in a data directory were restored as a standby's.
func MarkStandby(dir, site string) error {
	return (&state{Version: stateVersion, Site: site, Standby: true, Restored: true}).save(dir)
}

// prepare removes from the data directory what does not carry over into a new epoch.
func (s *state) prepare(c *Config) error {
	epoch := s.History.Latest().Epoch
	if s.Prepared == epoch {
		return s.save(c.Dir)
	}
	err := errors.Join(identity.Forget(vfs.OS{}, c.Dir), os.RemoveAll(filepath.Join(c.Dir, seedDir)))
	for _, p := range s.History {
		if p.Epoch > s.Prepared && p.Forced && !strings.EqualFold(p.Site, s.Site) {
			err = errors.Join(err, setTrailAside(c, p.Epoch))
		}
	}
	if err != nil {
		return err
	}
	s.Prepared = epoch
	return s.save(c.Dir)
}

// setTrailAside moves the trail and the delivery journals away. They describe messages whose positions and offsets the
// promoted site has given to others.
func setTrailAside(c *Config, epoch uint64) error {
	names, _ := fs.Glob(os.DirFS(c.Dir), "*/notes")
	disk := vfs.OS{}
	for _, name := range append(names, filepath.Base(c.TrailDir)) {
		from, to := filepath.Join(c.Dir, name), filepath.Join(lostDir(c.Dir, epoch), name)
		if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := errors.Join(disk.MkdirAll(filepath.Dir(to)), os.Rename(from, to), disk.SyncDir(filepath.Dir(from))); err != nil {
			return err
		}
	}
	return nil
}

const discardedSuffix = ".discarded"

// Discard empties a replica's log directory. A crash leaves the log whole or absent.
func Discard(dir string) error {
	if err := os.Rename(dir, dir+discardedSuffix); err != nil {
		return err
	}
	return removeDiscarded(dir)
}

func removeDiscarded(dir string) error {
	old, disk := dir+discardedSuffix, vfs.OS{}
	if _, err := os.Stat(old); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := errors.Join(disk.MkdirAll(dir), disk.SyncDir(filepath.Dir(dir)), tiered.Abandon(disk, old, dir)); err != nil {
		return err
	}
	return os.RemoveAll(old)
}
