package config

import (
	"strings"
	"testing"
	"time"
)

type example struct {
	Broker string `yaml:"broker"`
	Log    struct {
		KeepFor   Duration `yaml:"keepFor"`
		Segment   Size     `yaml:"segmentBytes"`
		AutoTopic bool     `yaml:"autoCreateTopic"`
		Checks    int32    `yaml:"checksMax"`
	} `yaml:"log"`
	Trail struct {
		KeepFor Duration `yaml:"keepFor"`
		Key     string   `yaml:"key"`
	} `yaml:"trail"`
	NameServer struct {
		Addresses []string `yaml:"addresses"`
	} `yaml:"nameServer"`
	Receivers []struct {
		URL string `yaml:"url"`
	} `yaml:"receivers"`
}

func read(t *testing.T, text string) (e example) {
	t.Helper()
	if err := Read([]byte(text), &e); err != nil {
		t.Errorf("%q: %v", text, err)
	}
	return e
}

func TestDurations(t *testing.T) {
	for want, texts := range map[time.Duration][]string{
		72 * time.Hour:   {"72h", "3d", "3 days", "3D", "2d24h", "72 Hours", "4320m", "'3d'", "2d 24h"},
		90 * time.Minute: {"90m", "1.5h", "1h30m", "90 minutes", "5400s"},
		0:                {"0", "0s"},
	} {
		for _, text := range texts {
			if got := read(t, "log: {keepFor: "+text+"}").Log.KeepFor; time.Duration(got) != want {
				t.Errorf("%s: got %v, want %v", text, got, want)
			}
		}
	}
}

func TestSizes(t *testing.T) {
	for want, texts := range map[int64][]string{
		128 << 20: {"128MiB", "134217728", "128m", "128M", "128 MiB", "131072k", "0.125GiB", "134_217_728",
			"'134,217,728'"},
		128_000_000: {"128MB", "128 mb", "128000000"},
	} {
		for _, text := range texts {
			if got := read(t, "log: {segmentBytes: "+text+"}").Log.Segment; int64(got) != want {
				t.Errorf("%s: got %d, want %d", text, got, want)
			}
		}
	}
}

// A byte order mark, Windows line endings, dotted names and one-line lists do not change the result.
func TestEquivalentFiles(t *testing.T) {
	for _, text := range []string{
		"broker: b\nlog:\n  keepFor: 3d\nnameServer:\n  addresses: [a:1, b:2]\n",
		"\uFEFFbroker: \"b\"\r\n\r\nlog: {keepFor: 72h}\r\nnameServer: {addresses: 'a:1;b:2'}\r\n",
		"broker: b\nlog.keepFor: 3d\nnameServer.addresses: a:1, b:2\nlog:\n",
		"log.keepFor: 3d\nbroker: b\nnameServer:\n  addresses:\n  - a:1\n  - b:2\n...\n",
	} {
		e := read(t, text)
		if e.Broker != "b" || time.Duration(e.Log.KeepFor) != 72*time.Hour ||
			strings.Join(e.NameServer.Addresses, " ") != "a:1 b:2" {
			t.Errorf("%q: %+v", text, e)
		}
	}
}

// Errors give the line, the setting and the likely intended name.
func TestReadErrors(t *testing.T) {
	for text, want := range map[string]string{
		"broker: b\nkeepfor: 3d":              "line 2: keepfor: no such setting, did you mean log.keepFor?",
		"trail:\n  keep-for: 3d":              "line 2: trail.keep-for: no such setting, did you mean trail.keepFor?",
		"logg: {keepFor: 3d}":                 "line 1: logg: no such setting, did you mean log?",
		"log: {autoCreateTopics: true}":       "did you mean log.autoCreateTopic?",
		"receivers: [{ur: x}]":                "receivers[0].ur: no such setting, did you mean receivers[].url?",
		"colour: red":                         "colour: no such setting; see docs/configuration.md",
		"log: {autoCreateTopic: maybe}":       `log.autoCreateTopic: "maybe" must be true or false`,
		"log: {checksMax: many}":              `log.checksMax: "many" must be an integer`,
		"log: 5":                              `log: got "5", want a group of settings such as log: {keepFor: …}`,
		"broker: [a]":                         "broker: got a list, want a single value",
		"log: {keepFor: 3d}\nlog.keepFor: 4d": "line 2: log.keepFor is already set on line 1",
		"brokerName=broker-a":                 "line 1: the key must be followed by a colon and a space, not by an equals sign",
		"some words":                          "expected YAML settings",
		"log:\n\tkeepFor: 3d":                 "indented with a tab",
		"broker: a\n---\nbroker: b":           "second document",
	} {
		var e example
		if err := Read([]byte(text), &e); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	var e example
	err := Read([]byte("a: 1\nb: 2\nc: 3\nd: 4\ne: 5\nf: 6\ng: 7\nh: 8\ni: 9\nj: 10\nk: 11\nl: 12"), &e)
	if lines := strings.Split(err.Error(), "\n"); len(lines) != maxErrors+1 || lines[maxErrors] != "and 2 more" {
		t.Errorf("twelve mistakes: %v", err)
	}
}

func TestDifferences(t *testing.T) {
	var defaults example
	defaults.Log.KeepFor = Duration(72 * time.Hour)
	e := defaults
	e.Log.Segment, e.Log.KeepFor, e.Trail.Key = 64<<20, Duration(90*time.Second), "word"
	var lines []string
	for _, s := range Differences(e, defaults) {
		lines = append(lines, s.Name+" "+s.Value+" "+s.Default)
	}
	if got, want := strings.Join(lines, "; "),
		"log.keepFor 1m30s 72h; log.segmentBytes 64MiB 0; trail.key (not shown) "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
