package shard

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// bootstrapper begins a broker group when all of its initial members agree.
type bootstrapper struct {
	*Shard
	bootstrapState bootstrapState
}

// A group is bootstrapped when all its initial members agreed on it with empty folders (ADR 10). Each member draws a
// number for its folder. A member that has heard all numbers endorses them, once for ever. A member takes part when all
// endorsed the same numbers, its own among them; before, it neither votes nor takes entries.
//
// An initial member that lost its folder draws another number, but the members that are left endorsed the old one. So
// no second group can begin beside the first as long as one member is left.
const (
	bootstrapFile  = "founding"
	bootstrapMax   = 64 << 10
	bootstrapEvery = 2   // ticks between two messages to the others
	bootstrapWarn  = 100 // ticks until a warning names the missing members; then ten times as many
)

// bootstrapState is what a member knows of its group's bootstrap. The file and the peer messages hold it as JSON.
type bootstrapState struct {
	Number         uint64            `json:"number"` // of this folder
	InitialMembers []uint64          `json:"founders"`
	Endorsed       map[uint64]uint64 `json:"endorsed,omitempty"` // the initial members' numbers
	Bootstrapped   bool              `json:"founded"`
	// Restored names the state to which this member was restored from a backup; "": it was not.
	Restored string `json:"restored,omitempty"`

	heard map[uint64]bootstrapState // what others told last
	ticks int
}

func (s *bootstrapper) bootstrapFile() string { return filepath.Join(s.opts.Dir, bootstrapFile) }

// openBootstrap reads the file, or begins one. A member with a log, or with a required catch-up index, belongs to a
// group already. A member that is not an initial one joins by a change of members.
func (s *bootstrapper) openBootstrap() error {
	f := &s.bootstrapState
	b, err := vfs.ReadFile(s.opts.FS, s.bootstrapFile(), bootstrapMax)
	if err == nil {
		err = json.Unmarshal(b, f)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", s.bootstrapFile(), err)
	}
	f.heard = map[uint64]bootstrapState{}
	if f.Bootstrapped || s.opts.Bug.Is(inject.BootstrapUnasked) || s.opts.PeerMessage == nil ||
		f.Restored == "" && s.belongs() {
		f.Bootstrapped = true
		return nil
	}
	if f.Number != 0 {
		return nil
	}
	f.Number, f.InitialMembers = s.drawNumber(), s.opts.Voters
	return s.saveBootstrap(*f)
}

func (s *bootstrapper) belongs() bool {
	return len(s.opts.Voters) < 2 || !slices.Contains(s.opts.Voters, s.opts.ID) || s.catchUp != nil ||
		s.log.LastIndex() > 0 || s.log.HardState().Term > 0
}

func (s *bootstrapper) drawNumber() uint64 {
	salt := s.opts.Salt
	if salt == nil {
		salt = rand.Uint32
	}
	return uint64(salt())<<32 | uint64(salt()) | 1
}

// saveBootstrap writes the next state, and takes it over once it is written.
func (s *bootstrapper) saveBootstrap(f bootstrapState) error {
	b, err := json.Marshal(&f)
	if err == nil {
		err = vfs.WriteFileAtomic(s.opts.FS, s.bootstrapFile(), b)
	}
	if err == nil {
		s.bootstrapState = f
	}
	return err
}

// bootstrapped says that this member takes part in a group.
func (s *bootstrapper) bootstrapped() bool { return s.bootstrapState.Bootstrapped }

// tick tells the other initial members what this member knows.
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
		s.opts.Log.Warn("the broker group is not founded yet: all founders must be heard at its very first start",
			"dir", s.opts.Dir, "founders", f.InitialMembers, "not heard", f.missing(s.opts.ID))
		s.event(journal.BootstrapWaiting, "replicas", f.InitialMembers, "missing", f.missing(s.opts.ID))
	}
}

func (f *bootstrapState) missing(own uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(f.InitialMembers),
		func(id uint64) bool { return id == own || f.heard[id].Number != 0 })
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
	if len(a.body) > bootstrapMax || json.Unmarshal(a.body, &h) != nil {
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
		known := f.heard[a.from].Number == h.Number
		f.heard[a.from] = h
		if h.Restored == f.Restored {
			s.agree()
		} else if !known {
			s.restoredApart(a.from, h.Restored)
		}
	}
}

// restoredApart tells that the group does not begin, because members hold different states.
func (s *bootstrapper) restoredApart(from uint64, other string) {
	say := func(point string) string {
		if point == "" {
			return "not restored"
		}
		return "restored to " + point
	}
	own := s.bootstrapState.Restored
	s.opts.Log.Error("the broker group does not begin: restore all members from the same backup, to the same time",
		"dir", s.opts.Dir, "this member", say(own), "member", from, "is", say(other))
	s.event(journal.BootstrapMismatch, "restored", own, "replica", from, "otherRestored", other)
}

// agree endorses the numbers when all initial members were heard, and takes part when all endorsed the same. After a
// failed write the next message tries again.
func (s *bootstrapper) agree() {
	f := s.bootstrapState
	numbers := map[uint64]uint64{s.opts.ID: f.Number}
	for id, h := range f.heard {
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
	for _, h := range f.heard {
		if !maps.Equal(h.Endorsed, f.Endorsed) {
			return
		}
	}
	s.finishBootstrap(f)
}

func (s *bootstrapper) trySaveBootstrap(f bootstrapState) bool {
	err := s.saveBootstrap(f)
	if err != nil {
		s.opts.Log.Warn("what is known of the group's founding was not written; it is tried again", "dir", s.opts.Dir,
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

// meetGroup hears of a member that takes part already. There are three cases:
//   - The group knows this folder's number: all endorsed it, and this member missed that.
//   - The group began with other members: this one waits to be added, whatever its settings say.
//   - The group began with another folder of this member: this one takes no part.
func (s *bootstrapper) meetGroup(from uint64, h bootstrapState) error {
	f := s.bootstrapState
	switch {
	case h.Endorsed[s.opts.ID] == f.Number:
		f.Endorsed = h.Endorsed
		s.finishBootstrap(f)
	case len(h.InitialMembers) > 0 && !slices.Contains(h.InitialMembers, s.opts.ID):
		return s.joinLater(h.InitialMembers)
	case f.heard[from].Number == 0 || !f.heard[from].Bootstrapped:
		f.heard[from] = h
		s.opts.Log.Error("the broker group was founded already, and not with this folder: this member takes no part; if its disk was lost, the node joins again under a new id",
			"dir", s.opts.Dir, "member", from)
		s.event(journal.BootstrapForeign, "replica", from)
	}
	return nil
}

// joinLater makes this member one that waits to be added.
func (s *bootstrapper) joinLater(initial []uint64) error {
	f := s.bootstrapState
	f.InitialMembers, f.Bootstrapped = initial, true
	c := &checkpoint{Version: checkpointVersion, Voters: initial}
	if err := s.checkpoints.saveCheckpoint(c); err != nil || !s.trySaveBootstrap(f) {
		return nil // it is heard again
	}
	s.event(journal.BootstrapLate, "replicas", initial)
	return s.checkpoints.startFrom(c)
}

// beforeBootstrap drops the group's messages while this member takes no part.
func (s *bootstrapper) beforeBootstrap(m *pb.Message) (drop bool) {
	return !s.bootstrapped() && m.GetFrom() != s.opts.ID
}
