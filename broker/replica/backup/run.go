package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/storage/objects"
)

// Options configures a backup.
type Options struct {
	Store  objects.Store
	Groups []Source
	Trail  TrailSource // nil omits the trail
	Rate   int64       // maximum read rate from the cluster, in bytes per second; 0 means unlimited
	// Recheck is about how many bytes of the previous backup are verified before they are reused; 0 means none.
	Recheck int64
	Program string
	Logf    func(format string, args ...any) // prints progress messages
}

// Result is the result of a backup.
type Result struct {
	*Manifest
	Copied int64    // bytes added to the store
	Lost   []string // descriptions of entries that retention deleted before they were copied
}

// run is a backup in progress.
type run struct {
	Options
	base  *Manifest // the previous backup, or nil
	pace  pace
	meter ProgressMeter
	fresh []Object // objects uploaded by this run
	lost  []string
	bad   map[string]string // marker path in damagedDir, by object name
	// healed holds the objects of earlier backups that this run replaced.
	healed map[string]bool
}

// Run makes a backup of all broker groups. If some have no leader, it copies the others, reuses the previous backup's
// data for the rest, and returns an error even though it saves the backup.
func Run(ctx context.Context, o Options) (*Result, error) {
	r := &run{Options: o, pace: pace{rate: o.Rate}, meter: ProgressMeter{Logf: o.Logf, Verb: "copied"},
		healed: map[string]bool{}}
	began := time.Now()
	states, absent, err := r.queryGroups(ctx)
	if err != nil {
		return nil, err
	}
	err = r.findBase(ctx, states)
	if err != nil {
		return nil, err
	}
	for _, s := range states {
		r.meter.Total += r.missing(s)
	}
	m := &Manifest{Version: version, Cluster: states[0].Cluster, Program: o.Program, Started: began.UnixMilli()}
	for _, s := range states {
		if s.Applied == 0 || s.Born == 0 {
			o.Logf("broker group %s has stored nothing yet", s.Group)
			continue
		}
		g, err := r.group(ctx, s)
		if err != nil {
			return nil, explain(o.Store, fmt.Errorf("broker group %s: %w", s.Group, err))
		}
		g.Missing = s.Missing
		m.Groups = append(m.Groups, *g)
	}
	for _, s := range absent {
		g := r.previous(s.source.Name)
		if g == nil {
			return nil, fmt.Errorf("%w; the other groups were copied, but there is no backup until this one is too", s.err)
		}
		m.Groups = append(m.Groups, *g)
	}
	if len(m.Groups) == 0 {
		return nil, errors.New("the cluster has stored nothing yet: there is nothing to back up")
	}
	if r.base != nil {
		for _, g := range r.base.Dropped(m) {
			o.Logf("broker group %s is no longer in the cluster; backup %s is the last that has it, up to %s", g.Name, r.base.Name,
				formatTime(g.Moment))
		}
	}
	err = r.trail(ctx, m)
	if err == nil {
		err = r.check(ctx, m)
	}
	if err == nil {
		m.Ended = time.Now().UnixMilli()
		err = m.save(ctx, o.Store, began)
	}
	if err != nil {
		return nil, explain(o.Store, err)
	}
	err = r.clearMarkers(ctx, m)
	if err != nil {
		return nil, err
	}
	if len(absent) > 0 {
		var errs []error
		for _, s := range absent {
			errs = append(errs, fmt.Errorf("%w, so backup %s has its data only up to %s", s.err, m.Name,
				formatTime(r.previous(s.source.Name).Moment)))
		}
		return nil, fmt.Errorf("%w; the other groups are up to date in it", errors.Join(errs...))
	}
	made := &Result{Manifest: m, Lost: r.lost}
	for _, f := range r.fresh {
		made.Copied += f.Bytes
	}
	return made, nil
}

// previous returns a group's record in the previous backup, or nil if it is missing or damaged.
func (r *run) previous(name string) *Group {
	if r.base == nil {
		return nil
	}
	i := slices.IndexFunc(r.base.Groups, func(g Group) bool { return g.Name == name })
	if i < 0 || slices.ContainsFunc(r.base.Groups[i].objects(), func(o Object) bool { return r.bad[o.Name] != "" }) {
		return nil
	}
	return &r.base.Groups[i]
}

// explain adds advice to a store-full error.
func explain(s objects.Store, err error) error {
	if errors.Is(err, objects.ErrFull) {
		return fmt.Errorf("%s is full; earlier backups are intact, and this one will resume if you run it again after freeing space: %w",
			s, err)
	}
	return err
}

// state is a group's available data and the replica to copy it from.
type state struct {
	ReplicaInventory
	source *Source
	moment int64
	least  uint64 // the backup must reach at least this entry
	member Member
	err    error // why there is no replica to copy from
}

