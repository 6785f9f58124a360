package core

import (
	"testing"

	"github.com/contrailmq/contrail/broker/state/queue"
)

// A filter that needs the messages reads scattered ones only as far as they may be wanted.
func TestScatteredRowsAreNotReadAhead(t *testing.T) {
	rows := []queue.Row{{Pos: 0, Size: 10}, {Pos: 10, Size: 10}, {Pos: 1 << 20, Size: 10}, {Pos: 2 << 20, Size: 10}}
	for wanted, want := range map[int]int{1: 2, 2: 2, 3: 3, 32: 4} {
		if n, size := runOf(rows, wanted); n != want || size != 10*want {
			t.Errorf("%d wanted: %d rows of %d bytes are read, expected %d", wanted, n, size, want)
		}
	}
}
