package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"pgregory.net/rapid"
)

// Appended values decode to the same values, with no input left over.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		u, i, s := rapid.Uint64().Draw(t, "u"), rapid.Int64().Draw(t, "i"), rapid.String().Draw(t, "s")
		b := AppendName(binary.AppendVarint(binary.AppendUvarint(nil, u), i), s)
		r := NewReader(b)
		if gu, gi, gs := r.Uint(), r.Int(), r.Name(); gu != u || gi != i || gs != s || r.End() != nil {
			t.Fatalf("decoded %d, %d and %q, want the encoded values; error: %v", gu, gi, gs, r.End())
		}
	})
}

func TestMalformedInput(t *testing.T) {
	for name, c := range map[string]struct {
		b    []byte
		read func(*Reader)
	}{
		"nothing":                 {nil, func(r *Reader) { r.Uint() }},
		"overlong varint":         {[]byte{0x80, 0x00}, func(r *Reader) { r.Uint() }},
		"more than 64 bits":       {bytes.Repeat([]byte{0xFF}, 10), func(r *Reader) { r.Int() }},
		"above the limit":         {[]byte{9}, func(r *Reader) { r.UintAtMost(8, "it") }},
		"count exceeds the input": {[]byte{9, 0}, func(r *Reader) { r.Count(1, "things") }},
		"truncated name":          {[]byte{2, 'a'}, func(r *Reader) { r.Name() }},
		"names out of order":      {[]byte{2, 1, 'b', 1, 'a'}, func(r *Reader) { r.Names("names") }},
		"duplicate names":         {[]byte{2, 1, 'a', 1, 'a'}, func(r *Reader) { r.Names("names") }},
		"trailing bytes":          {[]byte{1, 1}, func(r *Reader) { r.Uint() }},
		"read after a failure":    {[]byte{9}, func(r *Reader) { r.Failf("first"); r.Uint() }},
	} {
		r := NewReader(c.b)
		c.read(r)
		if err := r.End(); !errors.Is(err, ErrFormat) {
			t.Errorf("%s: got %v, want ErrFormat", name, err)
		}
	}
}
