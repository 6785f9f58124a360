//go:build integration

package dev

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// A run is one call of contrail dev, with a separate temporary directory.
type run struct {
	*exec.Cmd
	tmp    string
	output bytes.Buffer
}

// newRun prepares contrail dev with a shell script as its command. The script finds the programs in variables.
func newRun(t testing.TB, script string, flags ...string) *run {
	tmp, err := os.MkdirTemp("", "dev") // shorter than t.TempDir, so that the engine's sockets fit into it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(tmp) })
	r := &run{tmp: tmp}
	r.Cmd = exec.Command(harness.Binary(t), append(append([]string{"dev"}, flags...), "--", "bash", "-euc", script)...)
	r.Env = append(os.Environ(), "TMPDIR="+r.tmp, "contrail="+harness.Binary(t), "stager="+harness.GoClient(t, "stager"),
		"grpcclient="+harness.GoClient(t, "grpcclient"), "work="+t.TempDir())
	r.Args[len(r.Args)-1] = "export HOME=$work TMPDIR=$work; cd $work\n" + script // the clients write logs there
	r.Stdout, r.Stderr = &r.output, &r.output
	return r
}

// finish waits for the run's end, checks its status, and checks that it has left no directory. It returns the output.
func (r *run) finish(t testing.TB, status int) string {
	t.Helper()
	if r.Process == nil {
		if err := r.Start(); err != nil {
			t.Fatal(err)
		}
	}
	_ = r.Wait()
	if got := r.ProcessState.ExitCode(); got != status {
		t.Fatalf("the status is %d, want %d:\n%s", got, status, &r.output)
	}
	if left, _ := os.ReadDir(r.tmp); len(left) > 0 {
		t.Errorf("the run has left %v", left)
	}
	return r.output.String()
}

func mustMatch(t *testing.T, output string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(output) {
			t.Errorf("the output does not match %q:\n%s", p, output)
		}
	}
}

// The runs of these tests overlap, as those of a build do.

func TestTopicsOfEveryTypeAppear(t *testing.T) {
	for _, scenario := range []string{"priorities", "transactions", "lite"} {
		t.Run(scenario, func(t *testing.T) {
			t.Parallel()
			newRun(t, `$grpcclient $ROCKETMQ_ENDPOINTS `+scenario+` a-`, "--fast", "--set=grpc.pollMax=1s").finish(t, 0)
		})
	}
}

func TestAnOrdinaryFirstMessageLeavesItsTopicMixed(t *testing.T) {
	java := harness.Java(t, "grpcjava", "5.1.0").Command(t, "contrail.FirstUse")
	t.Parallel()
	output := newRun(t, "'"+strings.Join(java, "' '")+`'
		$contrail produce by-broker hello
		$contrail produce by-route hello --name-server $NAMESRV_ADDR
		if $contrail topic show only-shown; then exit 9; fi
		$contrail topic list`).finish(t, 0)
	for _, topic := range []string{"plain", "ordered", "delayed", "by-broker", "by-route"} {
		mustMatch(t, output, `(?m)^`+topic+` .* MIXED,`)
	}
}

func TestNoTopicAppearsWithoutAutomaticCreation(t *testing.T) {
	t.Parallel()
	newRun(t, `if $contrail produce by-broker hello; then exit 8; fi
		if $contrail produce by-route hello --name-server $NAMESRV_ADDR; then exit 9; fi
		$contrail topic create orders && $contrail produce orders hello`, "--set=log.autoCreateTopic=false", "--set=log.createOnLookup=false").finish(t, 0)
}

func TestAConsumerThatStartsFirstNeedsNoRoutePoll(t *testing.T) {
	t.Parallel()
	// Clients poll for routes every 30 s, so the wait would time out if the topic or the retry topic had been missing.
	output := newRun(t, `
		$stager consume topic=orders group=billing fail=bad ns=$NAMESRV_ADDR &
		until $contrail group show billing > /dev/null 2>&1; do sleep 0.05; done
		$stager produce topic=orders key=good ns=$NAMESRV_ADDR + produce topic=orders key=bad instance=b ns=$NAMESRV_ADDR
		$contrail wait good-0 --group billing --timeout 20s
		$contrail wait bad-0 --group billing --for dead-letter --timeout 20s --output json`, "--fast", "--strict").finish(t, 1)
	mustMatch(t, output, `"attempts":17`, `dead letters:\n +1 +orders in billing +bad-0`, `--strict`)
}

