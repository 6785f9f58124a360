//go:build integration

package h2

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestConformance builds and runs gRPC's interop test client against the server. The test cache cannot see that
// program's sources, so this test belongs to the integration tier.
func TestConformance(t *testing.T) {
	s := serve(t)
	program := filepath.Join(t.TempDir(), "interop")
	build := exec.Command("go", "build", "-o", program, ".")
	build.Dir = "interop"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	out, err := exec.Command(program, "-address", s.addr).CombinedOutput()
	if err != nil || bytes.Count(out, []byte("ok ")) != 16 {
		t.Errorf("%v:\n%s", err, out)
	}
}
