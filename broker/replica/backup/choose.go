package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/storage/objects"
)

// RestorePlan lists the objects needed to restore a cluster.
type RestorePlan struct {
	Cluster string
	Backup  string // name of the oldest backup that covers the requested time
	To      int64  // time up to which the data is complete, in Unix microseconds
	Groups  []GroupPlan
	Trail   []Trail

	Topology topology.Topology // as it was at that time
	Meta     string            // the meta group, which stores it
	Unknown  []string          // see Selection.Unknown

	// limit is the time after which entries are dropped, in Unix microseconds. It is Newest unless a time was
	// requested. To cannot serve as the limit: the leaders' clocks differ, so it could cut off entries that belong to
	// the backup.
	limit int64
}

// GroupPlan lists the checkpoint and segments needed to restore one broker group. The last
// segment may extend past the requested time.
type GroupPlan struct {
	Name            string
	Backup          string // name of the backup that has its last entry
	To              int64  // time up to which the group is restored, in Unix microseconds
	Checkpoint      Checkpoint
	Segments        []Segment
	Letters         []Letters
	Applied         uint64 // last entry in the backup; a point-in-time restore may stop earlier
	LettersCopiedAt int64  // when the dead letters were copied, in Unix microseconds
	Missing         string // see Group.Missing
}

// Bytes returns the total size of the chosen objects.
func (c *RestorePlan) Bytes() (sum int64) {
	for i := range c.Groups {
		g := &c.Groups[i]
		sum += g.Checkpoint.Bytes
		for j := range g.Segments {
			sum += g.Segments[j].Bytes
		}
		for j := range g.Letters {
			sum += g.Letters[j].Bytes
		}
	}
	for i := range c.Trail {
		sum += c.Trail[i].Bytes
	}
	return sum
}

// sameMoment is how far apart the ends of two broker groups may be without a remark. One backup queries their leaders at the same time.
const sameMoment = time.Second

// Stale returns the broker groups that end noticeably before another one, oldest first, and the time at which the last group ends. A
// backup keeps the previous data of a group that has no leader.
func (c *RestorePlan) Stale() (stale []GroupPlan, latest int64) {
	for i := range c.Groups {
		latest = max(latest, c.Groups[i].To)
	}
	stale = slices.DeleteFunc(slices.Clone(c.Groups), func(g GroupPlan) bool { return latest-g.To <= sameMoment.Microseconds() })
	slices.SortStableFunc(stale, func(a, b GroupPlan) int { return cmp.Compare(a.To, b.To) })
	return stale, latest
}

// Choose selects the objects needed to restore the state as of to. The zero time selects the newest backup. It reads the
// manifests and the topology that Select needs, and passes its errors on. without names the broker groups to leave out.
func Choose(ctx context.Context, s objects.Store, to time.Time, without ...string) (*RestorePlan, error) {
	list, err := Names(ctx, s)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%s has no backup", s)
	}
	c := &chooser{store: s, unread: list, limit: Newest, without: slices.Compact(slices.Sorted(slices.Values(without)))}
	if !to.IsZero() {
		c.limit = to.UnixMicro()
	}
	return c.choose(ctx)
}

type chooser struct {
	store   objects.Store
	unread  []string // names of the backups that are older than those in loaded
	limit   int64
	without []string    // sorted, because all nodes must arrive at the same topology
	loaded  []*Manifest // oldest first
}

func (c *chooser) choose(ctx context.Context) (*RestorePlan, error) {
	if err := c.loadUntil(ctx, c.precedesLimit); err != nil {
		return nil, err
	}
	at, err := coverOf(c.loaded, c.limit, c.without)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.store, err)
	}
	if len(c.loaded[at].Groups) == 0 {
		return nil, fmt.Errorf("backup %s has no broker group", c.loaded[at].Name)
	}
	meta, history, err := c.history(ctx, c.loaded[at])
	if err != nil {
		return nil, err
	}
	if slices.Contains(c.without, meta) {
		return nil, fmt.Errorf("broker group %s stores the cluster's topology, users and rules, so it cannot be left out", meta)
	}
	// A backup misses a group whose replica could not start on the node that listed the groups.
	known := named(topologyAt(history, c.limit, c.loaded[at]))
	hasAll := func() bool {
		unseen := func(name string) bool { return recordOf(c.loaded, name, Newest).Group == nil }
		return !slices.ContainsFunc(known, unseen) && c.precedesLimit()
	}
	if err := c.loadUntil(ctx, hasAll); err != nil {
		return nil, err
	}
	selection, err := Select(c.loaded, history, c.limit, c.without...)
	if err != nil {
		return nil, err
	}
	cover := selection.Cover
	out := &RestorePlan{Cluster: cover.Cluster, Backup: cover.Name, To: selection.To, Topology: selection.Topology, Meta: meta,
		Unknown: selection.Unknown, limit: c.limit}
	for _, g := range selection.Groups {
		chosen, err := c.logOf(g).plan()
		if err != nil {
			return nil, groupError(g.Name, meta, err)
		}
		out.Groups = append(out.Groups, *chosen)
	}
	for _, t := range cover.Trail {
		if t.Of.Hour <= c.limit/1e6 {
			out.Trail = append(out.Trail, t)
		}
	}
	return out, nil
}

