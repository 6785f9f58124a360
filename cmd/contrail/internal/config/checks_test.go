package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestConfigurationNamesWhatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		"clutser: x":                                 "clutser",
		"roles: [brocker]":                           `roles: "brocker"; possible are namesrv, broker, console`,
		"roles: [console]":                           "console needs broker",
		"roles: []":                                  "roles: none",
		"log: {ack: maybe}":                          `log.ack: "maybe"; possible are fdatasync, page-cache`,
		"trail: {memoryBytes: 1}":                    "trail.memoryBytes: 1; from 536870912",
		"log: {maxMessageBytes: 5}":                  "log.maxMessageBytes: 5; from 1024",
		"log: {pullMessages: 500}":                   "log.pullMessages: 500; from 1 to 160",
		"log: {segmentBytes: 1}":                     "log.segmentBytes: 1; from 33554432",
		"log: {keepFor: 3 moons}":                    `line 1: log.keepFor: "3 moons" is not a duration such as 72h, 3d or 90s`,
		"keepfor: 3d":                                "line 1: keepfor: no such setting, did you mean log.keepFor?",
		"log: {keepFor: -72h}":                       "log.keepFor: -72h0m0s; from 1m0s on",
		"log: {keepFor: 0s}":                         "log.keepFor: 0s; from 1m0s on",
		"grpc: {invisibleMin: 2h, invisibleMax: 1h}": "grpc.invisibleMin: 2h0m0s; from 0s to invisibleMax (1h0m0s)",
		"grpc: {invisibleMax: 400d}":                 "grpc.invisibleMax: 9600h0m0s; from 1s to 365d are possible",
		"grpc: {pollMax: 5m}":                        "grpc.pollMax: 5m0s; from 1s to 2m0s are possible",
		"grpc: {receiveMax: 64}":                     "grpc.receiveMax: 64; from 1 to 32 are possible",
		"log: {keepBytes: -1}":                       "log.keepBytes: -1; 0 (no limit) or from 268435456 on",
		"log: {keepBytes: 1000}":                     "log.keepBytes: 1000; 0 (no limit) or from 268435456 on",
		"trail: {replicas: 3}":                       "invalid trail.replicas 3",
		"trail: {standbyNode: 2}":                    "invalid trail.standbyNode 2",
		"trail: {keepFor: -1h}":                      "trail.keepFor: -1h0m0s; from 1m0s on",
		"broker: a/b":                                `broker: "a/b"`,
		"trail: {engine: 'mysql://x'}":               "possible are embedded, off, clickhouse://",
		"remoting: {advertise: nowhere}":             `remoting.advertise: "nowhere" is not ip:port`,
		"console: {traceURL: 'http://t/trace'}":      "console.traceURL: \"http://t/trace\"; possible is an address with {traceId} in it",
		"console: {traceURL: 't/{traceId}'}":         "console.traceURL",

		"telemetry: {endpoint: 'here:4317'}":                     `telemetry.endpoint: "here:4317" must have the form http://host:port or https://host:port`,
		"telemetry: {protocol: udp}":                             `telemetry.protocol: "udp"; possible are grpc, http`,
		"telemetry: {sample: 1}":                                 "sample",
		"telemetry: {endpoint: 'http://h/p', protocol: grpc}":    `telemetry.endpoint: "http://h/p" must not have a path when the protocol is grpc`,
		"telemetry: {headers: {'a b': x}}":                       `telemetry.headers: "a b"; letters, digits, - and _ are possible`,
		`telemetry: {headers: {k: "a\nb"}}`:                      "telemetry.headers.k: the value has a line break",
		"trail: {otlp: {sample: 1.5}}":                           "trail.otlp.sample: 1.5; from 0 to 1 are possible",
		"trail: {otlp: {sample: .nan}}":                          "trail.otlp.sample: NaN; from 0 to 1 are possible",
		"trail: {otlp: {endpoint: ftp://h}}":                     `trail.otlp.endpoint: "ftp://h" must have the form http://host:port`,
		"trail: {otlp: {endpoint: 'http://h:1'}, engine: 'off'}": "trail.otlp.endpoint: the spans are made of the trail, and trail.engine is off",
		"trail: {otlp: {endpoint: 'http://me:pw@h:1'}}":          "trail.otlp.endpoint",
	} {
		file := filepath.Join(t.TempDir(), "c.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(file)
		if err == nil {
			err = c.Check()
		}
		if err == nil {
			_, _, err = c.Advertised()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, expected %q", text, err, want)
		}
	}
	c, err := Load("")
	if err == nil {
		err = c.Check()
	}
	if err != nil {
		t.Fatalf("the defaults: %v", err)
	}
}

func TestTimersAndTransactionsAreChecked(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"timers.maxDelay: 8761h0m0s":         func(c *Config) { c.Timers.MaxDelay = Duration(8761 * time.Hour) },
		`timers.delayLevels: "x"`:            func(c *Config) { c.Timers.Levels = "1s x" },
		`timers.delayLevels: "-1s"`:          func(c *Config) { c.Timers.Levels = "-1s" },
		`timers.aliases: "x" is "KEYS"`:      func(c *Config) { c.Timers.Aliases = map[string]string{"x": "KEYS"} },
		"timers.delayLevels: 65 levels":      func(c *Config) { c.Timers.Levels = strings.Repeat("1s ", 65) },
		"transactions.timeout: 1ms":          func(c *Config) { c.Transactions.Timeout = Duration(time.Millisecond) },
		"transactions.checkInterval: 25h0m0": func(c *Config) { c.Transactions.Interval = Duration(25 * time.Hour) },
		"transactions.checksMax: 0":          func(c *Config) { c.Transactions.ChecksMax = 0 },
	} {
		c := Default()
		change(&c)
		if err := c.Check(); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	c := Timers{Levels: "1s 5m  2h 1d"}
	if levels, err := c.Delays(); err != nil ||
		!slices.Equal(levels, []time.Duration{time.Second, 5 * time.Minute, 2 * time.Hour, 24 * time.Hour}) {
		t.Errorf("%v %v", levels, err)
	}
}
