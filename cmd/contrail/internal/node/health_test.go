package node

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// A node is not ready while it applies definitionsFile. If it reported leaders, other nodes could fail their readiness
// check in its favor, and the load balancer would have no node left.
func TestProvisioningNodeOffersNoLeaders(t *testing.T) {
	n, _ := startNode(t, func(c *config.Config) {
		c.Roles = append(c.Roles, config.RoleNamesrv)
		c.NameServer.Listen, c.External.Listen = testenv.FreeAddr(t), testenv.FreeAddr(t)
	})
	testenv.Eventually(t, "the node offers its leader", func() bool { return n.ownStatus().ExternalLeaders == 1 })
	n.definitions.Pending.Store(true)
	if got := n.ownStatus().ExternalLeaders; got != 0 {
		t.Errorf("ExternalLeaders = %d, want 0", got)
	}
}

// The share of external clients is limited so that the node keeps room for internal ones.
func TestExternalSaturationOnlyWithdrawsTheExternalPort(t *testing.T) {
	n, _ := startNode(t, func(c *config.Config) {
		c.Roles = append(c.Roles, config.RoleNamesrv)
		c.NameServer.Listen, c.External.Listen = testenv.FreeAddr(t), testenv.FreeAddr(t)
	})
	testenv.Eventually(t, "the node offers its leader", func() bool { return n.ownStatus().ExternalLeaders == 1 })
	n.memory.Connections.Add(int(n.memory.Connections.Limit() * 8 / 10))
	if got := n.ownStatus().ExternalLeaders; got != 0 || !n.externalFull() || n.memory.RejectsConnections() {
		t.Errorf("ExternalLeaders = %d, external port full: %t, node full: %t", got, n.externalFull(), n.memory.RejectsConnections())
	}
}
