package site

import (
	"fmt"
	"strings"

	"github.com/contrailmq/contrail/broker/replica/shard"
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
	Prepared uint64          `json:"prepared"`               // the epoch for which Store.Enter has finished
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

// resumed returns the state with which a node starts. found says whether s was read from the file, and hasLog whether the data
// directory has a replica of any broker group.
func (s state) resumed(c *Config, found, hasLog bool) (state, error) {
	switch {
	case found && s.Version != stateVersion:
		return s, fmt.Errorf("%s has unsupported version %d, expected %d", stateFile, s.Version, stateVersion)
	case s.Standby || len(s.History) > 0:
		if !strings.EqualFold(s.Site, c.Name) {
			return s, fmt.Errorf("%s belongs to site %q, but site.name is %q; keep that setting even without a peer", c.Dir,
				s.Site, c.Name)
		}
		return s, nil
	case c.StartAsStandby && hasLog:
		return s, fmt.Errorf("site.startAs is standby, but %s holds a cluster of its own; a standby starts with an empty "+
			"directory, or from `contrail restore --standby`", c.Dir)
	}
	return state{Version: stateVersion, Site: c.Name, Standby: c.StartAsStandby, Origin: s.Origin}, nil
}

// unpreparedLosses returns the epochs of the other site's forced promotions for which the trail has yet to be set aside.
func (s *state) unpreparedLosses() (epochs []uint64) {
	for _, p := range s.History {
		if p.Epoch > s.Prepared && p.Forced && !strings.EqualFold(p.Site, s.Site) {
			epochs = append(epochs, p.Epoch)
		}
	}
	return epochs
}
