package flows

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// WatchedTime is how far back a Watcher looks.
const WatchedTime = time.Hour

const (
	maxBroken  = 100
	maxWatched = 1000 // links that a Watcher describes
)

// A Watcher reports the links that used to pass on nearly every key once, and no longer do. It belongs to one goroutine. Another node
// can continue with a copy in JSON. Watch replaces the lists instead of changing them.
type Watcher struct {
	// Broken and Repeating have the faults of the last result. They are remembered because their good time leaves the watched time first.
	Broken    []Breakage `json:"broken"`
	Repeating []Breakage `json:"repeating"`
	// Declining has the links that filter, and pass on less than they used to.
	Declining []Breakage `json:"declining"`
	// Links has the links of the last result whose keys identify single cases.
	Links         []WatchedLink `json:"links"`
	CheckedMicros int64         `json:"checkedMicros"` // the time of that result
	Stale         bool          `json:"stale"`         // the last call of Watch has failed
	// Partial reports that the last result has reached its limit of topics or of faults.
	Partial bool `json:"partial,omitempty"`
}

// A WatchedLink is a link as a Watcher has last seen it.
type WatchedLink struct {
	Link *Link `json:"link"` // with only those predecessors without which keys do not arrive
	followup.Pace
	Share    float64 `json:"share"`    // as in Row
	Reliable bool    `json:"reliable"` // nearly every key has arrived, at least for a while
}

// A Breakage is a link that loses or repeats keys.
type Breakage struct {
	Link *Link `json:"link"`
	findings.BrokenStep

	keys map[string]bool // the texts of the names that are lost
}

// Findings describes the faulty links.
func (w *Watcher) Findings() (all []findings.Finding) {
	for i := range w.Broken {
		all = append(all, w.Broken[i].Finding())
	}
	for i := range w.Repeating {
		all = append(all, w.Repeating[i].RepetitionFinding())
	}
	for i := range w.Declining {
		all = append(all, w.Declining[i].DeclineFinding())
	}
	for i := range all {
		all[i].Stale = w.Stale
	}
	return all
}

// Qualify marks a report as incomplete if the last result is partial. w and r may be nil.
func (w *Watcher) Qualify(r *findings.Report) *findings.Report {
	if w == nil || r == nil || !w.Partial || !r.Coverage.Complete {
		return r
	}
	out := *r
	out.Coverage.Incomplete("coverage-flows", "topics", maxTopics, "steps", maxBroken)
	return &out
}

// HasFaults reports whether there are findings.
func (w *Watcher) HasFaults() bool { return len(w.Broken)+len(w.Repeating)+len(w.Declining) > 0 }

// Watch brings the faulty links up to a time. A link stays broken until its keys have arrived, or are older than WatchedTime.
func (w *Watcher) Watch(ctx context.Context, source Source, judge Judge, now time.Time) error {
	w.Stale = true
	q := Query{FromMicros: now.Add(-WatchedTime).UnixMicro(), ToMicros: now.UnixMicro(), NowMicros: now.UnixMicro()}
	for _, b := range slices.Concat(w.Broken, w.Repeating) {
		q.Known = append(q.Known, b.Link)
	}
	s, err := Read(ctx, source, q)
	if err != nil {
		return err
	}
	broken, err := s.findBroken(ctx, judge, s.suspects(w.Broken))
	if err != nil {
		return err
	}
	declining, err := s.findDeclining(ctx, judge, broken)
	if err != nil {
		return err
	}
	*w = Watcher{Broken: broken, Declining: declining,
		Repeating: s.findRepeating(s.suspects(w.Repeating)), Links: s.watchedLinks(broken), CheckedMicros: q.NowMicros}
	w.Partial = s.TopicsLeftOut > 0 || max(len(w.Broken), len(w.Repeating), len(w.Declining)) >= maxBroken
	return nil
}

