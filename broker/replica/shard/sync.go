package shard

import (
	"cmp"
	"runtime"
	"time"

	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// unsyncedShare of a segment starts a sync that no client waits for. A segment roll syncs the rest in the loop, and
// all sends wait for that.
const unsyncedShare = 16

func (s *Shard) beginSync() error {
	segment := cmp.Or(s.opts.SegmentBytes, seglog.SegmentBytesDefault)
	early := !s.opts.Durable && s.log.Unsynced() >= segment/unsyncedShare
	if s.syncing != nil || !s.node.NeedsSync() && !early {
		return nil
	}
	return s.startSync()
}

func (s *Shard) startSync() error {
	y, err := s.log.BeginSync()
	if err != nil {
		return err
	}
	y.Yield = !s.alone() // a single member pays more for the wake-up than it saves
	s.node.SyncBegun()
	s.patience = max(0, s.patience-1)
	if s.opts.stepped || !s.syncsItself() {
		s.syncing = y
		if !s.opts.stepped {
			s.syncs <- y
		}
		return nil
	}
	y.Run()
	if s.alone() {
		runtime.Gosched()
		s.take()
	} else if y.Took() > slowSync {
		s.patience = patientSyncs
	}
	return s.endSync(y)
}

// syncsItself says that the loop waits for the disk itself, which saves two wake-ups for each entry. A group of one has
// nobody to hear meanwhile. A follower has nothing to say before the disk has it but that it is there, and does so as
// long as its disk is quick: one that waits longer must hear the others and answer heartbeats. A leader goes on with
// the next entry.
func (s *Shard) syncsItself() bool {
	return s.opts.Durable && (s.alone() || s.leaderTerm == 0 && s.patience == 0)
}

// A sync that took longer than slowSync makes a follower leave the next patientSyncs to another goroutine.
const (
	slowSync     = 20 * time.Millisecond
	patientSyncs = 2000
)

func (s *Shard) endSync(y *seglog.Syncing) error {
	s.syncing = nil
	s.syncedAt = s.opts.Now().UnixMicro()
	if err := s.log.EndSync(y); err != nil {
		return err
	}
	return s.node.Synced()
}

func (s *Shard) syncer() {
	defer s.others.Done()
	for y := range s.syncs {
		y.Run()
		select {
		case s.synced <- y:
		case <-s.stopped: // that of a log that was replaced may lie there, and nobody takes it
		}
	}
}
