package engine

import "time"

// Trends keeps the recent history of counters and gauges for the rules that look at a window of time.
type Trends struct {
	series     map[string]*series
	started    time.Time // time of the first evaluation
	now        time.Time
	rule       string               // the rule being evaluated
	counts     map[string]int       // number of series, by rule
	lastReport map[string]time.Time // when each node's report was last part of an evaluation
}

// maxSeries applies to each rule separately, so a rule with many series cannot crowd out another. A series has about
// maxPoints evenly spaced points.
const (
	maxSeries = 100_000
	maxPoints = 60
)

type series struct {
	rule   string
	window time.Duration
	points []point // oldest first
	total  float64 // a counter's total increase, across resets
	last   float64
	rises  []rise // of a counter; see addRise
}

type point struct {
	at    time.Time
	value float64
}

// NewTrends returns an empty Trends.
func NewTrends() *Trends {
	return &Trends{series: map[string]*series{}, counts: map[string]int{}, lastReport: map[string]time.Time{}}
}

// begin starts an evaluation, and drops the series that have not been updated for twice their window.
func (t *Trends) begin(now time.Time) {
	t.now = now
	if t.started.IsZero() {
		t.started = now
	}
	for name, s := range t.series {
		if now.Sub(s.points[len(s.points)-1].at) > 2*s.window {
			delete(t.series, name)
			t.counts[s.rule]--
		}
	}
}

// getSeries returns the named series, creating it if necessary. It returns nil if the current rule
// is at its limit.
func (t *Trends) getSeries(name string, window time.Duration) *series {
	s := t.series[name]
	if s == nil && t.counts[t.rule] < maxSeries {
		s = &series{rule: t.rule, window: window}
		t.counts[t.rule]++
		t.series[name] = s
	}
	return s
}

// fullest returns the largest number of series that any one rule has, as a Limit whose maximum is maxSeries.
func (t *Trends) fullest() Limit {
	l := Limit{Name: "alert-series", Max: maxSeries}
	for _, n := range t.counts {
		l.Used = max(l.Used, int64(n))
	}
	return l
}

// add appends a point and drops those outside the window, except for one that marks its start. To limit the number of
// points, p replaces the newest point if it is less than window/maxPoints after the one before that. It
// also replaces a point at the same time, so a series can be read several times in one evaluation.
func (s *series) add(p point) {
	if n := len(s.points); n > 1 && (p.at.Equal(s.points[n-1].at) || p.at.Sub(s.points[n-2].at) < s.window/maxPoints) {
		s.points[n-1] = p
	} else {
		s.points = append(s.points, p)
	}
	from := 0
	for from < len(s.points)-2 && p.at.Sub(s.points[from+1].at) >= s.window {
		from++
	}
	s.points = s.points[from:]
}

// increase records a counter's value and returns how much it grew within the window. startsAtZero
// means that a counter without a series is known to have been 0 at the previous evaluation.
func (t *Trends) increase(name string, window time.Duration, value float64, startsAtZero bool) float64 {
	s := t.getSeries(name, window)
	if s == nil {
		return 0
	}
	before := s.total
	switch {
	case len(s.points) == 0 && startsAtZero:
		s.add(point{t.now, 0})
		s.total = value
	case len(s.points) == 0:
	case value >= s.last:
		s.total += value - s.last
	default:
		s.total += value // the counter was reset
	}
	if s.total > before {
		s.addRise(rise{t.now, s.total - before})
	}
	s.last = value
	s.add(point{t.now, s.total})
	return s.total - s.points[0].value
}

// slope records a gauge's value and returns its least-squares rate of change per second within the
// window. known is false until the gauge has been observed for history.
func (t *Trends) slope(name string, window, history time.Duration, value float64) (perSecond float64, known bool) {
	s := t.getSeries(name, window)
	if s == nil {
		return 0, false
	}
	s.add(point{t.now, value})
	if t.now.Sub(s.points[0].at) < history {
		return 0, false
	}
	var n, sx, sy, sxx, sxy float64
	for _, p := range s.points {
		x := p.at.Sub(s.points[0].at).Seconds()
		n, sx, sy, sxx, sxy = n+1, sx+x, sy+p.value, sxx+x*x, sxy+x*p.value
	}
	d := n*sxx - sx*sx
	if d == 0 {
		return 0, false
	}
	return (n*sxy - sx*sy) / d, true
}
