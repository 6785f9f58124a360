package stats

import (
	"testing"
	"time"
)

// A counter that grows by 100 per second for two days shows that rate in every window. A counter that was never
// incremented is absent.
func TestWindows(t *testing.T) {
	start := time.Date(2026, 5, 1, 18, 0, 0, 0, time.Local)
	s := New(start)
	var total int64
	sample := func(now time.Time) {
		s.Sample(now, func(count func(string, string, int64)) {
			count("TOPIC_PUT_NUMS", "orders", total)
			count("TOPIC_PUT_NUMS", "idle", 0)
		})
	}
	for now := start; now.Before(start.Add(48 * time.Hour)); now = now.Add(SampleInterval) {
		total = int64(now.Sub(start)/time.Second) * 100
		sample(now)
		if now.Sub(start) == 3*SampleInterval {
			d, ok := s.Windows("TOPIC_PUT_NUMS", "orders")
			if want := (Window{3000, 30 * time.Second}); !ok || d.Minute != want || d.Day != want {
				t.Fatalf("windows after 30 s = %+v, want %v", d, want)
			}
		}
	}
	d, _ := s.Windows("TOPIC_PUT_NUMS", "orders")
	for _, w := range []struct {
		got  Window
		span time.Duration
	}{{d.Minute, time.Minute}, {d.Hour, time.Hour}, {d.Day, 24 * time.Hour}} {
		if w.got.PerSecond() != 100 || w.got.For > w.span || w.got.For < w.span*5/6 {
			t.Errorf("window of %v = %+v with %v per second, want 100 per second", w.span, w.got, w.got.PerSecond())
		}
	}
	if _, ok := s.Windows("TOPIC_PUT_NUMS", "idle"); ok {
		t.Error("a counter that was never incremented is reported")
	}
	if m := s.DayStartTotals("TOPIC_PUT_NUMS", "orders"); m.Today != 30*3600*100 || m.Yesterday != 6*3600*100 {
		t.Errorf("wrong start-of-day totals: %+v", m)
	}
}

// The counter of a recreated topic starts at zero, and the counter of a deleted topic is removed.
func TestCounterReset(t *testing.T) {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.Local)
	s := New(now)
	for _, total := range []int64{500, 900, 20} {
		now = now.Add(SampleInterval)
		s.Sample(now, func(count func(string, string, int64)) { count("TOPIC_PUT_NUMS", "orders", total) })
	}
	if d, _ := s.Windows("TOPIC_PUT_NUMS", "orders"); d.Minute.Sum != 20 {
		t.Errorf("windows = %+v, want a sum of 20 for the new topic", d)
	}
	s.Sample(now.Add(SampleInterval), func(func(string, string, int64)) {})
	if _, ok := s.Windows("TOPIC_PUT_NUMS", "orders"); ok {
		t.Error("a deleted topic is still reported")
	}
}

func TestHistogram(t *testing.T) {
	var times Histogram
	times.Observe(700*time.Microsecond, 90)
	times.Observe(30*time.Millisecond, 9)
	times.Observe(7*time.Second, 1)
	for _, c := range []struct {
		lo, hi time.Duration
		want   int64
	}{{0, time.Millisecond, 90}, {time.Millisecond, 10 * time.Millisecond, 0},
		{10 * time.Millisecond, 50 * time.Millisecond, 9}, {5 * time.Second, 10 * time.Second, 1},
		{10 * time.Second, 0, 0}} {
		if got := times.Between(c.lo, c.hi); got != c.want {
			t.Errorf("Between(%v, %v) = %d, want %d", c.lo, c.hi, got, c.want)
		}
	}
	if p := times.Quantile(0.99); p != 50*time.Millisecond {
		t.Errorf("99th percentile = %v, want 50ms", p)
	}
	if times.Max() != 7*time.Second || times.Quantile(0.999) != 7*time.Second {
		t.Errorf("maximum = %v and 99.9th percentile = %v, want 7s for both", times.Max(), times.Quantile(0.999))
	}
}
