package health

import (
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// checkSecrets reports the stored secrets that a node cannot use.
func (a *assessment) checkSecrets(node uint64, k *inspect.NodeKeys) {
	if k.UnreadableSecrets > 0 {
		a.add(inspect.Warning, "secrets-unreadable", node, "", "secrets", k.UnreadableSecrets)
	}
	if k.StaleAdminSecret {
		a.add(inspect.Notice, "admin-secret-stale", node, "")
	}
}

// checkRotation reports how far a rotation of the cluster key has come. It reports key-rotation-ready only if the next
// round of restarts is known to be safe, which requires a report from every node that is not retired.
func (a *assessment) checkRotation() {
	var rotating *inspect.NodeKeys
	for _, n := range a.Nodes {
		if n.Status != nil && n.Status.Keys.Secondary != "" {
			rotating = &n.Status.Keys
		}
	}
	if rotating == nil {
		return
	}
	var others []string // nodes that are not known to accept the same secondary key
	mixed, pending := false, 0
	for _, n := range a.Nodes {
		if n.Status == nil {
			if !a.retired(&n) {
				others = append(others, n.Name)
			}
			continue
		}
		k := &n.Status.Keys
		mixed, pending = mixed || k.Primary != rotating.Primary, max(pending, k.SecondarySecrets)
		if k.Secondary != rotating.Secondary {
			others = append(others, n.Name)
		}
	}
	switch {
	case mixed:
		a.add(inspect.Notice, "key-rotation-mixed", 0, "")
	case len(others) > 0:
		a.add(inspect.Notice, "key-rotation-partial", 0, "", "secondary", rotating.Secondary,
			"nodes", strings.Join(others, ", "))
	case pending > 0:
		a.add(inspect.Notice, "key-rotation-reencrypting", 0, "", "secrets", pending)
	default:
		a.add(inspect.Notice, "key-rotation-ready", 0, "", "primary", rotating.Primary, "secondary", rotating.Secondary)
	}
}
