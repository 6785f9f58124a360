package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/backup"
)

// A node must not start from a partly restored data directory, because it would be missing data.
func TestPartialRestoreIsRejected(t *testing.T) {
	n := &node{}
	n.conf.Dir = t.TempDir()
	err := os.WriteFile(filepath.Join(n.conf.Dir, backup.Unfinished), nil, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	err = n.lockDir()
	if err == nil || !strings.Contains(err.Error(), "did not finish; empty the directory") {
		t.Fatalf("%v", err)
	}
	for _, stop := range n.stops {
		err = stop(t.Context())
		if err != nil {
			t.Error(err)
		}
	}
}
