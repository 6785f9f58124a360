//go:build integration

package clickhouse

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

func engineOptions(e *engine.Engine) Options {
	return Options{Addr: "localhost:8123", Database: "trail", KeepFor: testKeepFor,
		Dial: func(ctx context.Context) (net.Conn, error) { return e.Dial(ctx) }}
}

// After a power failure, recently created files exist but are empty. The engine must still start,
// keep the earlier rows and accept new ones.
func TestPowerFailure(t *testing.T) {
	if os.Getenv(enginetest.AddressEnv) != "" {
		t.Skip("tests the embedded engine's files, not an external server")
	}
	before, after := t.TempDir(), t.TempDir()
	const early, late = 40, 40
	s := open(t, engineOptions(enginetest.New(t, before)))
	some := func(s *Reader, from, n int) {
		for i := from; i < from+n; i++ {
			write(t, s, fmt.Sprint("block", i), func(b trail.Sink) { m := testMessage(i); b.Message(&m) })
		}
	}
	some(s, 0, early)
	copyFiles := func() {
		if out, err := exec.Command("cp", "-a", before+"/.", after).CombinedOutput(); err != nil {
			t.Logf("cp: %v\n%s", err, out) // merges may delete files during the copy
		}
	}
	durable := map[string]bool{}
	copyFiles() // on a slow machine, the engine has merged and deleted these parts by the time of the second copy
	each(t, before, func(name string) { durable[name] = true })
	some(s, early, late)
	copyFiles()
	each(t, after, func(name string) {
		if !durable[name] {
			if err := os.Truncate(filepath.Join(after, name), 0); err != nil {
				t.Fatal(err)
			}
		}
	})
	s = open(t, engineOptions(enginetest.New(t, after)))
	if err := s.Ready(context.Background()); err != nil {
		t.Fatal(err)
	}
	if n := count(t, s, "SELECT count() FROM trail.messages"); n != early {
		t.Errorf("%d messages, %d were on the disk", n, early)
	}
	some(s, early+late, 1)
	if l, err := s.Lifecycle(context.Background(), fmt.Sprintf("ID%06d", early+late)); err != nil || len(l.Messages) != 1 {
		t.Errorf("what is stored now: %v %+v", err, l)
	}
}

// each calls f for every file under dir.
func each(t *testing.T, dir string, f func(name string)) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			name, _ := filepath.Rel(dir, path)
			f(name)
		}
		return nil // ignore files that were deleted meanwhile
	})
	if err != nil {
		t.Fatal(err)
	}
}
