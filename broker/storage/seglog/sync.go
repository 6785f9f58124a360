package seglog

import (
	"sync"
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
	once        sync.Once // taken by Run, or by joinSync before Run began
	err         error
	took        time.Duration
}

// Took is how long Run took.
func (s *Syncing) Took() time.Duration { return s.took }

// BeginSync flushes, and returns a sync to Run on another goroutine. Meanwhile the log's own goroutine goes on writing;
// EndSync takes the result there, before the next BeginSync.
func (l *Log) BeginSync() (*Syncing, error) {
	if err := l.Flush(); err != nil {
		return nil, err
	}
	l.syncing = &Syncing{log: l, seg: l.active, upto: l.stageAt, truncations: l.truncations}
	return l.syncing, nil
}

// Run makes durable what was written before BeginSync. It may run on any goroutine.
func (s *Syncing) Run() { s.once.Do(s.run) }

func (s *Syncing) run() {
	began := time.Now()
	if s.Yield {
		s.err = vfs.SyncYielding(s.seg.file())
	} else {
		s.err = s.seg.file().Sync()
	}
	s.took = time.Since(began)
}

// joinSync waits for a Run that has begun, and cancels one that has not: the caller syncs in its place. Linux reports
// a failed write-back only once, so a second fdatasync succeeds although bytes are lost.
func (l *Log) joinSync() error {
	s := l.syncing
	if s == nil {
		return nil
	}
	l.syncing = nil
	s.once.Do(func() {})
	if s.err != nil && s.truncations == l.truncations { // else its file was closed and replaced
		return l.fail("sync "+s.seg.name, s.err)
	}
	return nil
}

// EndSync takes the result of a Run. An error stops the log.
func (l *Log) EndSync(s *Syncing) error {
	if s != l.syncing { // Sync has taken its result, or its place
		return l.Failed()
	}
	if err := l.joinSync(); err != nil || s.truncations != l.truncations {
		return err
	}
	l.syncs.add(s.took)
	if s.seg == l.active && s.upto > l.synced {
		l.synced = s.upto
	}
	return nil
}
