//go:build exhaustive

package backups

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// When root restores into a directory that the service user owns, the restored files must belong to that user.
func TestChownToDirOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this test changes file ownership and must run as root")
	}
	const service = 12345
	dir := t.TempDir()
	deep := filepath.Join(dir, "broker-a", "log")
	err := os.MkdirAll(deep, 0o750)
	if err == nil {
		err = os.Chown(dir, service, service)
	}
	if err == nil {
		err = chownToDirOwner(dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(deep)
	if err != nil || info.Sys().(*syscall.Stat_t).Uid != service {
		t.Errorf("%+v, %v", info, err)
	}
}