// queryGroups queries all groups concurrently. absent holds those without a leader, unless that is all of them.
func (r *run) queryGroups(ctx context.Context) (states, absent []*state, err error) {
	all := make([]state, len(r.Groups))
	var wg sync.WaitGroup
	for i := range all {
		all[i].source = &r.Groups[i]
		wg.Go(func() { all[i].err = all[i].choose(ctx) })
	}
	wg.Wait()
	fatal := ctx.Err() != nil
	for i := range all {
		s := &all[i]
		if s.err == nil {
			states = append(states, s)
			continue
		}
		absent, err = append(absent, s), errors.Join(err, s.err)
		fatal = fatal || !errors.Is(s.err, ErrUnavailable) && !errors.Is(s.err, errNoLeader)
	}
	if fatal && err != nil || len(states) == 0 {
		return nil, nil, cmp.Or(err, errors.New("the cluster has no broker group"))
	}
	return states, absent, nil
}

var errNoLeader = errors.New("no leader")

const (
	leaderTimeout = 30 * time.Second // how long to wait for a group to elect a leader
	retryInterval = 500 * time.Millisecond
)

// choose picks the replica to copy from, retrying through leader changes and restarts.
func (s *state) choose(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for {
		err := s.try(ctx)
		if err == nil {
			return nil
		}
		if !errors.Is(err, ErrUnavailable) && !errors.Is(err, errNoLeader) {
			return fmt.Errorf("broker group %s: %w", s.source.Name, err)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("broker group %s: %w", s.source.Name, err)
		case <-time.After(retryInterval):
		}
	}
}

// try makes one attempt to pick the replica to copy from. The first response from a leader fixes the backup's moment
// and the entry that it must reach. try picks a follower that has applied that entry and lost no messages, or else the leader.
func (s *state) try(ctx context.Context) error {
	leader, others, err := s.source.Members(ctx)
	if err == nil && leader == nil {
		err = errNoLeader
	}
	if err != nil {
		return err
	}
	led, err := leader.State(ctx, 0)
	if err == nil && !led.Leads {
		err = fmt.Errorf("%w: %s is no longer the leader", errNoLeader, leader)
	}
	if err != nil {
		return err
	}
	if s.moment == 0 {
		s.moment, s.least = led.Now, led.Applied
	}
	s.ReplicaInventory, s.member = led, leader
	for _, m := range others {
		h, err := m.State(ctx, s.least)
		if err == nil && h.Born == led.Born && h.Applied >= s.least && h.Missing == "" {
			s.ReplicaInventory, s.member = h, m
			break
		}
	}
	return nil
}

// findBase finds the newest readable backup. It fails if the store holds backups of another cluster.
func (r *run) findBase(ctx context.Context, states []*state) error {
	list, err := Names(ctx, r.Store)
	if err != nil {
		return err
	}
	for _, name := range slices.Backward(list) {
		m, err := Load(ctx, r.Store, name)
		if errors.Is(err, ErrDamaged) {
			r.Logf("%v; using the previous backup as the base", err)
			continue
		}
		if err != nil {
			return err
		}
		known := slices.ContainsFunc(states, func(s *state) bool { return m.group(s.Group, s.Born) != nil })
		if m.Cluster != states[0].Cluster || !known {
			return fmt.Errorf("%s has backups of another cluster (%s, latest backup %s), or of this cluster before it was restored, recreated or promoted: use a different location",
				r.Store, m.Cluster, m.Name)
		}
		r.base = m
		break
	}
	if err := r.recheck(ctx); err != nil {
		return explain(r.Store, err)
	}
	r.bad, err = damagedObjects(ctx, r.Store)
	return err
}

// missing estimates how many bytes of a group's log are not in the previous backup.
func (r *run) missing(s *state) (bytes int64) {
	known := int64(0)
	if r.base != nil {
		if g := r.base.group(s.Group, s.Born); g != nil && len(g.Segments) > 0 {
			known = g.Segments[len(g.Segments)-1].End
		}
	}
	for _, run := range s.Runs {
		bytes += max(run.End-max(run.Pos, known), 0)
	}
	return bytes
}

// check reads back the new objects, and confirms that every object in m exists with the right size.
func (r *run) check(ctx context.Context, m *Manifest) error {
	for _, o := range r.fresh {
		err := read(ctx, r.Store, o, discard)
		if err != nil {
			return fmt.Errorf("cannot read back an object just written to %s: %w", r.Store, err)
		}
	}
	sizes := map[string]map[string]int64{}
	for _, o := range m.objects() {
		dir, name := path.Split(o.Name)
		dir = strings.TrimSuffix(dir, "/")
		if sizes[dir] == nil {
			list, err := r.sizes(ctx, dir)
			if err != nil {
				return err
			}
			sizes[dir] = list
		}
		if has, ok := sizes[dir][name]; !ok || has != o.Bytes {
			return fmt.Errorf("%s: %s has %d bytes, expected %d: run the backup again", r.Store, o.Name, has,
				o.Bytes)
		}
	}
	return nil
}

// sizes returns the sizes of the objects in dir, by name.
func (r *run) sizes(ctx context.Context, dir string) (map[string]int64, error) {
	list, err := r.Store.List(ctx, dir)
	out := make(map[string]int64, len(list))
	for _, o := range list {
		out[o.Name] = o.Size
	}
	return out, err
}
