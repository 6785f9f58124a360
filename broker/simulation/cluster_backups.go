package simulation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// clusterBackups runs the real backups and restores, on an object store in memory.
type clusterBackups struct {
	c          *cluster
	w          *world
	enabled    bool
	status     inspect.Backups // known to every server at once
	store      memoryStore
	made       []*backup.Manifest
	firstAt    int64 // when the first of them had ended, in Unix milliseconds
	restoredAt int64 // when the cluster was last restored, in Unix microseconds by the slowest clock
}

func newClusterBackups(c *cluster) *clusterBackups {
	return &clusterBackups{c: c, w: c.w, enabled: c.w.chance(70), store: memoryStore{}}
}

func (w *world) unixMicros() int64 { return epoch.UnixMicro() + w.now }

// backUpOrRestore is one episode in which the operator makes or restores a backup.
func (b *clusterBackups) backUpOrRestore(p *process) {
	switch {
	case !b.enabled:
	case len(b.made) > 0 && b.w.chance(30):
		if chosen := b.choose(); chosen != nil {
			b.restore(chosen, 1, []uint64{1})
		}
	default:
		b.backUp(p)
	}
}

// backUp asks the leader of each group that some server knows, one after the other. The copying then takes no time.
func (b *clusterBackups) backUp(p *process) {
	s, began := b.c.someServer(), b.w.unixMicros()
	if s == nil {
		return
	}
	state := s.executor.Observe()
	status := inspect.Cluster{Changes: plan.Progress(state)}
	for _, g := range state.Groups {
		status.Groups = append(status.Groups, g.BrokerGroup)
	}
	if _, incomplete := status.UnopenedGroup(); incomplete || status.Groups[0].Leader == 0 {
		return
	}
	var leaders []*backupMember
	var sources []backup.Source
	for _, g := range status.Groups {
		m := b.ask(p, g.Name)
		if m == nil {
			return
		}
		leaders = append(leaders, m)
		sources = append(sources, backup.Source{Name: g.Name,
			Members: func(context.Context) (backup.Member, []backup.Member, error) { return m, nil, nil }})
	}
	if slices.ContainsFunc(leaders, func(m *backupMember) bool { return m.generation != m.life }) {
		return
	}
	result, err := backup.Run(context.Background(), backup.Options{Store: b.store, Groups: sources, Logf: func(string, ...any) {}})
	if err != nil {
		b.w.violate("the backup fails: %v", err)
		return
	}
	b.w.logf("a backup of %d groups is complete up to %d", len(result.Groups), result.Moment()-epoch.UnixMicro())
	b.w.covered(Backups)
	if b.made = append(b.made, result.Manifest); len(b.made) == 1 {
		b.firstAt = (b.w.unixMicros() + clusterSkew) / milli
	}
	b.status.Succeeded = (began - clusterSkew) / milli // as if the command's clock were the slowest
}

// ask returns the inventory of a group's leader, which covers everything acknowledged before the call, or nil.
func (b *clusterBackups) ask(p *process, group string) *backupMember {
	l := b.c.leader(group)
	if l == nil {
		return nil
	}
	m, asked, done := &backupMember{groupReplica: l, life: l.generation}, l.now(), l.shard.Barrier()
	l.turn()
	if ended, err := p.await(done, second); !ended || err != nil || l.generation != m.life {
		return nil
	}
	l.disks.watched = true
	defer func() { l.disks.watched = false }()
	inventory, err := l.shard.BackupSource().Inventory()
	if err != nil || !inventory.Leads || inventory.Born == 0 && group == metaGroup {
		return nil
	}
	inventory.Now = asked.UnixMicro()
	m.inventory = backup.ReplicaInventory{Cluster: "sim", Group: group, Inventory: inventory}
	return m
}

// reach returns the last entry of a group that a backup has, or nil unless there was a backup before the given time.
func (b *clusterBackups) reach(group string, millis int64) *uint64 {
	if len(b.made) == 0 || b.firstAt > millis {
		return nil
	}
	last := uint64(0)
	for _, m := range b.made {
		for _, g := range m.Groups {
			if g.Name == group {
				last = max(last, g.Applied)
			}
		}
	}
	return &last
}

