package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
)

// MissingMessages returns why this replica cannot read some of its retained messages, or "".
func (s *Shard) MissingMessages() string {
	if d := s.keeper.damage.Load(); d != nil {
		return d.Segment + ": " + d.Reason
	}
	return ""
}

// LossIsFinal reports whether missing messages can be neither salvaged nor copied from another replica, as far as is known.
func (s *Shard) LossIsFinal() bool {
	st := s.Status()
	mayHaveThem := func(p Peer) bool { return p.ID != st.ID && p.Unfit != UnfitDamaged }
	allLack := len(st.Members.Voters) <= 1 || len(st.Peers) > 0 && !slices.ContainsFunc(st.Peers, mayHaveThem)
	return allLack && s.keeper.missing.Load() == nil
}

func (s *keeper) hasDamage() bool     { return s.damage.Load() != nil }
func (s *keeper) hasUnreadable() bool { return len(s.unreadable) > 0 }

// checkComplete is called on each tick. A replica's files can be ahead of its state after a restart or a snapshot, so it
// compares them only when it has caught up.
func (s *Shard) checkComplete() {
	leader := s.reporting.reports[s.node.Lead()]
	caughtUp := s.leaderTerm != 0 || leader != nil && s.appliedTerm == s.term.Load() &&
		s.applied.Load() >= max(leader.Applied, min(s.keeper.loadedAt, s.log.LastIndex()))
	if k := &s.keeper; caughtUp && s.catchUp == nil && k.ticks > maxReportAge && k.ticks%reportEvery == 0 {
		s.findGaps()
	}
	s.keeper.ticks++
	s.keeper.forgetDeleted()
}

func (s *Shard) findGaps() {
	s.keeper.findGaps(s.reporting.incomplete(), s.tally.anotherSays((*report).whole))
}

// findGaps looks for messages that this replica lacks although no entry has deleted them. That reveals a file that was lost
// together with its index. It does nothing if the previous call found none, and no file can have been lost since.
// incomplete is reporting.incomplete, and repairable reports whether another replica has all messages.
func (s *keeper) findGaps(incomplete, repairable bool) {
	floor := s.floor.Load()
	if floor == nil || s.complete || s.opts.Bug.Is(inject.IgnoreGaps) {
		return
	}
	for _, t := range s.index.Topics() {
		for _, q := range t.Queues() {
			q.SetMissing(q.Lacks() > 0 && !isDead(q) && (incomplete || s.mustBeComplete(t.Name, floor)))
		}
	}
	gap := s.gap()
	s.complete = gap == nil && s.log.FirstPos() <= floor.Log
	if len(s.unreadable) > 0 { // an unreadable file explains the gap, and has already been reported
		return
	}
	s.missing.Store(nil)
	if d := s.damage.Load(); gap == nil {
		if d != nil && d.Segment == s.opts.Dir {
			s.damage.CompareAndSwap(d, nil)
		}
		return
	}
	if repairable { // otherwise the remaining messages must still be backed up and replicated
		s.missing.Store(&gap)
	}
	if s.damage.CompareAndSwap(nil, &seglog.CorruptError{Segment: s.opts.Dir, Reason: gap.Error()}) {
		s.opts.Log.Error("a file of retained messages is missing", "dir", s.opts.Dir, "err", gap)
	}
}

// gap describes the first messages that are absent although no entry has deleted them, or returns nil. It is safe for concurrent use.
func (s *keeper) gap() error {
	floor := s.floor.Load()
	if floor == nil {
		return nil
	}
	if s.lacksLite() && s.log.FirstPos() <= floor.Log {
		return fmt.Errorf("messages of lite topics before position %d may be missing", s.liteStoredFrom())
	}
	var first error
	count := 0
	for _, t := range s.index.Topics() {
		for _, q := range t.Queues() {
			if q.Lacks() <= 0 || !s.mustBeComplete(t.Name, floor) {
				continue
			}
			gaps := q.Gaps()
			count += len(gaps)
			if first == nil && len(gaps) > 0 {
				first = fmt.Errorf("the messages from offset %d and before offset %d in queue %d of topic %s are missing",
					gaps[0].From, gaps[0].To, q.ID, q.Topic)
			}
		}
	}
	if count > 1 {
		return fmt.Errorf("%w (the first of %d gaps, which `contrail log verify` lists)", first, count)
	}
	return first
}

