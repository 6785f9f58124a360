//go:build exhaustive

package upgrade

import (
	"os"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// TestRollingUpgrade upgrades three nodes as docs/cluster.md describes, downgrades them, and upgrades them again.
func TestRollingUpgrade(t *testing.T) {
	old := os.Getenv("CONTRAIL_OLD")
	if old == "" {
		t.Fatal("CONTRAIL_OLD must name the program of an older release: run `make upgrade`")
	}
	roll(t, harness.ClusterOptions{Program: old, Namespaces: true}, harness.Binary(t), old, harness.Binary(t))
}
