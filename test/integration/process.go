package integration

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/child"
)

var build struct {
	sync.Once
	path string
	err  error
}

// Binary builds the program once for all tests of a process; CONTRAIL_BINARY names one that is there.
func Binary(t testing.TB) string {
	t.Helper()
	if name := os.Getenv("CONTRAIL_BINARY"); name != "" {
		return name
	}
	build.Do(func() {
		dir, err := os.MkdirTemp("", "contrail-test-")
		if err != nil {
			build.err = err
			return
		}
		build.path = filepath.Join(dir, "contrail")
		out, err := exec.Command("go", "build", "-o", build.path,
			"github.com/contrailmq/contrail/cmd/contrail").CombinedOutput()
		if err != nil {
			build.err = fmt.Errorf("go build: %w\n%s", err, out)
		}
	})
	if build.err != nil {
		t.Fatal(build.err)
	}
	return build.path
}

// Process is one `contrail serve`.
type Process struct {
	Dir, NameServer, Broker, GRPC, Console string

	t    testing.TB
	conf string
	cmd  *exec.Cmd
	log  *os.File
}

// Options of a Process.
type Options struct {
	Trail string // trail.engine; empty: off, and then without console
	Ack   string // log.ack; empty: fdatasync
	Keep  int64  // log.keepBytes; 0: no limit
	Data  string // a .tar.gz whose folder data is there before the first start; what is in it is kept for long
	Extra string // YAML lines added to the configuration
	// Before is called before the first start, with the name of the configuration; may be nil
	Before func(conf string)
}

// Start runs a single node; it ends with the test.
func Start(t testing.TB, o Options) *Process {
	t.Helper()
	p := &Process{t: t, Dir: t.TempDir(), NameServer: freeAddr(t), Broker: freeAddr(t), GRPC: freeAddr(t),
		Console: freeAddr(t)}
	roles := "[namesrv, broker, console]"
	if o.Trail == "" {
		o.Trail, roles = "off", "[namesrv, broker]"
	}
	if o.Ack == "" {
		o.Ack = "fdatasync"
	}
	p.conf = filepath.Join(p.Dir, "contrail.yaml")
	vip, keep := ", vipChannel: false", ""
	if o.Data != "" {
		vip, keep = "", ", keepFor: 87600h" // the first release knows no other settings
		out, err := exec.Command("tar", "xzf", o.Data, "-C", p.Dir).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", o.Data, err, out)
		}
	}
	text := fmt.Sprintf("dir: %s\nroles: %s\nnameServer: {listen: %q}\nremoting: {listen: %q, advertise: %q%s}\ngrpc: {listen: %q}\nconsole: {listen: %q}\nlog: {ack: %s, segmentBytes: 33554432, keepBytes: %d%s}\ntrail: {engine: %q%s}\n%s",
		filepath.Join(p.Dir, "data"), roles, p.NameServer, p.Broker, p.Broker, vip, p.GRPC, p.Console, o.Ack, o.Keep,
		keep, o.Trail, keep, o.Extra)
	if err := os.WriteFile(p.conf, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	var err error
	p.log, err = os.Create(filepath.Join(p.Dir, "contrail.log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.end)
	if o.Before != nil {
		o.Before(p.conf)
	}
	p.Run()
	return p
}

func (p *Process) end() {
	p.Kill()
	awaitOrphans(p.Dir)
	p.log.Close()
	if p.t.Failed() {
		p.t.Logf("the broker wrote:\n%s", p.Log())
	}
}

// Run starts the process again and waits until the broker accepts.
func (p *Process) Run() {
	p.t.Helper()
	p.cmd = exec.Command(Binary(p.t), "serve", "--config", p.conf)
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	p.cmd.SysProcAttr = child.Bound()
	if err := p.cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	for end := time.Now().Add(60 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		c, err := net.Dial("tcp", p.Broker)
		if err == nil {
			c.Close()
			return
		}
		if time.Now().After(end) {
			p.t.Fatalf("the broker does not accept: %v\n%s", err, p.Log())
		}
	}
}

// Kill is kill -9.
func (p *Process) Kill() {
	if p.cmd == nil {
		return
	}
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait()
	p.cmd = nil
}

// awaitOrphans waits until what a killed node had started is gone, too: the trail's engine writes into dir, which the
// test removes, until the kernel has ended it.
func awaitOrphans(dir string) {
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		names, _ := filepath.Glob("/proc/[0-9]*/environ") // the engine learns its folder there
		if !slices.ContainsFunc(names, func(name string) bool {
			b, _ := os.ReadFile(name) // empty when the process ended meanwhile
			return bytes.Contains(b, []byte(dir))
		}) {
			return
		}
	}
}

// Stop is an orderly end; the exit code must be 0.
func (p *Process) Stop() {
	p.t.Helper()
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	if err := p.cmd.Wait(); err != nil {
		p.t.Fatalf("orderly stop: %v\n%s", err, p.Log())
	}
	p.cmd = nil
}

// Pid is the process id.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Log is the end of what the process wrote.
func (p *Process) Log() string {
	b, _ := os.ReadFile(p.log.Name())
	return string(b[max(0, len(b)-8000):])
}

// nextPort is where this process looks for a free port next. The kernel gives ports from 32768 on to whoever asks for
// any: what is free there now need not be when a node starts.
var nextPort atomic.Int32

const (
	portsFrom = 11000
	portsTo   = 32000
	portsStep = 4 // a broker also takes the port two below its own
)

func freeAddr(t testing.TB) string {
	t.Helper()
	nextPort.CompareAndSwap(0, portsFrom+rand.Int32N(portsTo-portsFrom))
	for range (portsTo - portsFrom) / portsStep {
		port := portsFrom + (nextPort.Add(portsStep)-portsFrom)%(portsTo-portsFrom)
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			defer l.Close()
			return l.Addr().String()
		}
	}
	t.Fatalf("no port from %d to %d is free", portsFrom, portsTo)
	return ""
}

// Client runs an official client's program; it must end well.
func Client(t testing.TB, patience time.Duration, name string, args ...string) {
	t.Helper()
	began := time.Now()
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = child.Bound()
	timer := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() })
	out, err := cmd.CombinedOutput()
	timer.Stop()
	if err != nil {
		t.Fatalf("%s after %s: %v\n%s", strings.Join(args, " "), time.Since(began).Round(time.Millisecond), err,
			out[max(0, len(out)-8000):])
	}
	t.Logf("%s: %v", args[len(args)-2], time.Since(began).Round(100*time.Millisecond)) // the scenario
}