// groupError returns the error of one broker group, with the way to restore the others if there is one.
func groupError(group, meta string, err error) error {
	if group == meta {
		return fmt.Errorf("broker group %s: %w", group, err)
	}
	return fmt.Errorf("broker group %s: %w; otherwise %s", group, err, WithoutAdvice(group))
}

// GroupError returns the error for a broker group that could not be restored.
func (c *RestorePlan) GroupError(group string, err error) error {
	return groupError(group, c.Meta, err)
}

// loadUntil loads manifests, newest first, until enough returns true or none is left.
func (c *chooser) loadUntil(ctx context.Context, enough func() bool) error {
	for len(c.unread) > 0 && (len(c.loaded) == 0 || !enough()) {
		last := len(c.unread) - 1
		m, err := Load(ctx, c.store, c.unread[last])
		c.unread = c.unread[:last]
		if errors.Is(err, ErrDamaged) && c.limit == Newest && len(c.loaded) > 0 { // the newest backup is complete by itself
			continue
		}
		if err != nil {
			return err
		}
		c.loaded = slices.Insert(c.loaded, 0, m)
		for _, newer := range c.loaded[1:] {
			if m.Moment() >= c.limit { // only the trail of the oldest such backup is restored
				newer.Trail = nil
			}
		}
	}
	return nil
}

// precedesLimit reports whether the oldest loaded backup is from before the requested time. Such a backup has checkpoints from
// which the restore can start, and the groups that were removed before the next backup.
func (c *chooser) precedesLimit() bool {
	oldest := c.loaded[0]
	if c.limit == Newest {
		return oldest.Moment() < c.loaded[len(c.loaded)-1].Moment()
	}
	return oldest.Moment() < c.limit && !slices.ContainsFunc(oldest.Groups, func(g Group) bool { return g.Moment > c.limit })
}

// formatTime rounds a time down to milliseconds.
func formatTime(micros int64) string {
	return time.UnixMicro(micros).Format("2006-01-02T15:04:05.000Z07:00")
}

// groupLog holds the backed-up parts of one broker group's log.
type groupLog struct {
	Selected          // the record that reaches the requested time
	records  []*Group // that record and the earlier ones, newest first
	limit    int64
}

func (c *chooser) logOf(g Selected) *groupLog {
	l := &groupLog{Selected: g, limit: c.limit}
	for _, m := range slices.Backward(c.loaded[:slices.Index(c.loaded, g.From)+1]) {
		if record := m.group(g.Name, g.Born); record != nil {
			l.records = append(l.records, record)
		}
	}
	return l
}

// start returns the record whose checkpoint the restore starts from. That checkpoint must not be after the requested
// time. start prefers a record from an earlier backup, then the selected one, and finally a copy of that with an empty
// checkpoint, if its log starts at entry 1.
func (l *groupLog) start() (*Group, error) {
	for _, g := range l.records {
		if g.Moment <= l.limit {
			return g, nil
		}
	}
	if l.Checkpoint.Micros <= l.limit {
		return l.Group, nil
	}
	if l.Segments[0].First == 1 {
		first := *l.Group
		first.Checkpoint = Checkpoint{}
		return &first, nil
	}
	return nil, fmt.Errorf("the oldest checkpoint in the backups is from %s, which is after --to %s",
		formatTime(l.Checkpoint.Micros), formatTime(l.limit))
}

func (l *groupLog) plan() (*GroupPlan, error) {
	base, err := l.start()
	if err != nil {
		return nil, err
	}
	out := &GroupPlan{Name: l.Name, Backup: l.From.Name, Checkpoint: base.Checkpoint, Letters: base.Letters, Applied: l.Applied,
		To: min(l.limit, l.Moment), LettersCopiedAt: base.Moment, Missing: base.Missing}
	for next := base.Segments[0].First; next <= l.Applied; {
		s := l.segmentWith(next)
		if s == nil {
			return nil, gapError(out.Segments, next)
		}
		out.Segments = append(out.Segments, *s)
		next = s.Last + 1
		if s.Until > l.limit {
			break
		}
	}
	return out, nil
}

// gapError returns the error for entries that retention deleted between two backups. before are the segments up to the gap.
func gapError(before []Segment, next uint64) error {
	until := int64(0)
	for _, s := range before {
		until = max(until, s.Until)
	}
	return fmt.Errorf("no backup contains entry %d: retention deleted it between two backups; you can restore up to %s",
		next, formatTime(until))
}

// segmentWith returns the segment that contains entry and extends furthest, or nil.
func (l *groupLog) segmentWith(entry uint64) (best *Segment) {
	for _, g := range l.records {
		i := slices.IndexFunc(g.Segments, func(s Segment) bool { return s.Last >= entry })
		if i >= 0 && g.Segments[i].First <= entry && (best == nil || g.Segments[i].Last > best.Last) {
			best = &g.Segments[i]
		}
	}
	return best
}
