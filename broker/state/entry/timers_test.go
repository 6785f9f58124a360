package entry

import (
	"bytes"
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/state/timer"
)

func TestTimerCommandsRoundTrip(t *testing.T) {
	f := TimerFire{timer.Cursor{Due: 1, Pos: 2}, timer.Cursor{Due: 1764500000123, Pos: 1 << 40}, 7}
	if got, err := DecodeTimerFire(AppendTimerFire(nil, f.From, f.To, f.Count)); err != nil || got != f {
		t.Errorf("decoded fire %+v differs from the original; error: %v", got, err)
	}
	for _, client := range []string{"", "shop-7@1"} {
		if got, by, err := DecodeTimerCancel(AppendTimerCancel(nil, f.To, client)); err != nil || got != f.To ||
			string(by) != client {
			t.Errorf("decoded cancel %+v by %q differs from the original; error: %v", got, by, err)
		}
	}
	r := TimerRepark{1 << 40, 1<<40 + 1, 3}
	if got, err := DecodeTimerRepark(AppendTimerRepark(nil, r)); err != nil || got != r {
		t.Errorf("decoded repark %+v differs from the original; error: %v", got, err)
	}
}

// FuzzTimerCommands checks that each input either fails with ErrFormat or encodes back to the same bytes.
func FuzzTimerCommands(f *testing.F) {
	f.Add(AppendTimerFire(nil, timer.Cursor{}, timer.Cursor{Due: 1}, 1))
	f.Add(AppendTimerCancel(nil, timer.Cursor{Due: 1, Pos: 2}, "c"))
	f.Add(AppendTimerRepark(nil, TimerRepark{1, 2, 3}))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, b []byte) {
		fire, err := DecodeTimerFire(b)
		if err == nil && !bytes.Equal(AppendTimerFire(nil, fire.From, fire.To, fire.Count), b) || err != nil &&
			!errors.Is(err, ErrFormat) {
			t.Fatalf("input %x does not round-trip as a fire: %+v, %v", b, fire, err)
		}
		cancel, client, err := DecodeTimerCancel(b)
		if err == nil && !bytes.Equal(AppendTimerCancel(nil, cancel, string(client)), b) || err != nil &&
			!errors.Is(err, ErrFormat) {
			t.Fatalf("input %x does not round-trip as a cancel: %+v, %v", b, cancel, err)
		}
		repark, err := DecodeTimerRepark(b)
		if err == nil && !bytes.Equal(AppendTimerRepark(nil, repark), b) || err != nil && !errors.Is(err, ErrFormat) {
			t.Fatalf("input %x does not round-trip as a repark: %+v, %v", b, repark, err)
		}
	})
}
