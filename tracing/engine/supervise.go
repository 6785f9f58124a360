package engine

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// Options configure an Engine.
type Options struct {
	Library     string   // path returned by Fetch
	Dir         string   // data directory; only one engine may use it
	Sockets     string   // socket directory, created with mode 0700; socket paths are limited to 107 bytes
	Command     []string // argv of the child process, which must call RunChild
	MemoryBytes int64    // memory limit; default 1 GiB. Large merges fail below 512 MiB
	Threads     int      // threads per query; default 2
	Sessions    int      // concurrent queries on the read-write socket; default 12
	ReadOnly    ReadOnlyLimits
	Log         *slog.Logger

	// Cut, if set, is called before the engine starts if the machine went down while the data was
	// open. Rows from about the last 30 seconds before that may be lost.
	Cut func()

	// BeforeStart, if set, is called before each child is started. If it fails, so does that start.
	BeforeStart func() error
	// Admit, if set, is called for each connection from another node, which is rejected with the error that it returns.
	Admit func() error

	pings pings
}

// pings configures how the supervisor detects a hung engine.
type pings struct {
	every, timeout time.Duration
	missed         int
	cpuWaits       func(pid int) map[string]time.Duration
}

// withDefaults fills in default values.
func (o Options) withDefaults() Options {
	def := func(p *int64, v int64) {
		if *p == 0 {
			*p = v
		}
	}
	defInt := func(p *int, v int) {
		if *p == 0 {
			*p = v
		}
	}
	def(&o.MemoryBytes, 1<<30)
	size := SizeFor(runtime.GOMAXPROCS(0), o.MemoryBytes)
	defInt(&o.Threads, size.Threads)
	defInt(&o.Sessions, size.Sessions)
	defInt(&o.ReadOnly.Queries, 4)
	def(&o.ReadOnly.MemoryBytes, o.MemoryBytes/2)
	def((*int64)(&o.ReadOnly.ExecutionMax), int64(30*time.Second))
	def(&o.ReadOnly.ResultRows, 1_000_000)
	if o.pings.every == 0 {
		o.pings = pings{every: 20 * time.Second, timeout: 20 * time.Second, missed: 3, cpuWaits: cpuWaits}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}

// Validate reports every invalid option.
func (o Options) Validate() error {
	var errs []error
	if o.Library == "" {
		errs = append(errs, errors.New("no library"))
	}
	if o.Dir == "" {
		errs = append(errs, errors.New("no data directory"))
	}
	if len(o.Command) == 0 {
		errs = append(errs, errors.New("no command for the child process"))
	}
	if n := len(filepath.Join(o.Sockets, readOnlySocketName)); o.Sockets == "" || n > maxSocketPath {
		errs = append(errs, fmt.Errorf("invalid socket directory %q: a socket path must be 1 to %d bytes, but would be %d",
			o.Sockets, maxSocketPath, n))
	}
	return errors.Join(errs...)
}

const maxSocketPath = 107

// ErrDown is wrapped by the error that Dial returns while the engine is down.
var ErrDown = errors.New("the embedded engine is down")

var errOpen = errors.New("the engine cannot open its data directory (another process may be using it)")

// Engine is a supervised child process that serves ClickHouse's HTTP interface on two Unix sockets.
type Engine struct {
	opts    Options
	cancel  context.CancelCauseFunc
	done    chan struct{} // closed when the supervisor and the child have exited
	restart chan error    // asks the supervisor to stop the child, with the reason

	mu struct {
		sync.Mutex
		up          bool
		reason      string        // why the engine is down
		pid         int           // 0 if there is no process
		starts      int           // processes started
		failedOpens []error       // see FailedOpens
		changed     chan struct{} // closed at the next change
	}
}

// Start runs and supervises an engine until Close is called or ctx is done. It returns immediately;
// use Ready to wait.
func Start(ctx context.Context, o Options) (*Engine, error) {
	o = o.withDefaults()
	if err := o.Validate(); err != nil {
		return nil, fmt.Errorf("embedded engine: %w", err)
	}
	for _, dir := range []string{o.Dir, o.Sockets} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("embedded engine: %w", err)
		}
	}
	cut, err := markOpen(o.Dir, BootID())
	if err != nil {
		return nil, fmt.Errorf("embedded engine: %w", err)
	}
	if cut && o.Cut != nil {
		o.Cut()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	e := &Engine{opts: o, cancel: cancel, done: make(chan struct{}), restart: make(chan error)}
	e.mu.changed = make(chan struct{})
	e.mu.reason = Starting
	go e.supervise(ctx)
	return e, nil
}

