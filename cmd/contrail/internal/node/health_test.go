package node

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// Otherwise the other nodes would leave the load balancer for a node that fails its own check.
func TestProvisioningNodeOffersNoLeaders(t *testing.T) {
	n, _ := startNode(t, func(c *config.Config) {
		c.Roles = append(c.Roles, config.RoleNamesrv)
		c.NameServer.Listen, c.External.Listen = testenv.FreeAddr(t), testenv.FreeAddr(t)
	})
	testenv.Eventually(t, "the node offers its leader", func() bool { return n.ownStatus().ExternalLeaders == 1 })
	n.provisioning.Store(true)
	if got := n.ownStatus().ExternalLeaders; got != 0 {
		t.Errorf("ExternalLeaders = %d, want 0", got)
	}
}
