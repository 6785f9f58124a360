package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
)

// history reads the versions of the topology from the requested time to the end of cover. A manifest does not say which
// broker group stores them, so history tries each, starting with the first name. If none has a topology, meta is firstConfigured.
func (c *chooser) history(ctx context.Context, cover *Manifest) (meta string, changes []TopologyChange, err error) {
	groups := slices.SortedFunc(slices.Values(cover.Groups), func(a, b Group) int { return cmp.Compare(a.Name, b.Name) })
	for _, g := range groups {
		if g.Born > c.limit {
			continue
		}
		changes, err = c.logOf(Selected{&g, cover}).history(ctx, c.store)
		if err != nil && slices.Contains(c.without, g.Name) {
			continue
		}
		if err != nil {
			return "", nil, groupError(g.Name, firstConfigured(cover), err)
		}
		if len(changes) > 0 {
			return g.Name, changes, nil
		}
	}
	return firstConfigured(cover), nil, nil
}

// firstConfigured returns the meta group of a backup that has no topology. Such a backup can still have an added group, if that is newer
// than the meta group's data.
func firstConfigured(m *Manifest) string {
	groups := slices.DeleteFunc(slices.Clone(m.Groups), func(g Group) bool { return g.Born > m.Moment() })
	if len(groups) == 0 { // a leader's clock has moved back
		groups = m.Groups
	}
	return slices.MinFunc(groups, func(a, b Group) int { return cmp.Compare(a.Name, b.Name) }).Name
}

func (l *groupLog) history(ctx context.Context, s objects.Store) ([]TopologyChange, error) {
	latest := &topologyScan{store: s, log: l}
	err := latest.run(ctx, l.Checkpoint)
	if l.limit == Newest || err == nil && len(latest.changes) == 0 {
		return latest.changes, err
	}
	base, err := l.start()
	if err != nil {
		return nil, err
	}
	all := &topologyScan{store: s, log: l}
	err = all.run(ctx, base.Checkpoint)
	// Damage after the requested time must not prevent a restore, which may be the way around it.
	damaged := errors.Is(err, ErrDamaged) || errors.Is(err, objects.ErrNotFound)
	if err != nil && !(damaged && all.reached > l.limit) {
		return nil, err
	}
	if len(all.changes) > 0 && all.changes[0].Micros == base.Checkpoint.Micros { // the restore includes all of this checkpoint
		all.changes[0].Micros = min(all.changes[0].Micros, l.limit)
	}
	for _, c := range latest.changes { // those after damage, or after entries that retention deleted between two backups
		all.add(c)
	}
	return all.changes, nil
}

// topologyScan collects the versions of the topology in one broker group's log.
type topologyScan struct {
	store   objects.Store
	log     *groupLog
	changes []TopologyChange
	applied uint64 // index of the last entry that was read
	reached int64  // the latest time of an entry that was read, in Unix microseconds
}

// run reads a checkpoint and the entries after it, up to the end of the log or to the first entry that no backup has.
func (t *topologyScan) run(ctx context.Context, from Checkpoint) error {
	if from.Name != "" {
		if err := t.read(ctx, from.Object, func(r io.Reader) error { return t.checkpoint(r, from.Micros) }); err != nil {
			return err
		}
	}
	for t.applied = from.Applied; t.applied < t.log.Applied; {
		s := t.log.segmentWith(t.applied + 1)
		if s == nil {
			return nil
		}
		err := t.read(ctx, s.Object, func(r io.Reader) error {
			_, err := portable.Read(r, t.entry)
			return err
		})
		if err != nil {
			return err
		}
		t.applied = s.Last
	}
	return nil
}

func (t *topologyScan) read(ctx context.Context, o Object, f func(io.Reader) error) (err error) {
	for range maxTries {
		if err = read(ctx, t.store, o, f); err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}

func (t *topologyScan) checkpoint(r io.Reader, at int64) error {
	file, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	topics, err := shard.CheckpointTopics(file)
	if errors.Is(err, statefile.ErrDamaged) {
		return fmt.Errorf("%w: checksum mismatch", ErrDamaged)
	}
	for i := 0; err == nil && i < len(topics); i++ {
		err = t.topic(&topics[i].Topic, at)
	}
	return err
}

func (t *topologyScan) entry(r seglog.Record) error {
	if r.Index <= t.applied || r.Index > t.log.Applied || pb.EntryType(r.Type) != pb.EntryNormal {
		return nil
	}
	batch, err := entry.Decode(r.Data)
	if err != nil {
		return err
	}
	t.applied, t.reached = r.Index, max(t.reached, batch.NowMicros)
	return batch.Commands(func(kind entry.Kind, body []byte) error {
		if kind != entry.KindTopicPut || !bytes.Contains(body, []byte(topology.Topic)) {
			return nil
		}
		var put catalog.Topic
		if err := json.Unmarshal(body, &put); err != nil {
			return fmt.Errorf("entry %d: %w", r.Index, err)
		}
		return t.topic(&put, t.reached) // a restore stops at the first entry that is too late, even if the clock then moves back
	})
}

func (t *topologyScan) topic(topic *catalog.Topic, at int64) error {
	if topic.Name != topology.Topic {
		return nil
	}
	p, err := topology.Parse([]byte(topic.Attributes[topology.Attribute]))
	if err == nil {
		t.add(TopologyChange{at, p})
	}
	return err
}

// add appends c unless it is from before the last version.
func (t *topologyScan) add(c TopologyChange) {
	if n := len(t.changes); n == 0 || c.Micros > t.changes[n-1].Micros ||
		c.Micros == t.changes[n-1].Micros && c.Topology.Version > t.changes[n-1].Topology.Version {
		t.changes = append(t.changes, c)
	}
}
