package shard

import (
	"log/slog"
	"testing"
	"time"
)

// Diagnoses read a stall's duration out of its event: the test of trail.StallOf has this text, too.
func TestTheEventOfAStallTellsItsDuration(t *testing.T) {
	said := ""
	s := &Shard{opts: Options{Log: slog.New(slog.DiscardHandler),
		Event: func(kind, text string) { said = kind + ": " + text }}}
	s.heldUp(607 * time.Millisecond)
	if said != "held-up: the broker stalled for 607ms: a slow disk, or too little CPU" {
		t.Error(said)
	}
}
