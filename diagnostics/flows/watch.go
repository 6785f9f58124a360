package flows

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// WatchedTime is how far back a Watcher looks.
const WatchedTime = time.Hour

const (
	reliable  = 0.97 // the share of keys that a link must have passed on
	minLoss   = 0.05 // the share that it must have lost since
	maxBroken = 20
)

// A Watcher reports the links that used to pass on nearly every key, and now lose many. It belongs to one goroutine. Another node can
// continue with a copy in JSON.
type Watcher struct {
	// Broken has the links of the last result. They are remembered because their good time leaves the watched time first. Watch
	// replaces the list instead of changing it.
	Broken []Breakage `json:"broken"`
	Stale  bool       `json:"stale"` // the last call of Watch has failed
}

// A Breakage is a link that loses keys.
type Breakage struct {
	Link *Link `json:"link"`
	findings.BrokenStep
}

// Findings describes the broken links.
func (w *Watcher) Findings() (all []findings.Finding) {
	for i := range w.Broken {
		f := w.Broken[i].Finding()
		f.Stale = w.Stale
		all = append(all, f)
	}
	return all
}

// Watch brings the broken links up to a time. A link stays broken until its keys have arrived, or are older than WatchedTime.
func (w *Watcher) Watch(ctx context.Context, source Source, judge Judge, now time.Time) error {
	w.Stale = true
	q := Query{FromMicros: now.Add(-WatchedTime).UnixMicro(), ToMicros: now.UnixMicro(), NowMicros: now.UnixMicro()}
	for _, b := range w.Broken {
		if b.Link.byID() {
			q.Known = append(q.Known, b.Link)
		}
	}
	s, err := Read(ctx, source, q)
	if err != nil {
		return err
	}
	suspects := slices.Clone(w.Broken)
	for _, l := range s.Links {
		known := slices.IndexFunc(suspects, func(b Breakage) bool { return b.Link.From.Topic == l.From.Topic && b.Link.To == l.To })
		if known >= 0 && l.Group != "" && suspects[known].Link.From == l.From {
			suspects[known].Link = l
		} else if known < 0 && l.Group != "" && !l.Reused {
			suspects = append(suspects, Breakage{Link: l})
		}
	}
	var broken []Breakage
	for _, b := range suspects {
		isReported := func(other Breakage) bool {
			return other.Link.From == b.Link.From && slices.Contains(other.Link.Alternatives, b.Link.To)
		}
		if slices.ContainsFunc(broken, isReported) { // a key that takes neither branch is missing from both
			continue
		}
		isBroken, err := s.examine(ctx, judge, &b)
		if err != nil {
			return err
		}
		if isBroken && len(broken) < maxBroken {
			broken = append(broken, b)
		}
	}
	w.Broken, w.Stale = broken, false
	return nil
}

// examine brings a breakage up to date, and reports whether its link has lost keys. One without a start is only suspected.
func (s *Survey) examine(ctx context.Context, judge Judge, b *Breakage) (bool, error) {
	passages, isKnown := s.judged(s.measure(b.Link)), b.SinceMicros > 0
	if _, ok := breakOf(passages); !ok && !isKnown {
		return false, nil
	}
	r := s.RowOf(b.Link)
	stops, err := s.explainSampled(ctx, judge, &r)
	if err != nil {
		return false, err
	}
	// A key that the group has yet to handle is late, which other findings report.
	stops = slices.DeleteFunc(stops, func(stop Stop) bool { return stop.Reason != Consumed && stop.Reason != Dead })
	lost := map[name]bool{}
	for _, stop := range stops {
		lost[stop.name] = true
	}
	passages = slices.DeleteFunc(passages, func(p passage) bool { return p.state == missing && !lost[p.key] })
	if !isKnown {
		x, ok := breakOf(passages)
		if !ok {
			return false, nil
		}
		b.SinceMicros, b.DetectedMicros, b.Before = x.atMicros, s.q.NowMicros, 1-float64(x.missedBefore)/float64(x.before)
	}
	stops = slices.DeleteFunc(stops, func(stop Stop) bool { return stop.StoredMicros < b.SinceMicros })
	if len(stops) == 0 {
		return false, nil
	}
	b.From, b.To, b.Group, b.Exact = b.Link.From, b.Link.To, b.Link.Group, r.Exact
	b.Fields, b.NextFields = b.Link.Fields, b.Link.NextFields
	b.CountedMicros, b.LastMicros = max(b.SinceMicros, s.q.FromMicros), stops[len(stops)-1].StoredMicros
	b.Lost, b.Dead, b.Keys = len(stops), 0, 0
	for _, stop := range stops {
		b.Dead += order(stop.Reason == Dead)
	}
	for _, p := range passages {
		b.Keys += order(p.AppendedMicros >= b.SinceMicros)
	}
	if startIsPast := b.SinceMicros < s.q.FromMicros; startIsPast && float64(b.Lost) < minLoss*float64(b.Keys) { // the remaining loss is normal
		return false, nil
	}
	stopped, others, err := s.Sides(ctx, &r, stops)
	b.Attribute, b.Value = culprit(compare.Rank(Facts(stopped), Facts(others)))
	return true, err
}

// breakOf returns the shift at which a reliable link started to lose keys. A later recovery does not hide it.
func breakOf(passages []passage) (shift, bool) {
	last := len(passages)
	for last > 0 && passages[last-1].state != missing {
		last--
	}
	x, ok := shiftOf(passages[:last])
	wasReliable := float64(x.missedBefore) <= (1-reliable)*float64(x.before)
	return x, ok && wasReliable && x.missedAfter >= minKeys && float64(x.missedAfter) >= minLoss*float64(x.after)
}

// culprit returns what nearly all stopped messages have in common. It leaves out tags and keys, which not every reader of a finding may see.
func culprit(r compare.Result) (attribute, value string) {
	for _, wanted := range []string{compare.Client, compare.ClientVersion, compare.Producer} {
		for _, f := range r.Findings {
			if f.Attribute == wanted && float64(f.Chosen) >= mostly*float64(f.ChosenOf) {
				return f.Attribute, f.Value
			}
		}
	}
	return "", ""
}
