package changes

import (
	"math"
	"slices"
)

const (
	minGrowth = 20  // messages; a smaller backlog is normal
	nearBend  = 24  // points on each side of the bend that refine its position
	maxMisfit = 0.2 // largest error of the fitted line, as a share of the growth
)

// Unknown is passed to Backlog if the final backlog is not known.
const Unknown = -1

// Backlog finds when a backlog started to grow. in and out count the arrivals and acks in the same steps. last is the
// backlog at the end of the last step, or Unknown. If it is known, the earlier backlog is computed backward from it,
// which excludes messages that the group never had to read, such as those stored before the group started. In the
// result, Before is 0 and After is the growth per step.
func Backlog(in, out Points, last float64) Onset {
	n := min(len(in.Values), len(out.Values))
	if n < minPoints {
		return Onset{Why: Short}
	}
	waits, most := backlogByStep(in.Values[:n], out.Values[:n], last), 0
	for i := range waits {
		if waits[i] > waits[most] {
			most = i
		}
	}
	// Consumers acknowledge in batches, so the arrivals of a step or two are not a backlog.
	usual := max(minGrowth, 2*median(in.Values))
	if waits[most] < usual {
		return Onset{Why: Steady}
	}
	k, slope, misfit := bend(waits[:most+1])
	// Fit again around the bend, because much later points distort its position.
	if from := max(0, k-nearBend); misfit <= maxMisfit*waits[most] && k >= minLevelPoints {
		if near, _, rest := bend(waits[from:min(k+nearBend, most+1)]); rest <= maxMisfit*waits[most] {
			k = from + near
		}
	}
	switch {
	case misfit > maxMisfit*waits[most]:
		return Onset{Why: Gradual}
	case k < minLevelPoints:
		return Onset{Why: Before}
	}
	o := Onset{AtMicros: in.at(k), WithinMicros: in.StepMicros, After: slope}
	if most < n-2*minLevelPoints { // the backlog has stopped growing
		o.UntilMicros = in.at(most + 1)
	}
	return o
}

// backlogByStep returns the backlog at the end of each step, relative to its lowest value.
func backlogByStep(in, out []float64, last float64) []float64 {
	waits, sum, least := make([]float64, len(in)), 0.0, 0.0
	for i := range in {
		sum += in[i] - out[i]
		least = min(least, sum) // a negative sum means that an older backlog was cleared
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

// bend fits a line that is flat until k and has a constant slope from there. misfit is the root mean square error.
func bend(y []float64) (k int, slope, misfit float64) {
	misfit = math.Inf(1)
	for at := range len(y) {
		n, sx, sy, sxx, sxy, syy := float64(len(y)), 0.0, 0.0, 0.0, 0.0, 0.0
		for i, v := range y {
			x := float64(max(0, i-at+1)) // a point includes the growth during its step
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
