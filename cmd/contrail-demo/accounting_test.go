package main

import (
	"testing"
	"time"
)

func TestLedger(t *testing.T) {
	l, now := newLedger(), time.Now()
	if _, idle := l.idle(now); idle || l.book("a") {
		t.Error("the story ends before the bad release has received an order")
	}
	l.lose("b", now)
	l.lose("c", now)
	if _, idle := l.idle(now.Add(rollBackAfter - 1)); idle {
		t.Error("rolled back too early")
	}
	if missing, idle := l.idle(now.Add(rollBackAfter)); missing != 2 || !idle {
		t.Errorf("got %d missing orders and idle %v, want 2 and true", missing, idle)
	}
	if l.book("b") || !l.book("c") {
		t.Error("only the last missing order completes the ledger")
	}
}
