package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCheckErrors(t *testing.T) {
	for text, want := range map[string]string{
		"console: {oidc: {issuer: 'http://login.example'}}":                                                            "must be an https URL",
		"console: {oidc: {issuer: 'https://login.example'}}":                                                           "needs access.mode enforce, not off",
		"{access: {mode: enforce}, console: {oidc: {issuer: 'https://l.example', clientID: c, groups: [{group: g}]}}}": `groups[0]: group "g" needs a user`,

		"clutser: x":                                 "clutser",
		"roles: [brocker]":                           `invalid role "brocker": must be namesrv, broker or console`,
		"roles: [console]":                           "console requires broker",
		"roles: []":                                  "roles: must list at least one",
		"log: {ack: maybe}":                          `invalid log.ack "maybe": must be fdatasync or page-cache`,
		"memoryBytes: 1":                             "memoryBytes 1: must be at least 268435456",
		"trail: {memoryBytes: 1}":                    "trail.memoryBytes 1: must be at least 536870912",
		"log: {maxMessageBytes: 5}":                  "log.maxMessageBytes 5: must be between 1024",
		"log: {bodyEncoding: ansi}":                  `log.bodyEncoding: unknown encoding "ansi"`,
		"log: {pullMessages: 500}":                   "log.pullMessages 500: must be between 1 and 160",
		"log: {segmentBytes: 1}":                     "log.segmentBytes 1: must be between 33554432",
		"log: {keepFor: 3 moons}":                    `line 1: log.keepFor: "3 moons" is not a duration such as 72h, 3d or 90s`,
		"keepfor: 3d":                                "line 1: keepfor: no such setting, did you mean log.keepFor?",
		"log: {keepFor: -72h}":                       "log.keepFor -72h0m0s: must be at least 1m0s",
		"log: {keepFor: 0s}":                         "log.keepFor 0s: must be at least 1m0s",
		"grpc: {invisibleMin: 2h, invisibleMax: 1h}": "grpc.invisibleMin 2h0m0s: must be between 0s and invisibleMax (1h0m0s)",
		"grpc: {invisibleMax: 400d}":                 "grpc.invisibleMax 9600h0m0s: must be between 1s and 365d",
		"grpc: {pollMax: 5m}":                        "grpc.pollMax 5m0s: must be between 1s and 2m0s",
		"grpc: {receiveMax: 64}":                     "grpc.receiveMax 64: must be between 1 and 32",
		"log: {keepBytes: -1}":                       "log.keepBytes -1: must be 0 (no limit) or at least 268435456",
		"log: {keepBytes: 1000}":                     "log.keepBytes 1000: must be 0 (no limit) or at least 268435456",
		"trail: {replicas: 3}":                       "invalid trail.replicas 3",
		"trail: {standbyNode: 2}":                    "invalid trail.standbyNode 2",
		"trail: {keepFor: -1h}":                      "trail.keepFor -1h0m0s: must be at least 1m0s",
		"broker: a/b":                                `invalid broker "a/b"`,
		"trail: {engine: 'mysql://x'}":               "must be embedded, memory, off or clickhouse://",
		"remoting: {advertise: nowhere}":             `remoting.advertise: "nowhere" is not ip:port`,
		"console: {traceURL: 'http://t/trace'}":      `invalid console.traceURL "http://t/trace": must be a URL that contains {traceId}`,
		"console: {traceURL: 't/{traceId}'}":         "console.traceURL",

		"telemetry: {endpoint: 'here:4317'}":                     `telemetry.endpoint: "here:4317" must have the form http://host:port or https://host:port`,
		"telemetry: {protocol: udp}":                             `invalid telemetry.protocol "udp": must be grpc or http`,
		"telemetry: {sample: 1}":                                 "sample",
		"telemetry: {endpoint: 'http://h/p', protocol: grpc}":    `telemetry.endpoint: "http://h/p" must not have a path when the protocol is grpc`,
		"telemetry: {headers: {'a b': x}}":                       `telemetry.headers: invalid name "a b": use only letters, digits, - and _`,
		`telemetry: {headers: {k: "a\nb"}}`:                      "telemetry.headers.k: the value must not contain a line break",
		"trail: {otlp: {sample: 1.5}}":                           "trail.otlp.sample 1.5: must be between 0 and 1",
		"trail: {otlp: {sample: .nan}}":                          "trail.otlp.sample NaN: must be between 0 and 1",
		"trail: {otlp: {endpoint: ftp://h}}":                     `trail.otlp.endpoint: "ftp://h" must have the form http://host:port`,
		"trail: {otlp: {endpoint: 'http://h:1'}, engine: 'off'}": "trail.otlp.endpoint requires the trail, but trail.engine is off",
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
			t.Errorf("%s: got %v, want %q", text, err, want)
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
		"timers.maxDelay 8761h0m0s":          func(c *Config) { c.Timers.MaxDelay = Duration(8761 * time.Hour) },
		`timers.delayLevels: "x"`:            func(c *Config) { c.Timers.Levels = "1s x" },
		`timers.delayLevels: "-1s"`:          func(c *Config) { c.Timers.Levels = "-1s" },
		`timers.aliases: "x" maps to "KEYS"`: func(c *Config) { c.Timers.Aliases = map[string]string{"x": "KEYS"} },
		"timers.delayLevels has 65 levels":   func(c *Config) { c.Timers.Levels = strings.Repeat("1s ", 65) },
		"transactions.timeout 1ms":           func(c *Config) { c.Transactions.Timeout = Duration(time.Millisecond) },
		"transactions.checkInterval 25h0m0":  func(c *Config) { c.Transactions.Interval = Duration(25 * time.Hour) },
		"transactions.checksMax 0":           func(c *Config) { c.Transactions.ChecksMax = 0 },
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
