package shard

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/statefile"
)

// bootstrapper starts a new broker group once all of its initial members agree.
type bootstrapper struct {
	*env
	*raftState

	checkpoints interface {
		saveCheckpoint(c *checkpoint) error
		startFrom(c *checkpoint) error
	}
	fail func(error)

	bootstrapState bootstrapState
}

// A group is bootstrapped when all initial members agree to start it from empty directories (ADR
// 10). Each replica picks a random number that identifies its directory. Once it has received every
// member's number, it endorses that set, permanently. It joins raft when all members have endorsed
// the same set; until then it neither votes nor accepts entries.
//
// An initial member that loses its directory picks a new number, but the surviving members have endorsed
// the old one. So a second group cannot form next to the first as long as one member survives.
const (
	bootstrapFile     = "founding"
	maxBootstrapBytes = 64 << 10
	bootstrapEvery    = 2   // ticks between bootstrap messages
	bootstrapWarn     = 100 // ticks before the first warning about missing members; repeats are ten times as far apart
)

// bootstrapState is a replica's view of its group's bootstrap. It is stored and sent to peers as JSON.
type bootstrapState struct {
	Number         uint64            `json:"number"` // random ID of this replica's directory
	InitialMembers []uint64          `json:"founders"`
	Endorsed       map[uint64]uint64 `json:"endorsed,omitempty"` // endorsed directory IDs, by replica
	Bootstrapped   bool              `json:"founded"`
	// Restored identifies the backup point that this replica was restored to. It is empty if the
	// replica was not restored.
	Restored string `json:"restored,omitempty"`

	received map[uint64]bootstrapState // latest state received from each peer
	ticks    int
}

func (s *bootstrapper) bootstrapFile() string { return filepath.Join(s.opts.Dir, bootstrapFile) }

// openBootstrap loads or creates the bootstrap file. A replica that has a log or is being repaired already belongs to
// a group and needs no bootstrap, unless it was restored from a backup or was damaged during its bootstrap. Nor does a
// single replica. A replica that is not an initial member joins through a membership change instead.
func (s *bootstrapper) openBootstrap() error {
	f := &s.bootstrapState
	err := statefile.ReadEither(s.opts.FS, s.bootstrapFile(), maxBootstrapBytes, f)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f.received = map[uint64]bootstrapState{}
	if f.Bootstrapped || s.opts.Bug.Is(inject.SkipBootstrapQuery) || s.opts.PeerMessage == nil ||
		f.Restored == "" && s.belongs() {
		f.Bootstrapped = true
		return nil
	}
	if f.Number != 0 {
		return nil
	}
	f.Number, f.InitialMembers = drawNumber(s.opts.Salt), s.opts.Voters
	return s.saveBootstrap(*f)
}

func (s *bootstrapper) belongs() bool {
	return len(s.opts.Voters) < 2 || !slices.Contains(s.opts.Voters, s.opts.ID) ||
		s.catchUp != nil && s.bootstrapState.Number == 0 || s.log.LastIndex() > 0 ||
		s.log.HardState().Term > s.opts.Epoch.Term || s.opts.Epoch.Start.Index > 0 || s.opts.Mirror
}

func drawNumber(salt func() uint32) uint64 {
	if salt == nil {
		salt = rand.Uint32
	}
	return uint64(salt())<<32 | uint64(salt()) | 1
}

// saveBootstrap writes f to disk and, if that succeeds, makes it the current state.
func (s *bootstrapper) saveBootstrap(f bootstrapState) error {
	err := statefile.WriteTwice(s.opts.FS, s.bootstrapFile(), &f)
	if err == nil {
		s.bootstrapState = f
	}
	return err
}

// bootstrapped reports whether this replica may take part in raft.
func (s *bootstrapper) bootstrapped() bool { return s.bootstrapState.Bootstrapped }

// tick periodically sends this replica's state to the other initial members until the group is
// bootstrapped.
func (s *bootstrapper) tick() {
	f := &s.bootstrapState
	if f.Bootstrapped {
		return
	}
	f.ticks++
	if f.ticks%bootstrapEvery == 0 {
		for _, id := range f.InitialMembers {
			s.sendBootstrap(id)
		}
	}
	if f.ticks == bootstrapWarn || f.ticks%(10*bootstrapWarn) == 0 {
		s.opts.Log.Warn("broker group is waiting to bootstrap: all initial members must be reachable for its first start",
			"dir", s.opts.Dir, "founders", f.InitialMembers, "not heard", f.missing(s.opts.ID))
		s.event(journal.BootstrapWaiting, "replicas", f.InitialMembers, "missing", f.missing(s.opts.ID))
	}
}

func (f *bootstrapState) missing(own uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(f.InitialMembers),
		func(id uint64) bool { return id == own || f.received[id].Number != 0 })
}

func (s *bootstrapper) sendBootstrap(to uint64) {
	if to == s.opts.ID {
		return
	}
	if b, err := json.Marshal(&s.bootstrapState); err == nil {
		s.opts.PeerMessage(to, PeerBootstrap, b)
	}
}

