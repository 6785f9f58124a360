package meta

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	auditQueueFile     = "audit-queue.json" // in the data directory
	auditExpiryEvery   = time.Minute
	auditTidyEvery     = time.Second
	auditFinishTimeout = time.Second // for the last records at shutdown, which are saved otherwise
)

// SaveAuditQueue implements audit.Options.Save for a data directory.
func SaveAuditQueue(disk vfs.FS, dir string, data []byte) error {
	path := filepath.Join(dir, auditQueueFile)
	if data != nil {
		return vfs.WriteFileAtomic(disk, path, data)
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// LoadQueue takes over the records that the last process could not store. The data directory must be locked.
func (a *Audit) LoadQueue(dir string, log *slog.Logger) {
	path := filepath.Join(dir, auditQueueFile)
	data, err := vfs.ReadFile(vfs.OS{}, path, 2*audit.MaxQueueBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err = errors.Join(err, a.Restore(data)); err != nil {
		log.Error("audit log: the records that were queued before the restart are lost", "file", path, "err", err)
	}
}

// Start stores records and applies their retention until stop is called.
func (a *Audit) Start(log *slog.Logger) (stop func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { a.Run(ctx) })
	stopExpiry := rpc.Repeat(auditExpiryEvery, func(now time.Time) {
		if err := a.Expire(ctx, now); err != nil && ctx.Err() == nil {
			log.Warn("audit log: cannot delete expired records; will retry", "err", err)
		}
	})
	warnings := limitlog.New(log, "audit log: ")
	stopTidying := rpc.Repeat(auditTidyEvery, func(now time.Time) {
		if err := a.Tidy(ctx, now); err != nil && ctx.Err() == nil {
			warnings.Warn("tidy", time.Minute, "cannot merge or move its pages, which holds up retention; will retry", "err", err)
		}
	})
	return func(stopping context.Context) error {
		cancel()
		stopExpiry()
		stopTidying()
		running.Wait()
		stopping, done := context.WithTimeout(stopping, auditFinishTimeout)
		defer done()
		a.Finish(stopping)
		return nil
	}
}
