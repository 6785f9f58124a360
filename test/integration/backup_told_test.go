package integration

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

// TestABackupTellsHowItEnded: the node's metrics have no backup before the first one, and know the last one that was
// whole and the last one that failed.
func TestABackupTellsHowItEnded(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	p := Start(t, Options{Trail: "off"})
	told := func(what string) string {
		t.Helper()
		r, err := http.Get("http://" + p.Console + "/metrics")
		for end := time.Now().Add(time.Minute); err != nil &&
			time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			r, err = http.Get("http://" + p.Console + "/metrics") // the console starts last
		}
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		if err != nil || r.StatusCode != http.StatusOK {
			t.Fatalf("%s %v", r.Status, err)
		}
		m := regexp.MustCompile(`(?m)^contrail_backup_last_` + what +
			`_timestamp_seconds\{.*\} (\S+)$`).FindSubmatch(body)
		if m == nil {
			return ""
		}
		return string(m[1])
	}
	run := func(args ...string) error {
		out, err := exec.Command(Binary(t), append(args, "--broker", p.Broker)...).CombinedOutput()
		t.Logf("%v: %v\n%s", args, err, out)
		return err
	}
	if got := told("success") + told("failure"); got != "" {
		t.Errorf("before the first backup: %s", got)
	}
	if err := run("topic", "create", "orders"); err != nil {
		t.Fatal(err)
	}
	if err := run("backup", filepath.Join(t.TempDir(), "good"), "--without-trail"); err != nil {
		t.Fatal(err)
	}
	success := told("success")
	if success == "" || told("failure") != "" {
		t.Errorf("after a backup: success %q, failure %q", success, told("failure"))
	}
	bad := t.TempDir() // its folder of backups is a file
	if err := os.WriteFile(filepath.Join(bad, "backups"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := run("backup", bad, "--without-trail"); err == nil {
		t.Fatal("a backup into a place that takes none succeeded")
	}
	failure := told("failure")
	if failure == "" || told("success") != success {
		t.Errorf("after a failed backup: success %q (was %q), failure %q", told("success"), success, failure)
	}
	p.Kill()
	p.Run()
	if told("success") != success || told("failure") != failure {
		t.Errorf("after a restart: success %q, failure %q; before %q, %q", told("success"), told("failure"), success,
			failure)
	}
}
