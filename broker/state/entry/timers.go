package entry

import (
	"encoding/binary"
	"fmt"

	"github.com/contrailmq/contrail/broker/state/timer"
)

// TimerFire records that the Count pending timers in (From, To] have fired. The same raft entry
// stores their messages in the real topics.
type TimerFire struct {
	From, To timer.Cursor
	Count    int64
}

const (
	cursorBytes    = 16
	timerFireBytes = 2*cursorBytes + 8
)

// MaxCancelClientBytes is the maximum length of the client ID in a timer cancellation, in bytes. Longer
// IDs are truncated.
const MaxCancelClientBytes = 255

// AppendTimerFire appends a KindTimerFire body to dst: the cursors from and to (each due time 8,
// position 8), then count 8.
func AppendTimerFire(dst []byte, from, to timer.Cursor, count int64) []byte {
	return binary.LittleEndian.AppendUint64(appendCursor(appendCursor(dst, from), to), uint64(count))
}

// DecodeTimerFire is the inverse of AppendTimerFire.
func DecodeTimerFire(b []byte) (TimerFire, error) {
	if len(b) != timerFireBytes {
		return TimerFire{}, fmt.Errorf("%w: timer fire command has the invalid length %d", ErrFormat, len(b))
	}
	return TimerFire{cursorAt(b), cursorAt(b[cursorBytes:]), int64(binary.LittleEndian.Uint64(b[2*cursorBytes:]))}, nil
}

// AppendTimerCancel appends a KindTimerCancel body to dst: the parked message's due time 8 and
// position 8, then the ID of the canceling client, if known. The command has no effect if the
// message was already fired or canceled.
func AppendTimerCancel(dst []byte, cursor timer.Cursor, client string) []byte {
	return append(appendCursor(dst, cursor), client[:min(len(client), MaxCancelClientBytes)]...)
}

// DecodeTimerCancel is the inverse of AppendTimerCancel. client aliases b.
func DecodeTimerCancel(b []byte) (cursor timer.Cursor, client []byte, err error) {
	if len(b) < cursorBytes || len(b) > cursorBytes+MaxCancelClientBytes {
		return cursor, nil, fmt.Errorf("%w: timer cancel command has the invalid length %d", ErrFormat, len(b))
	}
	return cursorAt(b), b[cursorBytes:], nil
}

// TimerRepark voids all timers parked before log position To. The same raft entry parks the Count
// messages that were pending in [From, To) again.
type TimerRepark struct {
	From, To, Count int64
}

const timerReparkBytes = 3 * 8

// AppendTimerRepark appends a KindTimerRepark body, little endian: from 8, to 8, count 8.
func AppendTimerRepark(dst []byte, r TimerRepark) []byte {
	for _, v := range [...]int64{r.From, r.To, r.Count} {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(v))
	}
	return dst
}

// DecodeTimerRepark is the inverse of AppendTimerRepark.
func DecodeTimerRepark(b []byte) (TimerRepark, error) {
	if len(b) != timerReparkBytes {
		return TimerRepark{}, fmt.Errorf("%w: timer repark command has the invalid length %d", ErrFormat, len(b))
	}
	le := binary.LittleEndian
	return TimerRepark{int64(le.Uint64(b)), int64(le.Uint64(b[8:])), int64(le.Uint64(b[16:]))}, nil
}

func appendCursor(dst []byte, c timer.Cursor) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, uint64(c.Due)), uint64(c.Pos))
}

func cursorAt(b []byte) timer.Cursor {
	return timer.Cursor{Due: int64(binary.LittleEndian.Uint64(b)), Pos: int64(binary.LittleEndian.Uint64(b[8:]))}
}
