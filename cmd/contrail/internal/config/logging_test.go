package config

import (
	"bytes"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestLoggingAndShutdownLimits(t *testing.T) {
	for arg, valid := range map[string]bool{
		"logging.level=WARNING": true, "logging.level=loud": false, "logging.format=JSON": true, "logging.format=xml": false,
		"shutdown.drainFor=0": true, "shutdown.drainFor=10m": true, "shutdown.drainFor=601s": false, "shutdown.drainFor=-1s": false,
	} {
		c := Default()
		name, value, _ := strings.Cut(arg, "=")
		err := c.Override([]string{Variable(name) + "=" + value})
		if err == nil {
			err = c.Check()
		}
		if (err == nil) != valid {
			t.Errorf("%s: got %v, want valid=%t", arg, err, valid)
		}
	}
}

func TestJSONLogger(t *testing.T) {
	var out bytes.Buffer
	log := Logging{Level: "warn", Format: "json"}.Logger(&out)
	log.Info("below the level")
	log.Warn("slow", "peer", &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 80}, "took", time.Second, "count", 3)
	type line struct {
		Level, Msg, Peer, Took string
		Count                  int
	}
	var got line
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got != (line{"WARN", "slow", "10.0.0.1:80", "1s", 3}) {
		t.Errorf("got %s, %v", &out, err)
	}
}

func TestSalvageLogging(t *testing.T) {
	path := filepath.Join(t.TempDir(), "contrail.yaml")
	for text, environ := range map[string][]string{
		"log: {keepFor: soon}\nlogging: {format: json}": nil,
		"typo: 1\nlogging.format: json":                 nil,
		"{not YAML":                                     {"CONTRAIL_LOGGING_FORMAT=json"},
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if !SalvageLogging(path, environ).JSON() {
			t.Errorf("%q with %q: the format is not JSON", text, environ)
		}
	}
}
