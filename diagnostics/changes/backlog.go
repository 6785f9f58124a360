package changes

import (
	"math"
	"slices"
)

const (
	growthMin = 20  // messages; fewer are on their way, always
	nearBend  = 24  // points on each side that tell when it began
	misfitMax = 0.2 // of the growth, by which a backlog may differ from a line that bends once
)

// Unknown is the backlog at a series' end when nobody knows it.
const Unknown = -1

// Backlog finds since when a backlog grows, from what came in and what was acknowledged. Both have the same steps. last
// is the backlog at their end: it says which messages never waited for the group, as those from before it began.
// Before is 0, After the messages that it grows by in a step.
func Backlog(in, out Points, last float64) Onset {
	n := min(len(in.Values), len(out.Values))
	if n < pointsMin {
		return Onset{Why: Short}
	}
	waits, most := waiting(in.Values[:n], out.Values[:n], last), 0
	for i := range waits {
		if waits[i] > waits[most] {
			most = i
		}
	}
	// consumers acknowledge in batches: what comes within a step or two is no backlog
	usual := max(growthMin, 2*median(in.Values))
	if waits[most] < usual {
		return Onset{Why: Steady}
	}
	k, slope, misfit := bend(waits[:most+1])
	// what came much later says nothing of when it began
	if from := max(0, k-nearBend); misfit <= misfitMax*waits[most] && k >= levelMin {
		if near, _, rest := bend(waits[from:min(k+nearBend, most+1)]); rest <= misfitMax*waits[most] {
			k = from + near
		}
	}
	switch {
	case misfit > misfitMax*waits[most]:
		return Onset{Why: Gradual}
	case k < levelMin:
		return Onset{Why: Before}
	}
	o := Onset{AtMicros: in.at(k), WithinMicros: in.StepMicros, After: slope}
	if most < n-2*levelMin { // it is as large as it was, or less: it does not grow any more
		o.UntilMicros = in.at(most + 1)
	}
	return o
}

// waiting are the messages that wait at the end of each step, beyond those that wait all the time.
func waiting(in, out []float64, last float64) []float64 {
	waits, sum, least := make([]float64, len(in)), 0.0, 0.0
	for i := range in {
		sum += in[i] - out[i]
		least = min(least, sum) // below it there was an older backlog, which went
		waits[i] = sum - least
	}
	if last == Unknown {
		return waits
	}
	for i := len(in) - 1; i >= 0; i-- {
		waits[i] = max(0, last)
		last -= in[i] - out[i]
	}
	least = slices.Min(waits)
	for i := range waits {
		waits[i] -= least
	}
	return waits
}

// bend fits a line that is level until k and rises from there on; misfit is the usual distance from it.
func bend(y []float64) (k int, slope, misfit float64) {
	misfit = math.Inf(1)
	for at := range len(y) {
		n, sx, sy, sxx, sxy, syy := float64(len(y)), 0.0, 0.0, 0.0, 0.0, 0.0
		for i, v := range y {
			x := float64(max(0, i-at+1)) // what grows within a step is there at its end
			sx, sy, sxx, sxy, syy = sx+x, sy+v, sxx+x*x, sxy+x*v, syy+v*v
		}
		d := n*sxx - sx*sx
		if d == 0 {
			continue
		}
		b := (n*sxy - sx*sy) / d
		a := (sy - b*sx) / n
		rest := math.Sqrt(max(0, (syy-a*sy-b*sxy)/n))
		if rest < misfit-1e-9 {
			k, slope, misfit = at, b, rest
		}
	}
	return k, slope, misfit
}

func median(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(v))
	return sorted[len(sorted)/2]
}
