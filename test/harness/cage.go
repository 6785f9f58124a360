package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/testenv"
)

// A Cage is a cgroup with a memory limit. It lies inside the test's own cgroup, whose limits therefore still apply.
type Cage struct {
	Program string // runs contrail in the cgroup

	dir string
}

// NewCage creates a cgroup until the test ends. It needs root and cgroup v1.
func NewCage(t testing.TB, limitBytes int) *Cage {
	_, own := memory.Cgroup(os.DirFS("/"))
	if _, err := os.Stat(filepath.Join("/", own, "memory.limit_in_bytes")); err != nil {
		t.Fatalf("this test needs the memory controller of cgroup v1: %v", err)
	}
	dir, err := os.MkdirTemp("/"+own, "contrail-test-")
	if err != nil {
		t.Fatalf("this test needs root, to create a cgroup: %v", err)
	}
	t.Cleanup(func() { testenv.Await(t, "the cgroup's removal", func() error { return os.Remove(dir) }) })
	c := &Cage{filepath.Join(t.TempDir(), "contrail"), dir}
	for name, text := range map[string]string{
		filepath.Join(dir, "memory.limit_in_bytes"): strconv.Itoa(limitBytes),
		filepath.Join(dir, "memory.swappiness"):     "0",
		c.Program:                                   fmt.Sprintf("#!/bin/sh\necho $$ > %s/cgroup.procs && exec %s \"$@\"\n", dir, Binary(t)),
	} {
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// Anonymous returns the bytes of anonymous memory that the cgroup's processes use.
func (c *Cage) Anonymous(t testing.TB) int64 { return c.value(t, "memory.stat", "rss") }

// Check fails the test if the kernel has killed a process for lack of memory.
func (c *Cage) Check(t testing.TB, when string) {
	t.Helper()
	if n := c.value(t, "memory.oom_control", "oom_kill"); n > 0 {
		t.Fatalf("%s: the kernel has killed %d processes", when, n)
	}
}

// value returns a number from one of the cgroup's files.
func (c *Cage) value(t testing.TB, file, name string) (n int64) {
	_, rest, _ := strings.Cut(readFile(filepath.Join(c.dir, file)), "\n"+name+" ")
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Fatalf("%s in %s: %v", name, file, err)
	}
	return n
}