func (s *bootstrapper) onBootstrap(a peerMessage) {
	var h bootstrapState
	if len(a.body) > maxBootstrapBytes || json.Unmarshal(a.body, &h) != nil {
		return
	}
	f := &s.bootstrapState
	switch {
	case f.Bootstrapped && !h.Bootstrapped:
		s.sendBootstrap(a.from)
	case f.Bootstrapped:
	case h.Bootstrapped:
		s.fail(s.meetGroup(a.from, h))
	case slices.Contains(f.InitialMembers, a.from) && slices.Equal(h.InitialMembers, f.InitialMembers):
		known := f.received[a.from].Number == h.Number
		f.received[a.from] = h
		if h.Restored == f.Restored {
			s.agree()
		} else if !known {
			s.reportRestoreMismatch(a.from, h.Restored)
		}
	}
}

// reportRestoreMismatch reports that the group cannot start because its replicas were restored to
// different points.
func (s *bootstrapper) reportRestoreMismatch(from uint64, other string) {
	describe := func(point string) string {
		if point == "" {
			return "not restored"
		}
		return "restored to " + point
	}
	own := s.bootstrapState.Restored
	s.opts.Log.Error("broker group cannot start: restore all replicas from the same backup and to the same time",
		"dir", s.opts.Dir, "this member", describe(own), "member", from, "is", describe(other))
	s.event(journal.BootstrapMismatch, "restored", own, "replica", from, "otherRestored", other)
}

// agree endorses the directory IDs once all initial members have sent theirs, and finishes the
// bootstrap once all have endorsed the same set. If a write fails, the next message retries it.
func (s *bootstrapper) agree() {
	f := s.bootstrapState
	numbers := map[uint64]uint64{s.opts.ID: f.Number}
	for id, h := range f.received {
		if h.Restored == f.Restored {
			numbers[id] = h.Number
		}
	}
	if f.Endorsed == nil && len(numbers) == len(f.InitialMembers) {
		f.Endorsed = numbers
		s.trySaveBootstrap(f)
	}
	f = s.bootstrapState
	if f.Endorsed == nil || len(numbers) < len(f.InitialMembers) {
		return
	}
	for _, h := range f.received {
		if !maps.Equal(h.Endorsed, f.Endorsed) {
			return
		}
	}
	s.finishBootstrap(f)
}

func (s *bootstrapper) trySaveBootstrap(f bootstrapState) bool {
	err := s.saveBootstrap(f)
	if err != nil {
		s.opts.Log.Warn("cannot write bootstrap state; will retry", "dir", s.opts.Dir,
			"err", err)
	}
	return err == nil
}

func (s *bootstrapper) finishBootstrap(f bootstrapState) {
	f.Bootstrapped = true
	if s.trySaveBootstrap(f) {
		s.event(journal.BootstrapDone, "replicas", f.InitialMembers)
	}
}

// meetGroup handles a message from a peer that is already bootstrapped. There are three cases:
//   - The group endorsed this directory's ID, and this replica missed the final message. It
//     finishes its bootstrap.
//   - The group was started without this replica. It waits to be added, regardless of its
//     configuration.
//   - The group was started with another directory of this replica. It stays out of the group.
func (s *bootstrapper) meetGroup(from uint64, h bootstrapState) error {
	f := s.bootstrapState
	switch {
	case h.Endorsed[s.opts.ID] == f.Number:
		f.Endorsed = h.Endorsed
		s.finishBootstrap(f)
	case len(h.InitialMembers) > 0 && !slices.Contains(h.InitialMembers, s.opts.ID):
		return s.joinLater(h.InitialMembers)
	case f.received[from].Number == 0 || !f.received[from].Bootstrapped:
		f.received[from] = h
		s.opts.Log.Error("broker group was bootstrapped with a different data directory for this node, so this replica cannot join; if the disk was lost, add the node again under a new id",
			"dir", s.opts.Dir, "member", from)
		s.event(journal.BootstrapForeign, "replica", from)
	}
	return nil
}

// joinLater adopts the group's initial members, so that this replica waits to be added by a
// membership change.
func (s *bootstrapper) joinLater(initial []uint64) error {
	f := s.bootstrapState
	f.InitialMembers, f.Bootstrapped = initial, true
	c := &checkpoint{Version: checkpointVersion, Voters: initial}
	if err := s.checkpoints.saveCheckpoint(c); err != nil || !s.trySaveBootstrap(f) {
		return nil // the peer's next message retries
	}
	s.event(journal.BootstrapLate, "replicas", initial)
	return s.checkpoints.startFrom(c)
}

// beforeBootstrap reports whether m must be dropped because it comes from a peer and this replica
// is not bootstrapped.
func (s *bootstrapper) beforeBootstrap(m *pb.Message) (drop bool) {
	return !s.bootstrapped() && m.GetFrom() != s.opts.ID
}