// choose plans a restore to the newest backup or to some time. It returns nil if that fails for a good reason.
func (b *clusterBackups) choose() *backup.RestorePlan {
	var to time.Time
	if first, last := b.made[0].Moment(), b.made[len(b.made)-1].Moment(); b.w.chance(75) && first < last {
		to = time.UnixMicro(b.w.between(first, last))
	}
	chosen, err := backup.Choose(context.Background(), b.store, to)
	lacks, named := errors.AsType[*backup.LackError](err)
	if !named {
		if err != nil {
			b.w.violate("cannot restore to %v: %v", to, err)
		}
		return chosen
	}
	b.w.covered(RestoresRefused)
	for _, lack := range lacks.Groups {
		for _, m := range b.made {
			if slices.ContainsFunc(m.Groups, func(g backup.Group) bool { return g.Name == lack.Group && g.Born <= lacks.To && g.Moment >= lacks.To }) &&
				!to.IsZero() {
				b.w.violate("a restore lacks group %s, although a backup has it: %v", lack.Group, err)
			}
		}
	}
	return nil
}

// restore builds one server's disks, by group, and checks that they have everything that existed at the chosen time.
func (b *clusterBackups) restore(chosen *backup.RestorePlan, id uint64, members []uint64) (disks map[string]*vfs.Mem, stored map[string]bool) {
	w, ledger := b.w, b.c.ledger
	w.logf("a restore to %d has %d groups", chosen.To-epoch.UnixMicro(), len(chosen.Groups))
	w.covered(Restores)
	disks, stored = map[string]*vfs.Mem{}, map[string]bool{}
	for i := range chosen.Groups {
		g, o := &chosen.Groups[i], b.c.server(id).options()
		disks[g.Name] = vfs.NewMem()
		o.FS, o.Event = disks[g.Name], nil
		_, err := backup.Restore(context.Background(), b.store, chosen, g,
			backup.Target{Options: o, Members: members, Topology: chosen.Topology.Restored(configuredGroups, members)})
		if err == nil {
			o.FS, o.Voters = disks[g.Name].Kill(), members
			err = readMessages(o, stored)
		}
		if err != nil {
			w.violate("cannot restore group %s: %v", g.Name, err)
		}
		w.coveredIf(ledger.removals[g.Name] != nil, RemovedRestored)
	}
	for _, m := range ledger.messages {
		removed := chosen.Topology.Retired[m.group].Removed
		if existed := m.ackedAt != 0 && epoch.UnixMicro()+m.ackedAt+clusterSkew < chosen.To; existed && !stored[m.id] && !removed {
			w.violate("a restore to %d lacks %s, which group %s acknowledged at %d", chosen.To-epoch.UnixMicro(), m.id, m.group, m.ackedAt)
		}
	}
	b.checkRemoved(chosen, disks)
	return disks, stored
}

// checkRemoved checks that exactly the groups that were removed by the chosen time stay removed.
func (b *clusterBackups) checkRemoved(chosen *backup.RestorePlan, disks map[string]*vfs.Mem) {
	newest := b.made[len(b.made)-1].Moment()
	for _, name := range slices.Sorted(maps.Keys(b.c.ledger.removals)) {
		r, staysRemoved := b.c.ledger.removals[name], chosen.Topology.Retired[name].Removed
		b.w.coveredIf(staysRemoved, StayedRemoved)
		switch {
		case staysRemoved && disks[name] != nil:
			b.w.violate("the removed group %s is restored", name)
		case staysRemoved && r.micros > chosen.To && chosen.To < newest: // the newest backup as a whole includes later entries
			b.w.violate("group %s was removed at %d, but a restore to %d leaves it out", name, r.micros, chosen.To)
		case !staysRemoved && r.committedAt+clusterSkew < chosen.To:
			b.w.violate("group %s was removed at %d, but is back after a restore to %d", name, r.committedAt, chosen.To)
		}
	}
}

