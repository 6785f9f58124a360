//go:build integration && exhaustive

package node

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// TestEveryTrailFile damages each kind of file in each way. Only a part with evidence may become a gap.
func TestEveryTrailFile(t *testing.T) {
	original := stoppedNode(t)
	for how := range enginetest.Damages {
		// Starting the engine is slow, so the derived files are damaged together, in sets that do not depend on
		// each other.
		sets := map[string]map[string]string{"derived": {}, "inventory": {}, "stamp": {}}
		for kind := range trailFiles(t, original) {
			switch table, file, inPart := strings.Cut(kind, "/*/"); {
			case kind == "engine/contrail.stamp":
				sets["stamp"][kind] = how
			case kind == "engine.inventory" || kind == "ship/ship.state":
				sets["inventory"][kind] = how
			case !inPart || file == "data.bin" && (table == "rollup_minute" || table == "migrations"):
				sets["derived"][kind] = how
			case file == "data.bin": // TestInventory in tracing/replicas covers the other files of a part
				sets[table] = map[string]string{kind: how}
			}
		}
		for name, harm := range sets {
			t.Run(how+"/"+name, func(t *testing.T) {
				want := name != "derived" && name != "inventory" && name != "stamp" && name != "places" // places is only an index
				if gap := checkRecovery(t, damagedCopy(t, original, harm)); gap != want {
					t.Errorf("gap is %v, want %v", gap, want)
				}
			})
		}
	}
}

// A directory from an earlier release has no inventory, and a crash leaves the newest parts out of it.
func TestTrailFilesWithoutAnInventory(t *testing.T) {
	original := stoppedNode(t)
	for _, kind := range slices.Sorted(maps.Keys(trailFiles(t, original))) {
		if strings.Contains(kind, "skp_idx") && !strings.Contains(kind, "by_id") ||
			!strings.HasPrefix(kind, "messages") && kind != "engine/metadata/contrail.sql" {
			continue
		}
		for how := range enginetest.Damages {
			if strings.HasSuffix(kind, ".sql") && how == "flipped" { // it may still be a valid definition
				continue
			}
			t.Run(strings.ReplaceAll(kind, "/", ":")+"/"+how, func(t *testing.T) {
				checkRecovery(t, damagedCopy(t, original, map[string]string{"engine.inventory": "deleted", kind: how}))
			})
		}
	}
}

func TestTrailDamagedWhileRunning(t *testing.T) {
	original := stoppedNode(t)
	for how := range enginetest.Damages {
		t.Run(how, func(t *testing.T) {
			dir := damagedCopy(t, original, nil)
			n, _ := startEmbedded(t, dir)
			awaitLifecycle(t, n, laterID)
			enginetest.Damage(t, filepath.Join(dir, "trail", trailFiles(t, original)["messages/*/data.bin"]), how)
			if l := awaitLifecycle(t, n, firstID); l.Answer != trail.NotRecorded {
				t.Errorf("got %+v", l)
			}
		})
	}
}
