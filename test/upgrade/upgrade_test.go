//go:build exhaustive

package upgrade

import (
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// TestRollingUpgrade upgrades three nodes as docs/cluster.md describes, downgrades them, and upgrades them again.
func TestRollingUpgrade(t *testing.T) {
	old := oldProgram(t)
	roll(t, harness.ClusterOptions{Program: old, Namespaces: true}, harness.Binary(t), old, harness.Binary(t))
}