func TestAWaitExplainsItsFailure(t *testing.T) {
	t.Parallel()
	output := newRun(t, `
		$stager consume topic=orders group=billing retries=0 fail=bad tags=paid ns=$NAMESRV_ADDR &
		for k in good:paid bad:paid new:new; do $stager produce topic=orders key=${k%:*} tag=${k#*:} ns=$NAMESRV_ADDR; done
		fails() { if $contrail wait "$@"; then exit 9; fi; }
		fails bad-0 --group billing --timeout 5m
		fails good-0 --group billing --for DEAD_LETTER --timeout 5m
		fails new-0 --group billing --timeout 1s
		fails good-0 --group biling --timeout 0s
		fails absent --group billing --timeout 1s
		curl -s --noproxy '*' -w '%{http_code}\n' "$CONTRAIL_SERVER/api/v1/keys/bad-0/wait?group=billing"
		curl -s --noproxy '*' -w '%{http_code}\n' "$CONTRAIL_SERVER/api/v1/keys/bad-0/wait?group=billing&timeout=30"`).finish(t, 0)
	mustMatch(t, output, `another outcome.*dead letter`, `another outcome.*consumed`, `within 1s.*tag filter`, `"biling" does not subscribe`,
		`no message has the key "absent"`, `(?m)^409$`, `(?m)^400$`)
}

func TestTheReportNamesWhatWentUnread(t *testing.T) {
	t.Parallel()
	output := newRun(t, `
		$stager consume topic=orders group=billing tags=paid ns=$NAMESRV_ADDR + consume topic=orders group=mailer tags=new instance=m ns=$NAMESRV_ADDR &
		for tag in paid new payed; do $stager produce topic=orders key=$tag tag=$tag ns=$NAMESRV_ADDR; done
		$stager produce topic=ordres count=2 ns=$NAMESRV_ADDR
		if $contrail produce orders hello --key odd --delay 400d; then exit 9; fi
		$contrail wait paid-0 --group billing
		$contrail wait new-0 --group mailer
		exit 7`, "--strict").finish(t, 7)
	mustMatch(t, output, `1 +orders +payed-0 +\w.* billing; .* mailer\n`, `2 +ordres .* orders\n`, `rejected sends:\n +1 +orders +odd `)
	if strings.Contains(output[strings.Index(output, "no group received"):], "paid-0") {
		t.Errorf("a message that one group has received is listed:\n%s", output)
	}
}

func TestACleanRunPassesAndIgnoresAnotherNodesSettings(t *testing.T) {
	t.Parallel()
	kept := t.TempDir()
	r := newRun(t, `[ -z "${CONTRAIL_API_TOKEN:-}" ]; [ "$OTEL_BSP_SCHEDULE_DELAY" = 7 ]; [ "$ROCKETMQ_NAMESERVER" = "$NAMESRV_ADDR" ]
		[ "$OTEL_EXPORTER_OTLP_LOGS_ENDPOINT" = "$OTEL_EXPORTER_OTLP_ENDPOINT/v1/logs" ]
		[ -z "$(env | grep -e elsewhere -e 'PROTOCOL=grpc' -e OTEL_GO_X_OBSERVABILITY)" ]
		$contrail produce orders hello; $contrail consume orders --group billing --count 1`, "--strict")
	for _, name := range []string{"TRACES_ENDPOINT", "LOGS_ENDPOINT", "HEADERS", "TRACES_HEADERS", "LOGS_CLIENT_KEY"} {
		r.Env = append(r.Env, "OTEL_EXPORTER_OTLP_"+name+"=elsewhere")
	}
	r.Env = append(r.Env, "OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=grpc")
	r.Env = append(r.Env, "CONTRAIL_DIR="+kept, "CONTRAIL_API_TOKEN=x", "OTEL_BSP_SCHEDULE_DELAY=7", "ROCKETMQ_NAMESERVER=192.0.2.1:9876")
	r.finish(t, 0)
	if used, err := os.ReadDir(kept); err != nil || len(used) > 0 {
		t.Errorf("the directory in CONTRAIL_DIR has %v: %v", used, err)
	}
}