// suspects returns some known faults with their current links, and an empty Breakage for each other link.
func (s *Survey) suspects(known []Breakage) []Breakage {
	all := slices.Clone(known)
	for _, l := range s.Links {
		i := slices.IndexFunc(all, func(b Breakage) bool { return b.Link.From.Topic == l.From.Topic && b.Link.To == l.To })
		switch {
		case l.Reused:
		case i < 0:
			all = append(all, Breakage{Link: l})
		case all[i].Link.From == l.From && (l.Group != "" || all[i].Link.Group == ""): // a fault can leave too little evidence of the group
			all[i].Link = l
		}
	}
	return all
}

func (s *Survey) watchedLinks(broken []Breakage) (all []WatchedLink) {
	for _, b := range s.suspects(broken) {
		r := s.RowOf(b.Link)
		l := new(*b.Link)
		l.Predecessors = nil
		for _, other := range s.prerequisites(b.Link) {
			l.Predecessors = append(l.Predecessors, other.To)
		}
		all = append(all, WatchedLink{Link: l, Pace: s.measure(b.Link).Pace, Share: r.Share, Reliable: r.IsReliable() || b.SinceMicros > 0})
	}
	return all[:min(len(all), maxWatched)]
}

// findBroken returns the suspects that have lost keys, with each loss only once.
func (s *Survey) findBroken(ctx context.Context, judge Judge, suspects []Breakage) (broken []Breakage, err error) {
	for _, b := range suspects {
		isOtherBranch := func(other Breakage) bool {
			return other.Link.From == b.Link.From && slices.Contains(other.Link.Alternatives, b.Link.To)
		}
		if len(broken) == maxBroken || slices.ContainsFunc(broken, isOtherBranch) { // a key that takes neither branch is missing from both
			continue
		}
		isBroken, err := s.examine(ctx, judge, &b)
		if err != nil {
			return nil, err
		}
		switch same := slices.IndexFunc(broken, b.isOtherInputOf); {
		case !isBroken:
		case same < 0:
			broken = append(broken, b)
		case broken[same].Group == "":
			broken[same].Candidates = slices.Compact(slices.Sorted(slices.Values(slices.Concat(broken[same].Candidates, b.Candidates))))
		}
	}
	return broken, nil
}

// isOtherInputOf reports whether two breakages are the same loss of a step that waits for both of their earlier steps.
func (b *Breakage) isOtherInputOf(other Breakage) bool {
	shared := 0
	for key := range b.keys {
		shared += order(other.keys[key])
	}
	return b.To == other.To && 2*shared > len(b.keys)
}

// findRepeating returns the suspects that used to send one message for each key, and now send more.
func (s *Survey) findRepeating(suspects []Breakage) (all []Breakage) {
	for _, b := range suspects {
		arrived := s.measure(b.Link).arrived()
		if b.SinceMicros == 0 {
			x, ok := breakOf(arrived, passage.isRepeated)
			if !ok {
				continue
			}
			b.begin(x, s.q.NowMicros)
		}
		arrived = slices.DeleteFunc(arrived, func(p passage) bool { return p.AppendedMicros < b.SinceMicros })
		if repeated := untilLast(arrived, passage.isRepeated); len(repeated) > 0 {
			b.describe(s, len(arrived), countOf(arrived, passage.isRepeated), repeated[len(repeated)-1].AppendedMicros)
			if !b.hasFaded(s) {
				all = append(all, b)
			}
		}
	}
	// A join repeats its message if either of its inputs does, and each of its links shows that.
	var earliest []Breakage
	for _, b := range all {
		isInput := func(other Breakage) bool {
			return other.To != b.To && slices.ContainsFunc(s.Links, func(l *Link) bool { return l.From == other.To && l.To == b.To })
		}
		isSame := func(other Breakage) bool { return other.To == b.To }
		if len(earliest) < maxBroken && !slices.ContainsFunc(all, isInput) && !slices.ContainsFunc(earliest, isSame) {
			earliest = append(earliest, b)
		}
	}
	return earliest
}

