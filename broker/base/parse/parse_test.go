package parse

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// examples loads the test cases that are shared with the console's parsers.
func examples(t testing.TB) (e struct {
	Now      time.Time
	Times    map[string]time.Time
	NotTimes []string
	IDs      map[string]string
}) {
	t.Helper()
	b, err := os.ReadFile("../../../ui/web/src/lib/inputs.json")
	if err == nil {
		err = json.Unmarshal(b, &e)
	}
	if err != nil || len(e.Times) == 0 || len(e.NotTimes) == 0 || len(e.IDs) == 0 {
		t.Fatalf("load examples: %v", err)
	}
	return e
}

func TestTime(t *testing.T) {
	e := examples(t)
	for text, want := range e.Times {
		if got, err := Time(text, e.Now); err != nil || !got.Equal(want) {
			t.Errorf("Time(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range e.NotTimes {
		if got, err := Time(text, e.Now); err == nil {
			t.Errorf("Time(%q) = %v; want an error", text, got)
		}
	}
}

func TestTimeWithoutZoneIsLocal(t *testing.T) {
	now := time.Date(2026, 11, 24, 1, 30, 0, 0, time.FixedZone("", 8*3600))
	for text, want := range map[string]string{"2026-11-24 01:04": "2026-11-23T17:04:00Z", "1:04": "2026-11-23T17:04:00Z",
		"2026-11-24": "2026-11-23T16:00:00Z", "2026-11-24 01:04Z": "2026-11-24T01:04:00Z"} {
		if got, err := Time(text, now); err != nil || got.UTC().Format(time.RFC3339) != want {
			t.Errorf("Time(%q) = %v, %v; want %s", text, got, err, want)
		}
	}
}

func TestID(t *testing.T) {
	for text, want := range examples(t).IDs {
		if got := ID(text); got != want {
			t.Errorf("ID(%q) = %q; want %q", text, got, want)
		}
	}
	for _, stored := range []string{"7F0000012A9F18B4AAC25C1E3D2F00C3", "7F0000012A9F18B4AAC25c1e3d2f00c3",
		"3f2b8c1e-9d4a-4b7c-8e1f-0a2b3c4d5e6f"} {
		for _, typed := range []string{strings.ToUpper(stored), strings.ToLower(stored)} {
			if !slices.Contains(Spellings(typed), stored) || !SameID(typed, stored) {
				t.Errorf("typed ID %s does not match stored ID %s", typed, stored)
			}
		}
	}
	if SameID("order-a", "order-A") || len(Spellings("order-a")) != 1 {
		t.Error("IDs chosen by a producer must be case-sensitive")
	}
}

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"0": 0, "2d": 48 * time.Hour, "1 h 30 min": 90 * time.Minute,
		"72h0m0s": 72 * time.Hour, "1.5µs": 1500, "-1H": -time.Hour, "+5s": 5 * time.Second, "3 天": 72 * time.Hour} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("Duration(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"72", "5M", "3 moons", "h", "", "1h x", "999999999y", "--1h"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("Duration(%q) = %v; want an error", text, got)
		}
	}
}

func TestSize(t *testing.T) {
	for text, want := range map[string]int64{"1,000": 1000, "1.5 KiB": 1536, "2MB": 2e6, "2m": 2 << 20} {
		if got, err := Size(text); err != nil || got != want {
			t.Errorf("Size(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"128 Mbit", "MiB", "1,5GiB", "9999999999GiB", "a lot"} {
		if got, err := Size(text); err == nil {
			t.Errorf("Size(%q) = %d; want an error", text, got)
		}
	}
}

// FuzzParse checks that no input causes a panic, and that an accepted time can be printed and parsed again.
func FuzzParse(f *testing.F) {
	e := examples(f)
	for text := range e.Times {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Size(text)
		_ = Spellings(ID(text))
		at, err := Time(text, e.Now)
		if err != nil {
			return
		}
		printed := at.Format(time.RFC3339Nano)
		if again, err := Time(printed, e.Now); err != nil || !again.Equal(at) {
			t.Errorf("%q is printed as %s, which parses as %v, %v", text, printed, again, err)
		}
	})
}
