package cached

import (
	"testing"
	"time"
)

func TestMeter(t *testing.T) {
	const unknown = -1
	var m Meter
	start := time.Now()
	for _, x := range []struct {
		millis, total int64
		want          float64
	}{
		{0, 0, 0}, {0, 100, unknown}, {500, 110, unknown}, {2000, 140, 20}, {5000, 150, 10},
		{10_000, 150, 5}, {15_000, 150, 0}, // a burst counts for 10 seconds
		{20_000, 7, unknown}, {25_000, 57, 10}, // the counter has started again
		{90_000, 1000, unknown},
	} {
		got := float64(unknown)
		if rate := m.Read("orders", x.total, start.Add(time.Duration(x.millis)*time.Millisecond)); rate != nil {
			got = *rate
		}
		if got != x.want {
			t.Errorf("%+v: got %v", x, got)
		}
	}
	if m.Read("refunds", 1, start.Add(time.Hour)); len(m.readings) != 1 {
		t.Errorf("kept the readings %v", m.readings)
	}
}
