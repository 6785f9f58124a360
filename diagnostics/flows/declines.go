package flows

import (
	"context"
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/changes"
)

// findDeclining returns the links on which a consumer has suddenly passed on a smaller share than it used to. It leaves out the steps
// that are reported as broken.
func (s *Survey) findDeclining(ctx context.Context, judge Judge, broken []Breakage) (all []Breakage, err error) {
	for _, l := range s.Links {
		isReported := func(b Breakage) bool { return b.To == l.To || slices.Contains(l.Alternatives, b.To) }
		hasConsumer := l.Group != "" || len(l.Candidates) > 0 // the share of a step that users take changes with their mood
		if l.Reused || !hasConsumer || len(all) == maxBroken || slices.ContainsFunc(slices.Concat(broken, all), isReported) {
			continue
		}
		passages := s.judged(s.measure(l))
		if _, _, ok := declineOf(passages); !ok {
			continue
		}
		r := s.RowOf(l)
		stops, err := s.explainSampled(ctx, judge, &r)
		if err != nil {
			return nil, err
		}
		absent := map[name]bool{}
		for i := range stops {
			absent[stops[i].name] = stops[i].claimsAbsence() || stops[i].Reason == Dead
		}
		before, during, ok := declineOf(slices.DeleteFunc(passages, func(p passage) bool { return p.isMissing() && !absent[p.key] }))
		if !ok {
			continue
		}
		b := Breakage{Link: l}
		b.SinceMicros, b.DetectedMicros, b.Before, b.After = during[0].AppendedMicros, s.q.NowMicros, shareArrived(before), shareArrived(during)
		b.describe(s, len(during), int(math.Round((b.Before-b.After)*float64(len(during)))), during[len(during)-1].AppendedMicros)
		all = append(all, b)
	}
	return all, nil
}

// declineOf returns the first phase of some passages, and the later ones from the first to the last in which clearly fewer keys
// arrived. It ignores a share that drifts, and a link that was reliable.
func declineOf(all []passage) (before, during []passage, found bool) {
	phases := phasesOf(all)
	before = phases[0]
	usual := shareArrived(before)
	isLower := func(phase []passage) bool { return shareArrived(phase) <= (1-minDecline)*usual }
	if len(before) < minDeclineBaseline || usual >= reliable || !slices.ContainsFunc(phases, isLower) || isDrift(phases) {
		return nil, nil, false
	}
	for !isLower(phases[len(phases)-1]) {
		phases = phases[:len(phases)-1]
	}
	return before, slices.Concat(phases[slices.IndexFunc(phases, isLower):]...), true
}

// declineIn returns the passages before, in and after a period if clearly fewer keys arrived in it, and nil otherwise. A period that
// the user has chosen needs less evidence than the worst of all possible ones, so it can show a loss that no search would.
func declineIn(all []passage, p Period) (phases [][]passage) {
	before := untilLast(all, func(x passage) bool { return x.AppendedMicros < p.FromMicros })
	until := untilLast(all, func(x passage) bool { return x.AppendedMicros < p.ToMicros })
	inside, after := until[len(before):], all[len(until):]
	outside := slices.Concat(before, after)
	isLower := shareArrived(inside) <= (1-minDecline)*shareArrived(outside)
	if len(outside) < minDeclineBaseline || !isLower || changes.Surprise(missingIn(inside), missingIn(outside)) < minSurpriseOfChosen {
		return nil
	}
	return slices.DeleteFunc([][]passage{before, inside, after}, func(phase []passage) bool { return len(phase) == 0 })
}

// isDrift reports whether a straight line explains the missing keys about as well as sudden changes between some phases do.
func isDrift(phases [][]passage) bool {
	all, sudden := slices.Concat(phases...), float64(costOfChange)
	for _, phase := range phases {
		sudden += missingIn(phase).LogLikelihood() - costOfChange
	}
	middle := float64(len(all)-1) / 2
	var covariance, variance, gradual float64
	for i, p := range all {
		covariance += (float64(i) - middle) * float64(order(!p.isMissing()))
		variance += (float64(i) - middle) * (float64(i) - middle)
	}
	mean := shareArrived(all)
	for i, p := range all {
		chance := min(max(mean+covariance/variance*(float64(i)-middle), leastChance), 1-leastChance)
		if p.isMissing() {
			chance = 1 - chance
		}
		gradual += math.Log(chance)
	}
	return gradual >= sudden
}