// mustBeComplete reports whether a gap in a topic counts as damage. A replica with a full disk may have freed segments
// beyond the floor, and then keeps only the topics that have their own retention.
func (s *keeper) mustBeComplete(topic string, floor *entry.Floor) bool {
	e, _ := s.catalog.Topic(topic)
	return s.log.FirstPos() <= floor.Log || e.KeepFor() > 0
}

// forgetDeleted withdraws the report of a damaged file that has since been deleted.
func (s *keeper) forgetDeleted() {
	d := s.damage.Load()
	if d == nil {
		return
	}
	name, ok := parseKept(filepath.Base(d.Segment))
	if ok && !slices.Contains(s.unreadable, name) && !slices.ContainsFunc(s.all(), func(f *keptFile) bool { return f.name == name }) {
		s.damage.CompareAndSwap(d, nil)
	}
}

// markMissing keeps consumers, snapshots and backups from silently skipping the messages of an unreadable file.
func (s *keeper) markMissing() {
	s.missing.Store(nil)
	i := slices.IndexFunc(s.unreadable, func(n keptName) bool { return n.revision > 0 })
	if i < 0 {
		return
	}
	s.missing.Store(new(fmt.Errorf("%s is damaged or missing", s.path(s.unreadable[i].String()))))
	for _, e := range s.catalog.All() {
		// Without a floor, the log does not show which messages of the other topics should be there.
		mayBeRetained := e.KeepFor() > 0 || s.floor.Load() != nil && !strings.HasPrefix(e.Name, message.DeadPrefix)
		if !mayBeRetained || e.CreatedPos >= s.log.FirstPos() {
			continue
		}
		for id := range e.ReadQueues {
			s.index.Topic(e.Name, e.CreatedPos).Queue(id).SetMissing(true)
		}
	}
}

// lost reports whether err means that a file is corrupt or missing.
func lost(err error) bool { return errors.Is(err, retained.ErrDamaged) || statefile.Lost(err) }

// reportDamage logs that a file cannot be read, and requests a repair if it is corrupt or missing; see
// repairer.checkRetained. It is safe for concurrent use.
func (s *keeper) reportDamage(name keptName, err error) {
	s.opts.Log.Error("cannot read retained dead letters or messages", "file", name.String(), "err", err)
	if lost(err) {
		s.damage.Store(&seglog.CorruptError{Segment: s.path(name.String()), Reason: err.Error()})
	}
}

// scrub verifies the next file, wrapping around after the newest. Only the scrubber may call it.
func (s *keeper) scrub() {
	files := s.all()
	if len(files) == 0 {
		return
	}
	s.scrubs++
	f := files[s.scrubs%len(files)]
	if errors.Is(f.index.Verify(), queue.ErrSidecar) {
		f.badIndex.Store(true)
	}
	if f.offloaded() {
		return
	}
	if err := f.Verify(); errors.Is(err, retained.ErrDamaged) {
		s.reportDamage(f.name, err)
	}
}

// damaged reports whether a file is corrupt, or is missing although its index exists.
func (s *keeper) damaged(name keptName) bool {
	f, err := retained.Open(s.opts.FS, s.path(name.String()))
	if err == nil {
		err = errors.Join(f.Verify(), f.Close())
	}
	if errors.Is(err, fs.ErrNotExist) {
		names, _ := s.opts.FS.List(s.opts.Dir)
		return slices.Contains(names, name.index())
	}
	return lost(err)
}
