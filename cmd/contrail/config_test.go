package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// The output of "config check" shows the effective settings and no secrets.
func TestConfigCheck(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for budget, want := range map[string]bool{"600MiB": true, "1GiB": false} {
		write("memoryBytes: " + budget)
		out, err := runCommand("config", "check", file)
		if err != nil || !strings.Contains(out, budget+" (memoryBytes)") || strings.Contains(out, config.OvercommittedAdvice) != want {
			t.Errorf("%s: got %s, %v", budget, out, err)
		}
	}
	write("dir: /srv/data\naccess.mode: off\nlog: {keepFor: 10d, segmentBytes: 64MiB}\ntrail: {engine: 'clickhouse://me:hidden@ch:8123/x'}\nremoting: {advertise: '10.0.0.5:10911'}\n")
	out, err := runCommand("config", "check", file)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"stores its data in /srv/data", "which clients dial as 10.0.0.5:10911", "keeps it for 240h",
		"in ClickHouse at ch:8123",
		"log.keepFor", "log.segmentBytes", "64MiB", "(default 128MiB)",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in\n%s", want, out)
		}
	}
	if strings.Contains(out, "hidden") {
		t.Errorf("the password is shown:\n%s", out)
	}

	for text, want := range map[string]string{
		"console.listen: ':8080'":   `add the line "access.mode: off"`,
		"keepfor: 3d":               "did you mean log.keepFor?",
		"log: {segmentBytes: 1MiB}": "log.segmentBytes 1048576: must be between 33554432",
		"replication: {id: 1, keyFile: /none, nodes: [{id: 1, listen: '127.0.0.1:1', nameServer: '127.0.0.1:2', brokers: {b: '127.0.0.1:3'}}]}": "would not start on this machine: replication.keyFile",
	} {
		write(text)
		if _, err := runCommand("config", "check", file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// By default systemd stops restarting a service that exits five times in ten seconds. Kubernetes'
// runAsNonRoot requires a numeric user ID.
func TestServiceUnitAndImage(t *testing.T) {
	unit, err := os.ReadFile("../../deploy/server/contrail.service")
	if err != nil {
		t.Fatal(err)
	}
	head, service, _ := strings.Cut(string(unit), "[Service]")
	if !strings.Contains(head, "\nStartLimitIntervalSec=0\n") || !strings.Contains(service, "\nRestart=always\n") {
		t.Error("the unit does not make systemd restart the service indefinitely")
	}
	image, err := os.ReadFile("../../deploy/server/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	sample, err := config.Load("../../deploy/server/node.yaml")
	if err != nil || sample.Access.Mode != "enforce" || !strings.Contains(string(image), `\naccess.mode: enforce\n`) {
		t.Errorf("the package and the image must enforce access control: %v", err)
	}
	if !regexp.MustCompile(`(?m)^USER \d+:\d+$`).Match(image) {
		t.Error("the image's user is not numeric")
	}
}

func TestConfigCheckShowsSources(t *testing.T) {
	t.Setenv("CONTRAIL_LOG_KEEP_FOR", "10d")
	t.Setenv("CONTRAIL_TELEMETRY_ENDPOINT", "http://127.0.0.1:1")
	t.Setenv("CONTRAIL_TELEMETRY_HEADERS", "{token: hunter2}")
	out, err := runCommand("config", "check", "--all", "--set", "console.hosts=a,b", "--trail", "off")
	for _, row := range []string{`log.keepFor +240h.* CONTRAIL_LOG_KEEP_FOR `, `console.hosts +a, b.* --set `, `trail.engine +off.* --trail `,
		`alerts.pageURL +none +default +CONTRAIL_ALERTS_PAGE_URL`} {
		if err != nil || !regexp.MustCompile(row).MatchString(out) || strings.Contains(out, "hunter2") {
			t.Fatalf("want %s and no secret: %v\n%s", row, err, out)
		}
	}
	t.Setenv("CONTRAIL_ACESS_MODE", "enforce")
	if _, err := runCommand("config", "check"); err == nil || !strings.Contains(err.Error(), "CONTRAIL_ACCESS_MODE") {
		t.Errorf("a misspelled variable: %v", err)
	}
}

func TestConfigCheckValidatesDefinitions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "topics.yaml")
	for text, valid := range map[string]bool{
		"topics: [{name: a, type: FIFO, keepFor: 1d, brokerGroups: [x], team: t}]\ngroups: [{name: a}]\nusers: [{name: u}]": true,
		"topics: [{name: a, queus: 1}]":   false,
		"topics: [{name: a, queues: 0}]":  false,
		"topics: [{name: a}, {name: a}]":  false,
		"groups: [{name: a, runbook: x}]": false,
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := runCommand("config", "check", "--set", "definitionsFile="+file); valid != (err == nil) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
