package starts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func TestConfineNeverCutsOffClients(t *testing.T) {
	confined := config.Default()
	confined.Confine()
	bare := map[string]string{}
	for _, s := range config.Differences(confined, config.Default()) {
		bare[s.Name] = s.Value
	}
	started := func(settings map[string]string) func(string) error {
		return func(dir string) error {
			return statefile.Write(vfs.OS{}, filepath.Join(dir, startedFile), lastStart{Settings: settings})
		}
	}
	for name, before := range map[string]struct {
		write func(dir string) error
		open  bool
	}{
		"nothing":        {func(string) error { return nil }, false},
		"a bare start":   {started(bare), false},
		"a damaged file": {func(dir string) error { return os.WriteFile(filepath.Join(dir, startedFile), []byte("{"), 0o600) }, false},
		"loopback without gRPC": {started(map[string]string{"nameServer.listen": "localhost:1", "remoting.listen": "127.0.0.1:2",
			"grpc.listen": "none"}), false},
		"a bare start of 0.7.0": {started(nil), true},
		"one open port":         {started(map[string]string{"nameServer.listen": "127.0.0.1:1", "remoting.listen": "127.0.0.1:2"}), true},
		"0.1.0": {func(dir string) error {
			return os.MkdirAll(filepath.Join(dir, "broker-a", "clients.json"), 0o700)
		}, true},
	} {
		c := config.Default()
		c.Dir = t.TempDir()
		if err := before.write(c.Dir); err != nil {
			t.Fatal(err)
		}
		withMode := c
		withMode.Access.Mode = "off"
		if err := Confine(&c); (err != nil) != before.open || err != nil && !strings.Contains(err.Error(), `"access.mode: off"`) {
			t.Errorf("after %s: got %v", name, err)
		}
		if err := Confine(&withMode); err != nil || withMode.Remoting.Listen != ":10911" {
			t.Errorf("after %s, with a mode: got %v and %s", name, err, withMode.Remoting.Listen)
		}
	}
}