// Starting is the reason that Up returns while a child is starting.
const Starting = "starting"

// Up reports whether the engine is serving and, if not, why.
func (e *Engine) Up() (up bool, reason string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.mu.up, e.mu.reason
}

// Pid returns the child's process ID, or 0 if there is none.
func (e *Engine) Pid() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.mu.pid
}

// Starts returns the number of child processes started so far.
func (e *Engine) Starts() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.mu.starts
}

// maxFailedOpens is the most errors that FailedOpens returns.
const maxFailedOpens = 8

// FailedOpens returns the errors of the latest child processes in a row that could not open the data directory, although
// no other process was using it. The newest is last. Each includes the exception that the engine printed, if any.
func (e *Engine) FailedOpens() []error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.mu.failedOpens)
}

// Restart stops the child if it is serving. The supervisor then starts another.
func (e *Engine) Restart(why error) {
	select {
	case e.restart <- why:
	default:
	}
}

// Ready waits until the engine is serving.
func (e *Engine) Ready(ctx context.Context) error {
	for {
		e.mu.Lock()
		up, reason, changed := e.mu.up, e.mu.reason, e.mu.changed
		e.mu.Unlock()
		if up {
			return nil
		}
		select {
		case <-changed:
		case <-e.done:
			return fmt.Errorf("%w: closed", ErrDown)
		case <-ctx.Done():
			return fmt.Errorf("%w: %s (%w)", ErrDown, reason, context.Cause(ctx))
		}
	}
}

// Dial connects to the engine's read-write socket. It fails immediately while the engine is down.
func (e *Engine) Dial(ctx context.Context) (net.Conn, error) { return e.dial(ctx, socketName) }

// DialReadOnly connects to the read-only socket, whose queries are limited by Options.ReadOnly.
func (e *Engine) DialReadOnly(ctx context.Context) (net.Conn, error) {
	return e.dial(ctx, readOnlySocketName)
}

func (e *Engine) dial(ctx context.Context, name string) (net.Conn, error) {
	if up, reason := e.Up(); !up {
		return nil, fmt.Errorf("%w: %s", ErrDown, reason)
	}
	var d net.Dialer
	return d.DialContext(ctx, "unix", filepath.Join(e.opts.Sockets, name))
}

// Close shuts the child down and waits for it to exit. It kills a child that does not exit within endTimeout.
func (e *Engine) Close() error {
	e.cancel(errors.New("closed"))
	<-e.done
	return markClosed(e.opts.Dir)
}

func (e *Engine) set(up bool, reason string, pid int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if pid != 0 && pid != e.mu.pid {
		e.mu.starts++
	}
	e.mu.up, e.mu.reason, e.mu.pid = up, reason, pid
	close(e.mu.changed)
	e.mu.changed = make(chan struct{})
}

// Supervisor timing.
const (
	minBackoff   = 100 * time.Millisecond
	maxBackoff   = 15 * time.Second
	steadyAfter  = time.Minute      // the backoff is reset after a child has run this long
	startTimeout = 2 * time.Minute  // a large data directory is slow to load
	endTimeout   = 15 * time.Second // graceful shutdown, after which the child is killed
)

// supervise restarts the child whenever it exits, with exponential backoff, until ctx is done. It stays on one OS
// thread, because PR_SET_PDEATHSIG kills the child when the thread that started it exits.
func (e *Engine) supervise(ctx context.Context) {
	defer close(e.done)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	backoff := minBackoff
	for {
		began := time.Now()
		err := e.child(ctx)
		if ctx.Err() != nil {
			e.set(false, "closed", 0)
			return
		}
		if time.Since(began) > steadyAfter {
			backoff = minBackoff
		}
		e.set(false, fmt.Sprintf("%v; next start in %v", err, backoff), 0)
		e.opts.Log.Warn("embedded engine exited", "error", err, "next_start_in", backoff)
		select {
		case <-ctx.Done():
			e.set(false, "closed", 0)
			return
		case <-time.After(backoff):
		}
		backoff = min(2*backoff, maxBackoff)
	}
}

