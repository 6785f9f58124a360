//go:build unix

package engine_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
)

// library returns the paths of the engine's library and of this test binary.
func library(t *testing.T) (lib, self string) {
	t.Helper()
	lib, err := enginetest.Library()
	if err != nil {
		t.Fatal(err)
	}
	self, err = os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return lib, self
}

// Data survives a graceful shutdown, and no process outlives Close.
func TestCloseAndStartAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	e := enginetest.New(t, dir)
	conn := connect(t, enginetest.Client(e))
	run(t, conn, "CREATE DATABASE d")
	run(t, conn, "CREATE TABLE d.t (id UInt64) ENGINE = MergeTree ORDER BY id")
	run(t, conn, "INSERT INTO d.t VALUES (7)")
	pid := e.Pid()
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("the child outlives Close: %v", err)
	}
	if _, err := e.Dial(context.Background()); !errors.Is(err, engine.ErrDown) {
		t.Errorf("dial of a closed engine: %v", err)
	}
	if up, reason := e.Up(); up || reason != "closed" {
		t.Errorf("%v, %q", up, reason)
	}
	if err := e.Ready(context.Background()); !errors.Is(err, engine.ErrDown) {
		t.Errorf("%v", err)
	}
	again := connect(t, enginetest.Client(enginetest.New(t, dir)))
	if n := one[uint64](t, again, "SELECT sum(id) FROM d.t"); n != 7 {
		t.Errorf("%d", n)
	}
}

// SIGHUP, which makes a node reload its certificates, does not stop its engine.
func TestEngineIgnoresSIGHUP(t *testing.T) {
	t.Parallel()
	e := enginetest.New(t, t.TempDir())
	conn, pid := connect(t, enginetest.Client(e)), e.Pid()
	if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	run(t, conn, "SELECT sleep(0.1)") // a signal that kills the process does so during this query
	if e.Pid() != pid {
		t.Errorf("the engine was restarted: its process ID changed from %d to %d", pid, e.Pid())
	}
}

// A second engine on the same data directory fails with a reason and keeps retrying.
func TestSecondEngineOnTheSameData(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	enginetest.New(t, dir)
	lib, self := library(t)
	sockets := shortDir(t)
	second, err := engine.Start(context.Background(),
		engine.Options{Library: lib, Dir: filepath.Join(dir, "data"), Sockets: sockets, Command: []string{self}})
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	awaitReason(t, second, "cannot open its data directory")
}

func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "s")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func awaitReason(t *testing.T, e *engine.Engine, want string) {
	t.Helper()
	deadline := time.Now().Add(enginetest.Timeout)
	for {
		up, reason := e.Up()
		if up {
			t.Fatal("up")
		}
		if strings.Contains(reason, want) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%q, want %q", reason, want)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// Up and Ready report why an engine cannot start.
func TestEngineThatCannotStart(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		library string
		command []string
		want    string
	}{
		"no library":    {"/nowhere/libchdb.so", []string{self}, "/nowhere/libchdb.so"},
		"other library": {"libm.so.6", []string{self}, "not a compatible chDB library"},
		"no command":    {"x", []string{"/nowhere/contrail"}, "/nowhere/contrail"},
		"other command": {"x", []string{"true"}, "ended before it was ready"},
	} {
		t.Run(name, func(t *testing.T) {
			e, err := engine.Start(context.Background(),
				engine.Options{Library: c.library, Dir: t.TempDir(), Sockets: shortDir(t), Command: c.command})
			if err != nil {
				t.Fatal(err)
			}
			defer e.Close()
			awaitReason(t, e, c.want)
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
			defer cancel()
			if err := e.Ready(ctx); !errors.Is(err, engine.ErrDown) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%v", err)
			}
		})
	}
	_, err = engine.Start(context.Background(), engine.Options{Sockets: "/" + strings.Repeat("x", 120)})
	for _, want := range []string{"no library", "no data directory", "no command", "socket"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: does not say %q", err, want)
		}
	}
}

// The child dies with its parent, which frees the data directory.
func TestChildDiesWithItsParent(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	parent := exec.Command(self)
	parent.Env = append(os.Environ(), parentEnv+"="+t.TempDir())
	parent.Stderr = os.Stderr
	out, err := parent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	var pid int
	if _, err := fmt.Fscanln(out, &pid); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, 0); err != nil {
		t.Fatalf("child %d: %v", pid, err)
	}
	_ = parent.Process.Kill()
	_ = parent.Wait()
	deadline := time.Now().Add(enginetest.Timeout)
	for alive(pid) {
		if time.Now().After(deadline) {
			t.Fatal("the child lives on")
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// alive reports whether a process is running and is not a zombie.
func alive(pid int) bool {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return false
	}
	after := string(stat[bytes.LastIndexByte(stat, ')')+1:])
	return !strings.HasPrefix(after, " Z") && !strings.HasPrefix(after, " X")
}

// parentEnv makes the test binary start an engine in the given directory.
const parentEnv = "ENGINE_TEST_PARENT"

func beParent(dir string) {
	e, err := func() (*engine.Engine, error) {
		lib, err := enginetest.Library()
		if err != nil {
			return nil, err
		}
		self, err := os.Executable()
		if err != nil {
			return nil, err
		}
		_ = os.Unsetenv(parentEnv)
		return engine.Start(context.Background(),
			engine.Options{Library: lib, Dir: filepath.Join(dir, "data"), Sockets: dir, Command: []string{self}})
	}()
	if err == nil {
		err = e.Ready(context.Background())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(e.Pid())
	select {}
}

// Only merges get a smaller share of the CPU than the broker. The engine is killed first when memory runs out.
func TestChildLowersItsPriority(t *testing.T) {
	e := enginetest.New(t, t.TempDir(), enginetest.LowPriority)
	conn := connect(t, enginetest.Client(e))
	run(t, conn, "CREATE DATABASE d")
	run(t, conn, "CREATE TABLE d.t (id UInt64) ENGINE = MergeTree ORDER BY id")
	run(t, conn, "INSERT INTO d.t VALUES (1)")
	own, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0) // 20 minus the niceness
	if err != nil {
		t.Fatal(err)
	}
	if prio, err := syscall.Getpriority(syscall.PRIO_PROCESS, e.Pid()); err != nil || prio != own {
		t.Errorf("the engine has niceness %d, its parent %d: %v", 20-prio, 20-own, err)
	}
	pid := strconv.Itoa(e.Pid())
	mergesAreNice := func() bool {
		names, _ := filepath.Glob("/proc/" + pid + "/task/*/comm")
		return slices.ContainsFunc(names, func(name string) bool {
			comm, _ := os.ReadFile(name)
			id, _ := strconv.Atoi(filepath.Base(filepath.Dir(name)))
			prio, err := syscall.Getpriority(syscall.PRIO_PROCESS, id)
			return string(comm) == "MergeMutate\n" && err == nil && 20-prio >= 10
		})
	}
	for deadline := time.Now().Add(enginetest.Timeout); !mergesAreNice(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("no merge thread has niceness 10")
		}
	}
	if score, err := os.ReadFile("/proc/" + pid + "/oom_score_adj"); err != nil ||
		strings.TrimSpace(string(score)) != "1000" {
		t.Errorf("oom_score_adj %q, %v", score, err)
	}
}
