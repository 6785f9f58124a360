package flows

import (
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/changes"
)

// A fault is something that can go wrong with a key.
type fault func(passage) bool

func (p passage) isMissing() bool  { return p.state == missing }
func (p passage) isRepeated() bool { return p.times > p.timesEarlier }

func countOf(all []passage, isFaulty fault) (n int) {
	for _, p := range all {
		n += order(isFaulty(p))
	}
	return n
}

// A shift is the moment from which a different share of keys has had a fault.
type shift struct {
	atMicros                  int64
	before, after             int // passages
	missedBefore, missedAfter int
}

// shiftOf returns the most significant shift in some passages, if there is one.
func shiftOf(all []passage, isFaulty fault) (_ shift, found bool) {
	share := func(i int) changes.Share { return shareOf(order(isFaulty(all[i])), 1) }
	x := changes.BestSplit(len(all), share, func(x *changes.Split) bool { return x.Before.Total >= minBaseline && x.After.Total >= minKeys })
	if x.Surprise <= minSurprise {
		return shift{}, false
	}
	return shift{all[x.At].AppendedMicros, x.At, len(all) - x.At, int(x.Before.Part), int(x.After.Part)}, true
}

func shareOf(part, total int) changes.Share {
	return changes.Share{Part: float64(part), Total: float64(total)}
}

func missingIn(all []passage) changes.Share {
	return shareOf(countOf(all, passage.isMissing), len(all))
}

// untilLast returns the passages up to the last one with a fault.
func untilLast(all []passage, isFaulty fault) []passage {
	for len(all) > 0 && !isFaulty(all[len(all)-1]) {
		all = all[:len(all)-1]
	}
	return all
}

// breakOf returns the shift at which a fault started on a link that had hardly ever had it. A later recovery does not hide it.
func breakOf(passages []passage, isFaulty fault) (shift, bool) {
	x, ok := shiftOf(untilLast(passages, isFaulty), isFaulty)
	wasReliable := float64(x.missedBefore) <= (1-reliable)*float64(x.before)
	if ok && !wasReliable { // a smaller incident may have come first
		return breakOf(passages[:x.before], isFaulty)
	}
	return x, ok && x.missedAfter >= minKeys && float64(x.missedAfter) >= minLoss*float64(x.after)
}

// phasesOf splits some passages at every shift in the share of missing keys.
func phasesOf(all []passage) [][]passage {
	x, ok := shiftOf(all, passage.isMissing)
	if !ok {
		x, ok = shiftOf(untilLast(all, passage.isMissing), passage.isMissing)
	}
	if ok {
		return slices.Concat(phasesOf(all[:x.before]), phasesOf(all[x.before:]))
	}
	if from, to, ok := dipOf(all); ok {
		return [][]passage{all[:from], all[from:to], all[to:]}
	}
	return [][]passage{all}
}

// dipOf returns the bounds of a stretch in the middle of some passages whose share of missing keys differs from that on both sides.
// A single shift can miss that, because the two sides dilute it.
func dipOf(all []passage) (from, to int, found bool) {
	sofar := make([]int, len(all)+1)
	for i, p := range all {
		sofar[i+1] = sofar[i] + order(p.isMissing())
	}
	missed, stride := sofar[len(all)], max(minKeys, len(all)/dipPositions)
	most := minSurprise + math.Log(dipPositions) // there are more stretches than shifts for chance to pick from
	for start := minBaseline; start < len(all); start += stride {
		for end := start + stride; end <= len(all)-minBaseline; end += stride {
			inside := sofar[end] - sofar[start]
			surprise := changes.Surprise(shareOf(inside, end-start), shareOf(missed-inside, len(all)-(end-start)))
			if surprise > most {
				from, to, most, found = start, end, surprise, true
			}
		}
	}
	return from, to, found
}

func shareArrived(all []passage) float64 {
	return 1 - float64(countOf(all, passage.isMissing))/float64(max(len(all), 1))
}

// isSteady reports whether the same share of keys has gone missing throughout, as it does at a step that filters.
func isSteady(all []passage) bool {
	isMixed := func(half []passage) bool { return 0 < shareArrived(half) && shareArrived(half) < 1 }
	if countOf(all, passage.isMissing) < minKeys || !isMixed(all[:len(all)/2]) || !isMixed(all[len(all)/2:]) {
		return false
	}
	// Among few keys, an outage is too short for a shift, but its keys are missing in a row.
	return isUsualRun(longestMissingRun(all), all) && len(phasesOf(all)) == 1
}

// isUsualRun reports whether chance can make that many keys in a row go missing among some passages.
func isUsualRun(run int, all []passage) bool {
	return float64(len(all))*math.Pow(1-shareArrived(all), float64(run)) >= minChanceOfRun
}

func longestMissingRun(all []passage) (longest int) {
	run := 0
	for _, p := range all {
		run++
		if !p.isMissing() {
			run = 0
		}
		longest = max(longest, run)
	}
	return longest
}
