package verdict

import (
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

func TestClocksOfSenders(t *testing.T) {
	const second = 1_000_000
	sample := func(least int64, messages uint64, span int64) trail.SenderClock {
		return trail.SenderClock{LeastMicros: least, Messages: messages, SpanMicros: span}
	}
	for name, c := range map[string]struct {
		took   int64 // from creation to receipt
		others trail.SenderClock
		want   Clock
	}{
		"plausible": {20_000, trail.SenderClock{}, Clock{}},
		"ahead":     {-5 * second, trail.SenderClock{}, Clock{-5 * second, true}},
		"all messages are late": {90 * second, sample(90*second-7, 12, 60*second),
			Clock{90*second - 7, true}},
		"only this message is late": {90 * second, sample(3_000, 12, 60*second), Clock{}},
		"its only message":          {90 * second, sample(90*second, 1, 0), Clock{90 * second, false}},
		"all sent at once":          {90 * second, sample(89*second, 50, 4_000), Clock{90 * second, false}},
	} {
		m := trail.Message{BornMicros: 1e12, ReceivedMicros: 1e12 + c.took}
		l := trail.Lifecycle{SenderClock: c.others, Messages: []trail.Message{m}}
		if got := ClockOf(&l); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