func TestNothingOutlivesARun(t *testing.T) {
	for name, signal := range map[string]syscall.Signal{"end": 0, "SIGINT": syscall.SIGINT, "SIGTERM": syscall.SIGTERM, "SIGHUP": syscall.SIGHUP,
		"SIGKILL": syscall.SIGKILL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pidFile := filepath.Join(t.TempDir(), "pid")
			script := fmt.Sprintf("sleep 600 & echo $! > %s; wait", pidFile)
			switch signal {
			case 0:
				script = strings.TrimSuffix(script, "wait")
			case syscall.SIGKILL: // only the command itself can be tied to its parent
				script = fmt.Sprintf("echo $$ > %s; exec sleep 600", pidFile)
			}
			r := newRun(t, script)
			if err := r.Start(); err != nil {
				t.Fatal(err)
			}
			var pid int
			testenv.Await(t, "the command", func() (err error) {
				text, _ := os.ReadFile(pidFile)
				pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
				return err
			})
			_ = r.Process.Signal(signal)
			switch signal {
			case 0:
				r.finish(t, 0)
			case syscall.SIGKILL:
				_ = r.Wait()
				owners, _ := filepath.Glob(filepath.Join(r.tmp, "*", "owner"))
				_ = os.Chtimes(owners[0], time.Time{}, time.Now().Add(-time.Minute))
				next := newRun(t, "true")
				next.tmp, next.Env = r.tmp, append(next.Env, "TMPDIR="+r.tmp)
				next.finish(t, 0)
			default:
				r.finish(t, 128+int(syscall.SIGTERM))
			}
			testenv.Await(t, "the end of all processes", func() error { return errors.Join(hasEnded(pid), noneUses(r.tmp)) })
		})
	}
}

func TestNothingOutlivesARunOnATerminal(t *testing.T) {
	t.Parallel()
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	r := newRun(t, `[ -t 0 ]; sleep 600 > /dev/null 2>&1 &`)
	r.Stdin = terminal
	r.finish(t, 0)
	testenv.Await(t, "the end of the command's child", func() error { return noneUses(fmt.Sprint("_CONTRAIL_DEV_PID=", r.Process.Pid, "\x00")) })
}

func TestARunCleansUpAfterItsOutputIsClosed(t *testing.T) {
	t.Parallel()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	reader.Close()
	r := newRun(t, "true", "--set=trail.engine=off")
	r.Stdout, r.Stderr = writer, writer
	r.finish(t, 0)
}

func hasEnded(pid int) error {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // empty for a zombie too
	return harness.Unless(len(line) == 0, "process %d still runs", pid)
}

// noneUses returns an error if a process, such as the engine, has inherited a run's temporary directory.
func noneUses(tmp string) error {
	environments, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, name := range environments {
		if text, _ := os.ReadFile(name); bytes.Contains(text, []byte(tmp)) {
			return fmt.Errorf("%s still runs", filepath.Dir(name))
		}
	}
	return nil
}

func TestKeepOpenLeavesTheConsoleRunning(t *testing.T) {
	t.Parallel()
	address := filepath.Join(t.TempDir(), "address")
	r := newRun(t, fmt.Sprintf(`echo $$ ${CONTRAIL_SERVER#http://} > %s; exit 3`, address), "--keep-open")
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	testenv.Await(t, "the console after the command's end", func() error {
		var pid int
		var console string
		text, _ := os.ReadFile(address)
		if _, err := fmt.Sscan(string(text), &pid, &console); err != nil {
			return err
		}
		var status struct{ StoreUp bool }
		err := errors.Join(hasEnded(pid), harness.API(console, "/trail", &status))
		return errors.Join(err, harness.Unless(status.StoreUp, "the trail is not up"))
	})
	_ = r.Process.Signal(os.Interrupt)
	r.finish(t, 3)
}
