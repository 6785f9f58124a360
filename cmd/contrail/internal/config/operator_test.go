package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func load(t *testing.T, text string) Config {
	t.Helper()
	file := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(file)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

const twoNodes = `replication: {id: 1, nodes: [
  {id: 1, listen: "10.0.0.1:7000", nameServer: "10.0.0.1:9876", brokers: {a: "10.0.0.1:10913"}},
  {id: 2, listen: "10.0.0.2:7000", nameServer: "10.0.0.2:9876", brokers: {a: "10.0.0.2:20911"}}]}`

func TestCheckRejectsWhatANodeCannotStartWith(t *testing.T) {
	for text, want := range map[string]string{
		"console.listen: 8080":                                               `invalid console.listen "8080"`,
		"console.listen: http://127.0.0.1:8080":                              "invalid console.listen",
		"console.listen: 127.0.0.1：8080":                                     "invalid console.listen",
		"nameServer.listen: :80800":                                          "invalid nameServer.listen",
		"grpc.listen: 127.0.0.300:8081":                                      "invalid grpc.listen",
		"grpc.listen: :8080":                                                 "console.listen (127.0.0.1:8080) and grpc.listen (:8080) use the same port",
		"alerts.receivers: [{type: webhook, url: 'http://h', language: fr}]": `invalid language "fr"`,
		"debug.listen: :6060":                                                "not loopback",
		"trail.keepFor: 10m":                                                 "keepFor 10m0s: must be at least 1h",
		"trail.engine: clickhouse://h:1/a-b":                                 `database "a-b"`,
		"trail.engine: clickhouse://u:a@b/c@h":                               "%2F",
		twoNodes:                                                             "no cluster key",
		"roles: [namesrv]\naccess.mode: off\nconsole.listen: 80":             "", // unused
		"trail.engine: clickhouse://h:1/db?cluster=eu-west.1":                "",
	} {
		c := load(t, text)
		if err := c.Check(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestMisreadSettingsWarnButStart(t *testing.T) {
	for text, want := range map[string]string{
		"\naccess.mode:":                       "line 2: access.mode has no value, so the node serves only this machine",
		"log:\n  keepFor: # 7d":                "log.keepFor has no value",
		"dir: $HOME/data":                      `dir: "$HOME/data" is used literally`,
		"access.mode: off\nconsole.listen: ''": "has no port",
		"nameServer.addresses: ns":             "nameServer.addresses",
		"log:\ngrpc.advertise:":                "", // blank is the default
	} {
		c := load(t, text)
		got := strings.Join(c.Warnings(), "\n")
		if err := c.Check(); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestTildeIsHomeUnlessDataIsAlreadyThere(t *testing.T) {
	t.Setenv("HOME", "/home/mq")
	t.Chdir(t.TempDir())
	if c := load(t, "dir: ~/data"); c.Dir != "/home/mq/data" || len(c.Warnings()) > 0 {
		t.Errorf("dir = %s, warnings %v", c.Dir, c.Warnings())
	}
	if err := os.MkdirAll("~/data", 0o700); err != nil {
		t.Fatal(err)
	}
	if c := load(t, "dir: ~/data"); c.Dir != "~/data" || len(c.Warnings()) != 1 {
		t.Errorf("with data from an earlier release: dir = %s, warnings %v", c.Dir, c.Warnings())
	}
}

func TestSecretsFromWindowsAndPipes(t *testing.T) {
	for _, content := range []string{"sé", "\ufeffsé\r\n", "\xff\xfes\x00\xe9\x00\r\x00\n\x00", "\xfe\xff\x00s\x00\xe9"} {
		pipe := filepath.Join(t.TempDir(), "secret")
		if err := syscall.Mkfifo(pipe, 0o600); err != nil {
			t.Fatal(err)
		}
		go func() { _ = os.WriteFile(pipe, []byte(content), 0o600) }()
		if got, err := ReadSecret(pipe); err != nil || got != "sé" {
			t.Errorf("%q is read as %q, %v", content, got, err)
		}
	}
	if _, err := ReadSecret("/dev/zero"); err == nil || !strings.Contains(err.Error(), "4096") {
		t.Errorf("an endless file: %v", err)
	}
}

func TestSecretsInURLsAreNotShown(t *testing.T) {
	for text, want := range map[string]string{
		"clickhouse://u:SECRET@a:1,b:2/db?cluster=c": "clickhouse://u:xxxxx@a:1,b:2/db?cluster=c",
		"clickhouse://h/db?user=u&password=SECRET":   "clickhouse://h/db?user=u&password=xxxxx",
		"clickhouse://h/db?user=u;password=SECRET":   "clickhouse://h/db?user=xxxxx",
		"clickhouse://h/db?user=u:SECRET":            "clickhouse://h/db?user=xxxxx",
		"clickhouse://h/db?user=u%26pwd%3DSECRET":    "clickhouse://h/db?user=xxxxx",
		"clickhouse://h/db?password=SEC&RET==":       "clickhouse://h/db?password=xxxxx&xxxxx",
		"clickhouse://u:SECRET@h/db#ops@example.com": "clickhouse://xxxxx",
		"clickhouse://h/db;password=SECRET":          "clickhouse://xxxxx",
		"clickhouse://h:1;pwd=SEC@RET/db":            "clickhouse://xxxxx",
		"s3://b/env=a?endpoint=http://h:1":           "s3://b/env=a?endpoint=http://h:1",
		"clickhouse://h/db#password=SECRET":          "clickhouse://h/db#password=xxxxx",
		"clickhouse://h/db?password=SEC&RET":         "clickhouse://h/db?password=xxxxx&xxxxx",
		"clickhouse://h/db?password=SEC@RET":         "clickhouse://xxxxx",
		"clickhouse://u:p@ss/SECRET@h/db":            "clickhouse://u:xxxxx@h/db",
		"https://SECRET@h/v1?token=SECRET":           "https://xxxxx@h/v1?token=xxxxx",
	} {
		c := Default()
		c.Trail.Engine = text
		if got := Differences(c, Default())[0].Value; got != want || Redact(got) != got {
			t.Errorf("%s is shown as %s, want %s", text, got, want)
		}
	}
	o, err := ClickHouseAddress("clickhouse://h/db?user=u&password=p@ss")
	if err != nil || o.User != "u" || o.Password != "p@ss" {
		t.Errorf("credentials in the query: %+v, %v", o, err)
	}
}

func TestReservedAddressesCoverAllNodes(t *testing.T) {
	c := load(t, twoNodes)
	for _, addr := range []string{"10.0.0.2:20911", "10.0.0.2:7000", "127.0.0.1:8080", ":10911"} {
		if !slices.Contains(c.ReservedAddresses(), addr) {
			t.Errorf("%s is missing from %v", addr, c.ReservedAddresses())
		}
	}
}

func TestAnExplicitVIPChannelMayTakeADefaultPort(t *testing.T) {
	c := load(t, "remoting: {listen: ':10913', vipChannel: true}")
	if slices.Contains(c.ReservedAddresses(), ":10911") {
		t.Errorf("reserved: %v", c.ReservedAddresses())
	}
}

func TestFullNamesOfAlertRules(t *testing.T) {
	c := load(t, "alerts.rules.group-late.threshold: 15m")
	if got := c.Alerts.Rules["group-late"].Threshold; got == nil || *got != 900 {
		t.Errorf("threshold %v", got)
	}
}
