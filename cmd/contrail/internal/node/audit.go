package node

import (
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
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
	save := func(data []byte) error { return meta.SaveAuditQueue(n.groups.ReservedDisk(), n.conf.Dir, data) }
	n.audit = meta.NewAudit(time.Duration(n.conf.Audit.KeepFor), int(n.conf.Audit.KeepBytes),
		audit.Options{Node: n.conf.Node, Log: n.log, Save: save}, n.meta,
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