// readMessages opens a restored replica, and adds the IDs of its messages to ids.
func readMessages(o shard.Options, ids map[string]bool) error {
	o.Send, o.PeerMessage, o.OnLeaderChange = func([]*pb.Message) {}, func(uint64, shard.PeerMessageKind, []byte) {}, nil
	s, err := shard.OpenStepped(o)
	for next := uint64(1); err == nil && next <= s.Committed(); {
		next, err = s.Read(next, 4<<20, func(r entry.Record) error {
			batch, err := entry.Decode(r.Data)
			if err != nil {
				return err
			}
			return batch.Messages(func(_ int, v message.View, _ entry.Origin) error {
				ids[idOf(v)] = true
				return nil
			})
		})
	}
	return err
}

// restoreCluster destroys all servers, and starts the founders from a backup. It reports whether there was one to start from.
func (b *clusterBackups) restoreCluster() bool {
	c, w := b.c, b.w
	if len(b.made) == 0 || w.result.Violation != "" {
		return false
	}
	chosen := b.choose()
	if chosen == nil {
		return false
	}
	for _, s := range c.servers {
		s.stopForGood()
	}
	w.run(w.now+4*clusterSkew, never) // so that the new entries are later than the old ones by any clock
	c.ledger.checkRemovals()
	w.covered(ClustersRestored)
	p := chosen.Topology.Restored(configuredGroups, founders)
	var stored map[string]bool
	for _, s := range c.servers {
		var disks map[string]*vfs.Mem
		if slices.Contains(founders, s.raft()) {
			disks, stored = b.restore(chosen, s.raft(), founders)
		}
		if err := s.reinstall(disks, p); err != nil {
			w.violate("%s cannot save its topology: %v", s, err)
		}
	}
	c.ledger.messages = slices.DeleteFunc(c.ledger.messages, func(m *clusterMessage) bool { return !stored[m.id] })
	c.ledger.begin(p)
	*b = clusterBackups{c: c, w: w, enabled: true, store: memoryStore{}, restoredAt: w.unixMicros() - clusterSkew}
	c.used, c.trap = voters, nil
	for _, s := range c.servers[:voters] {
		s.boot()
	}
	return true
}

// reinstall replaces a stopped server's disks. Without any, it becomes a spare.
func (s *server) reinstall(disks map[string]*vfs.Mem, p topology.Topology) error {
	s.siteEpoch++ // so that no message of the old cluster arrives
	s.disk, s.read, s.replica.svc, s.replicas = vfs.NewMem(), 0, nil, nil
	s.all = map[string]*groupReplica{metaGroup: s.replica}
	for _, name := range slices.Sorted(maps.Keys(disks)) {
		s.replicaOf(topology.Group{Name: name, InitialMembers: founders}).disk = disks[name]
	}
	if len(disks) == 0 || p.Version == 0 {
		return nil
	}
	var saved meta.TopologyStore
	return errors.Join(saved.LoadFrom(s.disk, serverDir), saved.Update(s.disk, p))
}

// A backupMember implements backup.Member for a leader whose inventory has been taken. The backup asks for that on other goroutines.
type backupMember struct {
	*groupReplica
	life      int
	inventory backup.ReplicaInventory
}

func (m *backupMember) State(context.Context, uint64) (backup.ReplicaInventory, error) {
	return m.inventory, nil
}

func (m *backupMember) Entries(_ context.Context, first, last uint64) ([]byte, error) {
	return m.copy(func(b *shard.BackupSource) ([]byte, error) { return b.Entries(first, last, fetchBytes) })
}

func (m *backupMember) Checkpoint(_ context.Context, applied uint64, off int64, n int) ([]byte, error) {
	chunk := make([]byte, n)
	return m.copy(func(b *shard.BackupSource) ([]byte, error) { return chunk, b.Checkpoint(applied, chunk, off) })
}

func (m *backupMember) Letters(context.Context, shard.LetterFileInfo, int64, int) ([]byte, error) {
	return nil, fmt.Errorf("%s has no retained messages, because nothing expires", m)
}

func (m *backupMember) copy(read func(*shard.BackupSource) ([]byte, error)) ([]byte, error) {
	m.disks.watched = true
	defer func() { m.disks.watched = false }()
	return read(m.shard.BackupSource())
}
