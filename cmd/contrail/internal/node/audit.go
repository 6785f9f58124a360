package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

const (
	auditQueueFile     = "audit-queue.json" // in the data directory
	auditExpiryEvery   = time.Minute
	auditTidyEvery     = time.Second
	auditFinishTimeout = time.Second // for the last records at shutdown, which are saved otherwise
)

// newAudit creates the audit log's queue, which must exist before any port opens. A node without the broker role has
// none, because it cannot reach the meta group.
func (n *node) newAudit() {
	if !n.conf.Is(config.RoleBroker) {
		return
	}
	hasReplica := func() bool {
		_, elsewhere := n.groups.Remote(n.groups.Meta())
		return !elsewhere
	}
	n.audit = meta.NewAudit(time.Duration(n.conf.Audit.KeepFor), int(n.conf.Audit.KeepBytes),
		audit.Options{Node: n.conf.Node, Log: n.log, Save: n.saveAuditQueue}, n.meta,
		hasReplica)
}

// auditRecorder returns the function that records in the audit log, or nil if there is none.
func (n *node) auditRecorder() func(audit.Record) {
	if n.audit == nil {
		return nil
	}
	return n.audit.Add
}

func (n *node) remotingAudit() remoting.AuditOptions {
	if n.audit == nil {
		return remoting.AuditOptions{}
	}
	return remoting.AuditOptions{Record: n.audit.Add, IsOwn: n.audit.IsOwn, Serve: n.audit.Serve}
}

// ownIdentity returns the identity with which this node sends requests.
func (n *node) ownIdentity() wire.Identity {
	if n.audit == nil {
		return n.guard.Identity()
	}
	return remoting.OwnIdentity{Signer: n.guard.Identity(), Pass: n.audit.Pass}
}

func (n *node) saveAuditQueue(data []byte) error {
	path := filepath.Join(n.conf.Dir, auditQueueFile)
	if data != nil {
		return vfs.WriteFileAtomic(n.groups.ReservedDisk(), path, data)
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// loadAuditQueue takes over the records that the last process could not store, and saves this one's after the broker
// ports have closed. The data directory must be locked.
func (n *node) loadAuditQueue() {
	if n.audit == nil {
		return
	}
	n.stops.Add(func(context.Context) error { n.audit.Close(); return nil })
	path := filepath.Join(n.conf.Dir, auditQueueFile)
	data, err := vfs.ReadFile(vfs.OS{}, path, 2*audit.MaxQueueBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err = errors.Join(err, n.audit.Restore(data)); err != nil {
		n.log.Error("audit log: the records that were queued before the restart are lost", "file", path, "err", err)
	}
}

// startAudit stores records and applies their retention until the node stops.
func (n *node) startAudit() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.audit.Run(ctx) })
	stopExpiry := rpc.Repeat(auditExpiryEvery, func(now time.Time) {
		if err := n.audit.Expire(ctx, now); err != nil && ctx.Err() == nil {
			n.log.Warn("audit log: cannot delete expired records; will retry", "err", err)
		}
	})
	warnings := limitlog.New(n.log, "audit log: ")
	stopTidying := rpc.Repeat(auditTidyEvery, func(now time.Time) {
		if err := n.audit.Tidy(ctx, now); err != nil && ctx.Err() == nil {
			warnings.Warn("tidy", time.Minute, "cannot merge or move its pages, which holds up retention; will retry", "err", err)
		}
	})
	n.stops.Add(func(stopping context.Context) error {
		cancel()
		stopExpiry()
		stopTidying()
		running.Wait()
		stopping, done := context.WithTimeout(stopping, auditFinishTimeout)
		defer done()
		n.audit.Finish(stopping)
		return nil
	})
}
