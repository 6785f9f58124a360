package vfs

import (
	"path/filepath"
	"runtime"
	"sync"
	"testing"
)

// The garbage collector scans the stacks of goroutines that are blocked in SyncYielding, so the test runs the two
// concurrently.
func TestSyncYielding(t *testing.T) {
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 10 {
				_, err := f.WriteAt([]byte("x"), 0)
				if err == nil {
					err = SyncYielding(f)
				}
				if err != nil {
					t.Error(err)
				}
				runtime.GC()
			}
		})
	}
	all.Wait()
	f.Close()
	if SyncYielding(f) == nil {
		t.Error("SyncYielding succeeded on a closed file")
	}
}
