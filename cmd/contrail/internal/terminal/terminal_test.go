package terminal

import (
	"bytes"
	"testing"
)

func TestEscapingAcrossWrites(t *testing.T) {
	const text, want = "订单\x1b[2J\tb\u009b\x9b\u202e\x7f\r\n", `订单\x1b[2J` + "\t" + `b\u009b\x9b\u202e\x7f\r` + "\n"
	for cut := range len(text) {
		var out bytes.Buffer
		w := &escaper{out: &out}
		_, _ = w.Write([]byte(text[:cut]))
		_, _ = w.Write([]byte(text[cut:]))
		if out.String() != want {
			t.Errorf("split at %d: got %q, want %q", cut, &out, want)
		}
	}
}

func TestGuardSkipsNonTerminals(t *testing.T) {
	var out bytes.Buffer
	if Guard(&out) != &out {
		t.Error("Guard treated a buffer as a terminal")
	}
}
