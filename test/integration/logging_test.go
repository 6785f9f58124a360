//go:build integration

package integration

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// Every line that a node prints is JSON, including the errors that prevent its start.
func TestJSONLogs(t *testing.T) {
	t.Parallel()
	dir, console := t.TempDir(), testenv.FreeAddr(t)
	serve := func(flags ...string) (*exec.Cmd, *bytes.Buffer) {
		args := []string{"serve", "--dir", dir, "--trail", "off", "--console", console}
		for _, port := range []string{"nameServer", "remoting", "grpc"} {
			args = append(args, "--set", port+".listen="+testenv.FreeAddr(t))
		}
		cmd, out := exec.CommandContext(t.Context(), harness.Binary(t), append(args, flags...)...), new(bytes.Buffer)
		cmd.Env = append(os.Environ(), "CONTRAIL_LOGGING_FORMAT=json", "CONTRAIL_REMOTING_VIP_CHANNEL=false")
		cmd.Stdout, cmd.Stderr = out, out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return cmd, out
	}
	levels := func(out *bytes.Buffer) map[string]int {
		counts := map[string]int{}
		for text := range strings.Lines(out.String()) {
			var line struct{ Time, Level, Msg string }
			if err := json.Unmarshal([]byte(text), &line); err != nil || line.Time == "" || line.Msg == "" {
				t.Errorf("not a JSON log line: %s", text)
			}
			counts[line.Level]++
		}
		return counts
	}
	node, out := serve()
	testenv.Await(t, "the node", func() error { _, err := harness.Get(console, "/readyz"); return err })
	// With a valid setting, the start fails because the directory is in use.
	for _, setting := range []string{"log.keepFro=3d", "logging.level=error"} {
		second, out := serve("--set", setting)
		err := second.Wait()
		if got := levels(out); err == nil || len(got) != 1 || got["ERROR"] == 0 {
			t.Errorf("%s: got %v and %s, want only errors", setting, err, out)
		}
	}
	_ = node.Process.Signal(os.Interrupt)
	if err := node.Wait(); err != nil || levels(out)["INFO"] == 0 {
		t.Errorf("got %v and %s, want a clean stop and lines of level INFO", err, out)
	}
}
