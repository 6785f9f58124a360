package harness

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/child"
	"github.com/contrailmq/contrail/broker/base/testenv"
)

// clientTimeout is how long a client program may take to finish.
const clientTimeout = 4 * time.Minute

// Client is a running program from test/clients. Such a program checks what it observes, and exits with status 0 if
// all checks pass.
type Client struct {
	t              testing.TB
	cmd            *exec.Cmd
	stdin          io.Writer
	stdout, stderr string // file names
	exited         chan struct{}
}

// StartClient starts a client program, which is killed when the test ends.
func StartClient(t testing.TB, command ...string) *Client {
	t.Helper()
	dir := t.TempDir()
	c := &Client{t: t, cmd: exec.Command(command[0], command[1:]...), exited: make(chan struct{}),
		stdout: filepath.Join(dir, "stdout"), stderr: filepath.Join(dir, "stderr")}
	create := func(name string) *os.File {
		f, err := os.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	stdout, stderr := create(c.stdout), create(c.stderr)
	defer stdout.Close()
	defer stderr.Close()
	c.cmd.Stdout, c.cmd.Stderr, c.cmd.SysProcAttr = stdout, stderr, child.KillWithParent()
	c.cmd.Env = append(os.Environ(), "HOME="+dir) // the clients write logs and offsets there
	stdin, err := c.cmd.StdinPipe()
	if err == nil {
		err = c.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	c.stdin = stdin
	go func() {
		_ = c.cmd.Wait()
		close(c.exited)
	}()
	t.Cleanup(func() {
		if t.Failed() && command[0] == "java" && !c.Exited() {
			t.Logf("%s is still running:\n%s", c.cmd, mainThread(c.cmd.Process.Pid))
		}
		c.Kill()
		if t.Failed() {
			t.Logf("%s wrote:\n%s\n%s", c.cmd, tail(c.Output(), 1000), tail(readFile(c.stderr), 6000))
		}
	})
	return c
}

// mainThread returns the stack of a Java program's main thread, which shows where the program is waiting.
func mainThread(pid int) string {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	threads, err := exec.CommandContext(ctx, "jstack", strconv.Itoa(pid)).Output()
	if err != nil {
		return "jstack: " + err.Error()
	}
	_, rest, _ := strings.Cut(string(threads), "\n\"main\" ")
	stack, _, _ := strings.Cut(rest, "\n\n")
	return "main " + stack
}

// RunClient runs a client program that must succeed, and returns its standard output.
func RunClient(t testing.TB, command ...string) string {
	t.Helper()
	c := StartClient(t, command...)
	c.Wait()
	return c.Output()
}

// Output returns what the program has written to its standard output so far.
func (c *Client) Output() string { return readFile(c.stdout) }

// Exited reports whether the program has ended.
func (c *Client) Exited() bool {
	select {
	case <-c.exited:
		return true
	default:
		return false
	}
}

// Await is like testenv.Await, but fails at once if the program exits before check succeeds.
func (c *Client) Await(what string, check func() error) {
	c.t.Helper()
	testenv.Await(c.t, what, func() error {
		exited := c.Exited()
		err := check()
		if err != nil && exited {
			c.t.Fatalf("the client ended (%v) before %s: %v", c.cmd.ProcessState, what, err)
		}
		return err
	})
}

// AwaitText waits until the program has written text to its standard output.
func (c *Client) AwaitText(text string) {
	c.t.Helper()
	c.Await("the output "+strings.TrimSpace(text), func() error {
		return Unless(strings.Contains(c.Output(), text), "not written")
	})
}

// Signal writes a line to the program's standard input, which tells it to stop its load and run its final checks.
func (c *Client) Signal() { _, _ = io.WriteString(c.stdin, "\n") }

// Stop calls Signal and then Wait.
func (c *Client) Stop() {
	c.t.Helper()
	c.Signal()
	c.Wait()
}

// Wait waits for the program to exit, and fails the test unless it succeeds.
func (c *Client) Wait() {
	c.t.Helper()
	select {
	case <-c.exited:
	case <-time.After(clientTimeout):
		c.t.Fatalf("%s did not finish within %v", c.cmd, clientTimeout)
	}
	if !c.cmd.ProcessState.Success() {
		c.t.Fatalf("%s: %v", c.cmd, c.cmd.ProcessState)
	}
}

// Kill ends the program with SIGKILL.
func (c *Client) Kill() {
	_ = c.cmd.Process.Kill()
	<-c.exited
}

func readFile(name string) string {
	b, _ := os.ReadFile(name)
	return string(b)
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }

// FastTransactions is a configuration under which the broker checks open transactions within seconds.
const FastTransactions = "transactions: {timeout: 2s, checkInterval: 2s}\n"

// CreateGRPCResources creates the topics and groups that the suites of the gRPC clients expect, named with prefix.
func CreateGRPCResources(t testing.TB, broker, prefix string) {
	t.Helper()
	for _, args := range [][]string{
		{"topic", "create", prefix + "normal"},
		{"topic", "create", prefix + "fifo", "--type", "fifo"},
		{"topic", "create", prefix + "delay", "--type", "delay"},
		{"topic", "create", prefix + "txn", "--type", "transaction"},
		{"group", "create", prefix + "g-fifo", "--ordered"},
		{"group", "create", prefix + "g-push", "--max-retries", "2", "--backoff", "1s,2s"},
	} {
		Contrail(t, append(args, "--broker", broker)...)
	}
}
