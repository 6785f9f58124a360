package seglog

import (
	"time"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Dirty says whether something was written or staged since the last sync that ended.
func (l *Log) Dirty() bool { return len(l.stage) > 0 || l.synced != l.stageAt }

// Unsynced is how many bytes were written and are not known to be durable.
func (l *Log) Unsynced() int64 { return int64(l.stageAt - l.synced) }

// Syncing is one fdatasync on its way.
type Syncing struct {
	Yield bool // Run waits with vfs.SyncYielding

	log         *Log
	seg         *segment
	upto        uint32
	truncations int
	err         error
	took        time.Duration
}

// Took is how long Run took.
func (s *Syncing) Took() time.Duration { return s.took }

// BeginSync flushes, and returns a sync to Run on another goroutine. Meanwhile the log's own goroutine goes on writing;
// EndSync takes the result there.
func (l *Log) BeginSync() (*Syncing, error) {
	if err := l.Flush(); err != nil {
		return nil, err
	}
	return &Syncing{log: l, seg: l.active, upto: l.stageAt, truncations: l.truncations}, nil
}

// Run makes durable what was written before BeginSync. It may run on any goroutine.
func (s *Syncing) Run() {
	began := time.Now()
	if s.Yield {
		s.err = vfs.SyncYielding(s.seg.file())
	} else {
		s.err = s.seg.file().Sync()
	}
	s.took = time.Since(began)
}

// EndSync takes the result of a Run. An error stops the log.
func (l *Log) EndSync(s *Syncing) error {
	if s.truncations != l.truncations {
		return nil // the log was truncated meanwhile, and synced with that
	}
	if s.err != nil {
		return l.fail("sync "+s.seg.name, s.err)
	}
	l.syncs.add(s.took)
	// A segment roll in between has synced the segment itself.
	if s.seg == l.active && s.upto > l.synced {
		l.synced = s.upto
	}
	return nil
}
