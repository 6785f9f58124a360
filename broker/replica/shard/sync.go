package shard

import (
	"cmp"
	"runtime"
	"time"

	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Without Options.Durable, a background fsync starts once 1/unsyncedShare of a segment is unsynced.
// That limits the data left to sync when the segment rolls, which blocks the loop and all sends.
const unsyncedShare = 16

func (s *Shard) beginSync() error {
	segment := cmp.Or(s.opts.SegmentBytes, seglog.DefaultSegmentBytes)
	early := !s.opts.Durable && s.log.Unsynced() >= segment/unsyncedShare
	if s.syncing != nil || !s.node.NeedsSync() && !early {
		return nil
	}
	return s.startSync()
}

// startSync starts an fdatasync of everything appended so far, either inline or on the syncer goroutine.
func (s *Shard) startSync() error {
	y, err := s.log.BeginSync()
	if err != nil {
		return err
	}
	y.Yield = !s.alone() // for a single replica, the extra wake-up costs more than it saves
	s.node.SyncStarted()
	s.delegatedSyncs = max(0, s.delegatedSyncs-1)
	if s.opts.stepped || !s.syncsInline() {
		s.syncing = y
		if !s.opts.stepped {
			s.syncs <- y
		}
		return nil
	}
	y.Run()
	if s.alone() {
		runtime.Gosched()
		s.drain(&s.inbox)
	} else if y.Took() > slowSync {
		s.delegatedSyncs = syncsAfterSlow
	}
	return s.endSync(y)
}

// syncsInline reports whether the loop should call fdatasync itself, which saves two wake-ups per
// entry. A single replica has no peers to serve in the meantime. A follower has little to do until
// the data is durable, so it syncs inline as long as its disk is fast enough not to delay heartbeat
// responses. The leader of a replicated group never does, so that it can prepare the next entry.
func (s *Shard) syncsInline() bool {
	return s.opts.Durable && (s.alone() || s.leaderTerm == 0 && s.delegatedSyncs == 0)
}

// After a sync that takes longer than slowSync, a follower delegates the next syncsAfterSlow syncs
// to the syncer goroutine.
const (
	slowSync       = 20 * time.Millisecond
	syncsAfterSlow = 2000
)

// endSync handles a finished fdatasync. This is where entries become durable on this replica. With
// Options.Durable, node.Synced then releases the acknowledgments that raft needs to commit them.
func (s *Shard) endSync(y *seglog.PendingSync) error {
	s.syncing = nil
	s.syncedAt = s.opts.Now().UnixMicro()
	if err := s.log.EndSync(y); err != nil {
		return err
	}
	return s.node.Synced()
}

func (s *Shard) syncer() {
	defer s.workers.Done()
	for y := range s.syncs {
		y.Run()
		select {
		case s.synced <- y:
		case <-s.stopped: // the channel may still hold an unread result from a replaced log
		}
	}
}
