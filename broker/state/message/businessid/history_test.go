package businessid

import (
	"fmt"
	"strings"
	"testing"
)

func TestHistoryForgetsItsOldestChanges(t *testing.T) {
	var h History
	for i := range int64(MaxChanges + 1) {
		if got := h.Compile()(0); got != Auto {
			t.Fatalf("after %d changes, the first rule is %s", i, got)
		}
		h = h.With(Change{Position: 100 * (i + 1), Rule: fmt.Sprint("f", i)})
	}
	h, err := ParseHistory(h.Encode())
	if err != nil {
		t.Fatal(err)
	}
	ruleAt := h.Compile()
	for position, want := range map[int64]string{0: "off", 199: "off", 200: "f1", 299: "f1", 300: "f2", 1 << 40: fmt.Sprint("f", MaxChanges)} {
		if got := ruleAt(position).String(); got != want {
			t.Errorf("at position %d: got %s, want %s", position, got, want)
		}
	}

	large := []byte(`"` + strings.Repeat("x", MaxLayoutBytes-2) + `"`)
	for range 10 {
		h = h.With(Change{Position: h.Latest().Position + 1, Rule: "auto", Layout: large})
	}
	if size := len(h.Encode()); size > maxHistoryBytes+4096 || len(h.Changes) < 2 {
		t.Errorf("%d changes take %d bytes", len(h.Changes), size)
	}
}

func TestLayoutWithMissingTypeIsRejected(t *testing.T) {
	for _, text := range []string{`{"types":[],"default":0}`, `{"types":[{"f":[{"n":1,"k":"message","t":1}]}]}`, `{"types":[{}],"byTag":{"a":-1}}`} {
		if _, err := ParseLayout([]byte(text)); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}
