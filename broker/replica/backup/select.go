package backup

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/replica/topology"
)

// Newest is the time to pass to Select for the state at the end of the newest backup.
const Newest = math.MaxInt64

// A TopologyChange is a version of the cluster's topology, with the time of its entry in the meta group's log.
type TopologyChange struct {
	Micros   int64
	Topology topology.Topology
}

// A Selection says which broker groups a restore returns, and from which backups.
type Selection struct {
	Cover    *Manifest // the oldest backup that reaches the chosen time
	To       int64     // time up to which all groups are complete, in Unix microseconds
	Groups   []Selected
	Topology topology.Topology // as it was at the chosen time, so it names the groups that stay removed
	Unknown  []string          // the groups to leave out that the backups do not mention
}

// Selected is a broker group to restore.
type Selected struct {
	*Group
	From *Manifest // the backup that has this record
}

// A Lack is a broker group that existed at the chosen time, but that no backup has up to that time.
type Lack struct {
	Group     string
	Until     int64 // the last time that can be restored with or before the group, in Unix microseconds; 0 if there is none
	BackedUp  bool  // whether a backup has the group up to Until; otherwise the group was added after Until
	RemovedAt int64 // the first time at which the group was removed, in Unix microseconds; 0 if it was not
}

// A LackError means that a restore would leave out some of a broker group's messages.
type LackError struct {
	To     int64
	Groups []Lack
}

// Error implements error. It rounds each time so that it can be passed to --to.
func (e *LackError) Error() string {
	var lines []string
	for _, l := range e.Groups {
		line := fmt.Sprintf("broker group %s existed at %s, but no backup has it", l.Group, formatTime(e.To))
		var choices []string
		if l.BackedUp {
			line = fmt.Sprintf("broker group %s existed at %s, but the backups have it only up to %s", l.Group, formatTime(e.To),
				formatTime(l.Until))
			choices = append(choices, "restore with --to "+formatTime(l.Until)+" to get it back")
		} else if l.Until > 0 {
			choices = append(choices, "restore with --to "+formatTime(l.Until)+", before it was added")
		}
		if l.RemovedAt > 0 {
			choices = append(choices, "restore with --to "+formatTime(l.RemovedAt+999)+" or later to leave it removed")
		}
		lines = append(lines, line+": "+strings.Join(append(choices, WithoutAdvice(l.Group)), ", or "))
	}
	return strings.Join(lines, "\n")
}

// WithoutAdvice explains how to restore the other broker groups if one cannot be restored.
func WithoutAdvice(group string) string {
	return "add --without-group " + group + " to restore the others and discard all of its messages"
}

// Select decides which broker groups a restore to the time to, in Unix microseconds, returns. These are all groups that
// existed then, including those that were removed later. If the backups lack one of them, the error is a *LackError.
// The groups in without are left out, and count as removed by force at that time, so that none starts again at offset 0.
//
// backups are ordered oldest first and must not be empty. Select reads only the Name, Born and Moment of their groups.
// history lists the versions of the topology in order, up to the end of the meta group's log in the backup that covers to.
// Versions that were replaced by that time may be left out. Select is pure.
func Select(backups []*Manifest, history []TopologyChange, to int64, without ...string) (*Selection, error) {
	at, err := coverOf(backups, to, without)
	if err != nil {
		return nil, err
	}
	cover := backups[at]
	if !slices.ContainsFunc(cover.Groups, func(g Group) bool { return g.Born <= to }) {
		return nil, fmt.Errorf("the cluster was created after %s", formatTime(to))
	}
	out := &Selection{Cover: cover, To: min(to, cover.earliest(without).Moment), Topology: topologyAt(history, to, cover)}
	lacks, names := &LackError{To: out.To}, candidates(backups[:at+1], history, out, without)
	for _, name := range names {
		if out.Topology.Retired[name].Removed || slices.Contains(without, name) {
			continue
		}
		g := recordOf(backups, name, to)
		lack := Lack{Group: name, RemovedAt: removalOf(history, name)}
		switch {
		case g.Group != nil && (to == Newest || g.Moment >= to):
			out.Groups, out.To = append(out.Groups, g), min(out.To, g.Moment)
		case g.Group != nil:
			lack.Until, lack.BackedUp = g.Moment, true
			lacks.Groups = append(lacks.Groups, lack)
		case !createdAfter(backups, history, name, to):
			lack.Until = max(0, additionOf(history, name)-1)
			lacks.Groups = append(lacks.Groups, lack)
		}
	}
	if len(lacks.Groups) > 0 {
		return nil, lacks
	}
	for _, name := range without {
		if !slices.Contains(names, name) {
			out.Unknown = append(out.Unknown, name)
		}
		out.Topology, _ = out.Topology.Retire(name, out.To/1000).RemoveGroup(name, out.To/1000, true) // it is retired
	}
	return out, nil
}