func (b *Breakage) begin(x shift, nowMicros int64) {
	b.SinceMicros, b.DetectedMicros, b.Before = x.atMicros, nowMicros, 1-float64(x.missedBefore)/float64(x.before)
}

// describe sets the link's names, and how many of the keys since the fault's start have it.
func (b *Breakage) describe(s *Survey, keys, faulty int, lastMicros int64) {
	l := b.Link
	b.From, b.To, b.Group, b.Candidates, b.Fields, b.NextFields = l.From, l.To, l.Group, l.Candidates, l.Fields, l.NextFields
	b.Exact, b.Keys, b.Lost = s.isExact(s.measure(l)), keys, faulty
	b.CountedMicros, b.LastMicros, b.CheckedMicros = max(b.SinceMicros, s.q.FromMicros), lastMicros, s.q.NowMicros
}

// hasFaded reports whether a fault's start has left the watched time, and what remains of it is normal.
func (b *Breakage) hasFaded(s *Survey) bool {
	return b.SinceMicros < s.q.FromMicros && float64(b.Lost) < minLoss*float64(b.Keys)
}

// examine brings a breakage up to date, and reports whether its link has lost keys. One without a start is only suspected.
func (s *Survey) examine(ctx context.Context, judge Judge, b *Breakage) (bool, error) {
	m := s.measure(b.Link)
	passages, isKnown := s.judged(m), b.SinceMicros > 0
	if _, ok := breakOf(passages, passage.isMissing); !ok && !isKnown {
		return false, nil
	}
	r := s.RowOf(b.Link)
	r.Steady = false // once its good time has left the range, a broken link looks like a filter
	stops, err := s.explainSampled(ctx, judge, &r)
	if err != nil {
		return false, err
	}
	stops = slices.DeleteFunc(stops, func(stop Stop) bool { return !s.isLostHere(&stop) })
	b.keys = map[string]bool{}
	for _, stop := range stops {
		b.keys[stop.name.text] = true
	}
	passages = slices.DeleteFunc(passages, func(p passage) bool { return p.state == missing && !b.keys[p.key.text] })
	if !isKnown {
		x, ok := breakOf(passages, passage.isMissing)
		if !ok {
			return false, nil
		}
		b.begin(x, s.q.NowMicros)
	}
	stops = slices.DeleteFunc(stops, func(stop Stop) bool { return stop.StoredMicros < b.SinceMicros })
	if len(stops) == 0 {
		return false, nil
	}
	keys := countOf(passages, func(p passage) bool { return p.AppendedMicros >= b.SinceMicros })
	b.describe(s, keys, len(stops), stops[len(stops)-1].StoredMicros)
	if b.hasFaded(s) {
		return false, nil
	}
	h := History{Pace: m.Pace, nowMicros: s.q.NowMicros}
	h.noteOrder(m.passages, s.deliveredOnce(b.Link, m.passages))
	b.Held, b.Dead, b.DeadIn, b.Blocked, b.Awaits = h.Repair(stops).Held, 0, "", 0, ""
	for _, stop := range stops {
		switch stop.Reason {
		case Dead:
			b.Dead, b.DeadIn = b.Dead+1, stop.Group
		case Blocked:
			b.Blocked, b.Awaits = b.Blocked+1, cmp.Or(b.Awaits, stop.Awaits)
		}
	}
	stopped, others, err := s.Sides(ctx, &r, stops)
	b.Attribute, b.Value = culprit(stopped, others)
	return true, err
}

// isLostHere reports whether a stop counts against its own link. A key that the group has yet to handle is late, which other findings
// report. One that awaits another step counts against the link that leads there, if there is one.
func (s *Survey) isLostHere(stop *Stop) bool {
	if stop.Reason == Blocked {
		awaited := trail.ParseFlowStep(stop.Awaits)
		return !slices.ContainsFunc(s.Links, func(l *Link) bool { return l.To == awaited && !l.Reused })
	}
	return stop.claimsAbsence() || stop.Reason == Dead
}