// child runs one child process and returns why it exited.
func (e *Engine) child(ctx context.Context) error {
	if e.opts.BeforeStart != nil {
		if err := e.opts.BeforeStart(); err != nil {
			return err
		}
	}
	taken := inUse(e.opts.Dir)
	output := &lineLog{log: e.opts.Log}
	cmd, lifeline, ready, err := e.start(output)
	if err != nil {
		return err
	}
	defer lifeline.Close()
	e.set(false, Starting, cmd.Process.Pid)
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	defer context.AfterFunc(ctx, func() { _ = lifeline.Close() })()
	err = e.awaitReady(ctx, cmd.Process.Pid, ready)
	failedOpen := !taken && err != nil && err.Error() == errOpen.Error() // the error has crossed a pipe
	if err != nil {
		err = e.end(cmd, lifeline, ended, err) // this also waits for the output
		if output.exception != "" {
			err = fmt.Errorf("%w: %s", err, output.exception)
		}
	}
	e.mu.Lock()
	if failedOpen {
		e.mu.failedOpens = append(e.mu.failedOpens[max(0, len(e.mu.failedOpens)+1-maxFailedOpens):], err)
	} else {
		e.mu.failedOpens = nil
	}
	e.mu.Unlock()
	if err != nil {
		return err
	}
	e.set(true, "", cmd.Process.Pid)
	e.opts.Log.Info("embedded engine is up", "pid", cmd.Process.Pid)
	unresponsive := make(chan error, 1)
	pings, stop := context.WithCancel(ctx)
	defer stop()
	go func() { unresponsive <- e.monitor(pings, cmd.Process.Pid) }()
	select {
	case err := <-ended:
		return exitReason(err)
	case why := <-e.restart:
		e.set(false, why.Error(), cmd.Process.Pid)
		return e.end(cmd, lifeline, ended, why)
	case err := <-unresponsive:
		if ctx.Err() == nil { // a hung child will not shut down gracefully
			_ = cmd.Process.Kill()
		}
		return e.end(cmd, lifeline, ended, err)
	}
}

// start starts the child. Closing lifeline asks the child to exit. The child writes one line to the ready pipe when it
// is serving or has failed to start.
func (e *Engine) start(output io.Writer) (cmd *exec.Cmd, lifeline io.Closer, ready *os.File, err error) {
	o := e.opts
	options, err := json.Marshal(ChildOptions{
		Library: o.Library, Dir: o.Dir, Sockets: o.Sockets,
		MemoryBytes: o.MemoryBytes, Threads: o.Threads, Sessions: o.Sessions, ReadOnly: o.ReadOnly,
	})
	if err != nil {
		return nil, nil, nil, err
	}
	ready, readyEnd, err := os.Pipe()
	if err != nil {
		return nil, nil, nil, err
	}
	defer readyEnd.Close()
	cmd = exec.Command(o.Command[0], o.Command[1:]...)
	cmd.Env = append(environment(), childEnv+"="+string(options))
	cmd.ExtraFiles = []*os.File{readyEnd}
	cmd.SysProcAttr = childAttributes()
	cmd.Stderr = output
	cmd.WaitDelay = time.Second
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		_ = ready.Close()
		return nil, nil, nil, fmt.Errorf("start the engine's process: %w", err)
	}
	return cmd, stdin, ready, nil
}

// inherited lists the environment variables passed to the child. Others may hold secrets, which SQL
// could read from /proc.
var inherited = []string{"PATH", "TZ", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "GODEBUG", "GOTRACEBACK", "GOCOVERDIR"}

// allocator configures jemalloc so that an insert reuses the previous one's pages. By default,
// freed pages are kept for only 5 s, and separately for each CPU.
const allocator = "JE_MALLOC_CONF=percpu_arena:disabled,narenas:1,dirty_decay_ms:30000"

func environment() []string {
	env := []string{allocator}
	for _, name := range inherited {
		if v, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+v)
		}
	}
	return env
}

