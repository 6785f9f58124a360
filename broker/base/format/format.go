// Package format formats values for command output.
package format

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Plural returns n followed by noun, which is made plural unless n is 1. It handles only the regular
// endings: "1 key", "2 keys", "2 entries".
func Plural[N ~int | ~int32 | ~int64 | ~uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok && stem != "" && !strings.ContainsAny(stem[len(stem)-1:], "aeiou") {
		noun = stem + "ie"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Bytes returns a size in the largest binary unit of which it has at least one: "12 B", "1.5 GiB".
func Bytes(n int64) string {
	value, unit := float64(n), ""
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if value < 1024 {
			break
		}
		value, unit = value/1024, larger
	}
	if unit == "" {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}

// ExactDuration formats a duration as a setting, without rounding it.
func ExactDuration(v time.Duration) string {
	if v != 0 && v%time.Hour == 0 {
		return strconv.Itoa(int(v/time.Hour)) + "h"
	}
	return v.String()
}

// ExactBytes formats a size as a setting, without rounding it.
func ExactBytes(s int64) string {
	for _, u := range []struct {
		name  string
		bytes int64
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if s != 0 && s%u.bytes == 0 {
			return strconv.FormatInt(s/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(s, 10)
}
