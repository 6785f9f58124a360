package message

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// NextProperty scans eight bytes at a time. The input includes bytes that such a scan could mistake for separators.
func TestNextPropertyMatchesSimpleSplit(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	const bytes = "\x01\x02\x00\x03\x80\x81\x82\x83\xffabcdefghijklmnopqrstuvwxyz"
	for range 100_000 {
		run := make([]byte, random.IntN(80))
		kinds := 2 + random.IntN(len(bytes)-1)
		for i := range run {
			run[i] = bytes[random.IntN(kinds)]
		}
		var got, want []string
		for piece := range strings.SplitSeq(string(run), "\x02") {
			if name, value, ok := strings.Cut(piece, "\x01"); ok {
				want = append(want, name, value)
			}
		}
		for name, value, rest, ok := NextProperty(run); ok; name, value, rest, ok = NextProperty(rest) {
			got = append(got, string(name), string(value))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%q is split into %q, want %q", run, got, want)
		}
	}
}