// starvedFactor is how many times longer the supervisor waits for a child that is starved of CPU. Restarting it would
// only add the work of a start. The wait is bounded because a starved child may also hang.
const starvedFactor = 10

// watchCPU returns a function that reports whether some thread of the child has spent at least a quarter of the time
// since the call to watchCPU waiting for a CPU. The threads of a child that is deadlocked or stopped sleep instead.
func (e *Engine) watchCPU(pid int) (starved func() bool) {
	began, before := time.Now(), e.opts.pings.cpuWaits(pid)
	return func() bool {
		for thread, waited := range e.opts.pings.cpuWaits(pid) {
			if waited-before[thread] >= time.Since(began)/4 {
				return true
			}
		}
		return false
	}
}

// awaitReady reads the line in which the child reports that it is serving, or why it cannot.
func (e *Engine) awaitReady(ctx context.Context, pid int, ready *os.File) (err error) {
	defer ready.Close()
	defer context.AfterFunc(ctx, func() { _ = ready.Close() })()
	var line string
	for range starvedFactor {
		starved := e.watchCPU(pid)
		_ = ready.SetReadDeadline(time.Now().Add(startTimeout))
		line, err = bufio.NewReader(ready).ReadString('\n')
		if line != "" || !errors.Is(err, os.ErrDeadlineExceeded) || !starved() {
			break
		}
	}
	switch {
	case line == readyLine:
		return nil
	case line != "":
		return errors.New(line[:len(line)-1])
	case errors.Is(err, io.EOF):
		return errors.New("the engine's process ended before it was ready")
	}
	return fmt.Errorf("the engine was not ready: %w", err)
}

// end stops the child, gracefully if possible, and returns the error why. If the child exits with an error by itself,
// that error is appended.
func (e *Engine) end(cmd *exec.Cmd, lifeline io.Closer, ended <-chan error, why error) error {
	_ = lifeline.Close()
	select {
	case err := <-ended:
		if err != nil {
			why = fmt.Errorf("%w (%v)", why, err)
		}
	case <-time.After(endTimeout):
		_ = cmd.Process.Kill()
		<-ended
	}
	return why
}

func exitReason(err error) error {
	if err == nil {
		return errors.New("the engine's process exited unexpectedly")
	}
	return fmt.Errorf("the engine's process ended: %w", err)
}

// monitor pings the engine until it stops responding or ctx is done.
func (e *Engine) monitor(ctx context.Context, pid int) error {
	client := &http.Client{Timeout: e.opts.pings.timeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return e.Dial(ctx) },
	}}
	tick := time.NewTicker(e.opts.pings.every)
	defer tick.Stop()
	missed, hung := 0, 0 // consecutive failed pings, and those of them that a shortage of CPU does not explain
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
		starved := e.watchCPU(pid)
		err := ping(client)
		if err == nil {
			missed, hung = 0, 0
			continue
		}
		missed++
		if os.IsTimeout(err) && starved() {
			e.opts.Log.Warn("the embedded engine is short of CPU and missed a ping", "missed", missed)
		} else {
			hung++
		}
		if hung == e.opts.pings.missed || missed == starvedFactor*e.opts.pings.missed {
			return fmt.Errorf("the engine did not respond to %d pings: %w", missed, err)
		}
	}
}

func ping(client *http.Client) error {
	resp, err := client.Get("http://localhost/ping")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 4096))
		return fmt.Errorf("%s: %s", resp.Status, text)
	}
	return nil
}

// lineLog logs the child's output line by line.
type lineLog struct {
	log       *slog.Logger
	rest      []byte
	exception string // the last line that started one of ClickHouse's exceptions
}

// maxLineBytes is the length at which a long line is split.
const maxLineBytes = 16 << 10

func (l *lineLog) Write(p []byte) (int, error) {
	for _, b := range p {
		if b != '\n' && len(l.rest) < maxLineBytes {
			l.rest = append(l.rest, b)
			continue
		}
		if len(l.rest) > 0 {
			l.log.Info("embedded engine output", "line", string(l.rest))
		}
		if line := string(l.rest); strings.HasPrefix(line, "Code: ") {
			l.exception = line
		}
		l.rest = l.rest[:0]
		if b != '\n' {
			l.rest = append(l.rest, b)
		}
	}
	return len(p), nil
}