// coverOf returns the index of the oldest backup that is complete up to the time to, apart from the broker groups in without.
func coverOf(backups []*Manifest, to int64, without []string) (int, error) {
	last := len(backups) - 1
	if to == Newest {
		return last, nil
	}
	if first := backups[last].earliest(without); first.Moment < to {
		which := ""
		if slices.ContainsFunc(backups[last].Groups, func(g Group) bool { return g.Moment >= to }) {
			which = " broker group " + first.Name + " only"
		}
		return 0, fmt.Errorf("the newest backup covers%s up to %s, not %s: make a new backup, or restore without --to",
			which, formatTime(first.Moment), formatTime(to))
	}
	return slices.IndexFunc(backups, func(m *Manifest) bool { return m.earliest(without).Moment >= to }), nil
}

// topologyAt returns the last version that was written by the time to.
func topologyAt(history []TopologyChange, to int64, cover *Manifest) (p topology.Topology) {
	for _, c := range history {
		if c.Micros <= to {
			p = c.Topology
		}
	}
	// A restore by release 0.6.0 forgot removals, so its log can hold one for a group that has been created again since.
	p.Retired = maps.Clone(p.Retired)
	for _, g := range cover.Groups {
		r := p.Retired[g.Name]
		if createdAgain := r.Removed && r.RemovedAt == 0 && g.Born > r.Since*1000; createdAgain {
			delete(p.Retired, g.Name)
		}
	}
	return p
}

// candidates returns the names of the broker groups that may have existed at the chosen time. The last of backups is s.Cover.
func candidates(backups []*Manifest, history []TopologyChange, s *Selection, without []string) (names []string) {
	add := func(more ...string) {
		for _, name := range more {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	// A group that was removed later is missing from the cover, but not from the last backup before that time.
	for _, m := range slices.Backward(backups) {
		beforeTime := m.earliest(without).Moment < s.To
		if beforeTime && s.To == s.Cover.earliest(without).Moment { // the cover shows the groups of that very moment
			break
		}
		for i := range m.Groups {
			add(m.Groups[i].Name)
		}
		if beforeTime {
			break
		}
	}
	add(named(s.Topology)...)
	if len(history) > 0 { // a removal shows that there was such a group, even if its backups are pruned
		add(slices.Sorted(maps.Keys(history[len(history)-1].Topology.Retired))...)
	}
	return names
}

// named returns the broker groups that a topology mentions and has not removed.
func named(p topology.Topology) (names []string) {
	for _, g := range p.Groups {
		names = append(names, g.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Retired)) {
		if !p.Retired[name].Removed {
			names = append(names, name)
		}
	}
	return names
}

// recordOf returns the oldest record of a group that reaches the time to, or else its newest one. The Group is nil if no
// backup has a log of that name that existed then.
func recordOf(backups []*Manifest, name string, to int64) (found Selected) {
	for _, m := range backups {
		i := slices.IndexFunc(m.Groups, func(g Group) bool { return g.Name == name && g.Born <= to })
		if i < 0 {
			continue
		}
		found = Selected{&m.Groups[i], m}
		if found.Moment >= to {
			break
		}
	}
	return found
}

// removalOf returns the time of a group's removal in Unix microseconds, or 0.
func removalOf(history []TopologyChange, name string) int64 {
	for _, c := range history {
		if c.Topology.Retired[name].Removed {
			return c.Micros
		}
	}
	return 0
}

// additionOf returns when a group was added to the running cluster in Unix microseconds, or 0 if that is not recorded.
func additionOf(history []TopologyChange, name string) int64 {
	for _, c := range history {
		if g, added := c.Topology.Group(name); added {
			return min(g.AddedAt*1000, cmp.Or(c.Micros, Newest))
		}
	}
	return 0
}

// createdAfter reports whether a group, of which no backup has a log from before the time to, certainly did not exist then.
func createdAfter(backups []*Manifest, history []TopologyChange, name string, to int64) bool {
	return additionOf(history, name) > to || recordOf(backups, name, Newest).Group != nil
}
