package flows

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Why no flow can be derived for a topic.
const (
	NoMessages  = "no-messages"  // it has none in the range
	TooFew      = "too-few"      // it has too few
	NoKeys      = "no-keys"      // they have no keys, business IDs or trace IDs
	ConstantKey = "constant-key" // they have only a few different keys
	ReusedKeys  = "reused-keys"  // the keys come back, and no other topic follows them closely
	Counters    = "counters"     // the keys are equal to another topic's, but may be two counters
	Unproven    = "unproven"     // another topic has its business IDs, but nothing shows that one follows the other
	Unrelated   = "unrelated"    // no other topic has its keys, business IDs or trace IDs
	Incomplete  = "incomplete"   // the trail has a gap, which may hide its messages or those that follow them
)

// Limits of a funnel.
const (
	MaxRows   = 100
	intervals = 20
)

// A Funnel is the steps that follow a first one.
type Funnel struct {
	// whether the trail has a gap, so that the rows may lack keys
	Incomplete bool `json:"incomplete,omitempty"`

	// Rows lists the steps as a tree, each after the one that it follows. The first is the start.
	Rows []Row `json:"rows"`
	// Truncated reports that steps beyond the limit of 100 are left out.
	Truncated bool   `json:"truncated"`
	Headline  int    `json:"headline"` // index of the row that most needs attention: one that has worsened, repeats keys or is late, or else the one that misses the most
	Text      string `json:"text"`     // the result in one sentence
}

// A Row is one step of a funnel. Its counts are of the sampled keys, and cover all keys of the step that it follows.
type Row struct {
	Step  trail.FlowStep `json:"step"`  // the step
	From  trail.FlowStep `json:"from"`  // the step that it follows; its topic is empty in the first row
	Depth int            `json:"depth"` // 0 for the first row
	// Repeated reports that the step has appeared higher up, as in a loop or where branches join. What follows it is not listed again.
	Repeated bool `json:"repeated"`

	Producer string `json:"producer"` // the producer group that sends most of the step's messages
	Group    string `json:"group"`    // the consumer group that performs the step; empty if that is unknown
	// why that group is named: client (the producer is its consumer's client or process), name (the producer group is named after it) timing (no other group held the message) or user (the request has named it)
	GroupEvidence string   `json:"groupEvidence"`
	Candidates    []string `json:"candidates"` // if the group is unknown, those that may perform the step
	ByTrace       bool     `json:"byTrace"`    // whether the steps share trace IDs instead of keys
	KeyPrefix     string   `json:"keyPrefix"`  // if not empty, only the keys with this prefix are followed
	// the business ID that is followed in the step that it follows, such as orderSn; several are separated by commas, and (key) is the message's key; empty if only keys or trace IDs are followed
	IDField string `json:"idField"`
	// the same for this step and its alternatives; in the first row, it is the field that the second row follows
	NextIDField string `json:"nextIdField"`
	// how the step changes the prefix of its keys, such as ORD=PAY- or =PAY_, separated by commas; a change that starts with ~ involves a business ID, whose text is unknown; empty if there is none
	PrefixChanges string `json:"prefixChanges"`
	// the messages whose business IDs may be missing from the trail
	Unindexed Unindexed `json:"unindexed"`
	// whether keys do not identify single cases, like a customer's ID; the counts are then of messages, and no list of keys is available
	Reused       bool             `json:"reused"`
	Alternatives []trail.FlowStep `json:"alternatives"` // the steps to which keys go instead

	OneIn     uint64 `json:"oneIn"`     // one key in this many was sampled
	Exact     bool   `json:"exact"`     // whether the counts cover every key of the range
	Keys      int    `json:"keys"`      // keys in the step that it follows, or in the first step; the sum of the next six
	Reached   int    `json:"reached"`   // keys that have reached this step
	Elsewhere int    `json:"elsewhere"` // keys that have taken an alternative
	Scheduled int    `json:"scheduled"` // keys whose message for this step was scheduled or is transactional, and has not been delivered
	Underway  int    `json:"underway"`  // keys that are still within the usual time, or behind older keys that are still arriving
	Unknown   int    `json:"unknown"`   // keys that could not be followed for that long, because of a gap, the end of a sampled period or unindexed messages
	Missing   int    `json:"missing"`   // keys that have not arrived in the usual time
	// the share that has reached the step, from 0 to 1, among the keys that have had the usual time; -1 if none has
	Share        float64 `json:"share"`
	MedianMicros int64   `json:"medianMicros"` // median time from the step that it follows, in microseconds
	P99Micros    int64   `json:"p99Micros"`    // 99th percentile of that time, in microseconds
	UsualMicros  int64   `json:"usualMicros"`  // the time after which a key counts as missing, in microseconds
	Late         int     `json:"late"`         // how many of the keys that are underway have exceeded the usual time
	DelayMicros  int64   `json:"delayMicros"`  // if late keys are still arriving, how long the last one took, in microseconds; otherwise 0
	Twice        int     `json:"twice"`        // keys that have reached the step more than once, although earlier keys hardly ever did
	Steady       bool    `json:"steady"`       // whether the same share of keys has gone missing throughout, as at a step that filters
	Declined     bool    `json:"declined"`     // whether such a step has suddenly passed on a smaller share, which shift describes

	Shift     *Shift     `json:"shift"`     // a significant change in the share of missing keys; null if there is none
	Worsened  bool       `json:"worsened"`  // whether keys are missing, although nearly all arrived on one side of the shift
	Intervals []Interval `json:"intervals"` // the keys by the time at which they entered the step that it follows
	// Why the missing keys have stopped, the most frequent reason first. It is empty if that was not looked up, as for a sample.
	Reasons []Reason `json:"reasons"`
	Text    string   `json:"text"` // notes about the step; may be empty
	// how the step and its group were inferred; empty in the first row
	EvidenceText string `json:"evidenceText"`

	link    *Link
	pace    followup.Pace
	missing []passage
}

// IsReliable reports whether nearly every key has reached the step, at least for a while.
func (r *Row) IsReliable() bool {
	return r.Share >= reliable || r.Shift != nil && max(r.Shift.Before, r.Shift.After) >= reliable
}

// MainReason returns the reason that lists the keys of a row's headline, or "" for those that have stopped.
func (r *Row) MainReason() string {
	switch {
	case r.Worsened:
		return ""
	case r.Twice > 0:
		return Twice
	case r.Late > 0:
		return Underway
	}
	return ""
}

// HasMixedKeys reports whether the earlier step also has keys that are not followed, and that no prefix excludes.
func (r *Row) HasMixedKeys() bool { return r.link.Mixed }

// A Shift is a change in the share of keys that go missing.
type Shift struct {
	AtMicros    int64   `json:"atMicros"`    // when it changed, in Unix microseconds
	Before      float64 `json:"before"`      // the share that was not missing before, from 0 to 1
	After       float64 `json:"after"`       // and since
	UntilMicros int64   `json:"untilMicros"` // if not 0, when keys stopped going missing again, in Unix microseconds
}

// An Interval counts the keys of one part of the range that have had the usual time.
type Interval struct {
	FromMicros   int64 `json:"fromMicros"`   // its start, in Unix microseconds
	Keys         int   `json:"keys"`         // number of keys
	Reached      int   `json:"reached"`      // how many of them have reached the step
	MedianMicros int64 `json:"medianMicros"` // their median time, in microseconds
}

// Funnels returns a funnel for each step that follows no other or, if start has a topic, for each of its steps that others follow. If
// it only follows others, they are those that lead to it. The largest is first.
func (s *Survey) Funnels(start trail.FlowStep) []Funnel {
	matches := func(step trail.FlowStep) bool {
		return start.Topic == "" || step.Topic == start.Topic && (start.Tag == "" || step.Tag == "" || step.Tag == start.Tag)
	}
	all := s.funnelsFrom(matches)
	if len(all) == 0 && start.Topic != "" {
		all = slices.DeleteFunc(s.funnelsFrom(func(trail.FlowStep) bool { return true }), func(f Funnel) bool {
			return !slices.ContainsFunc(f.Rows, func(r Row) bool { return matches(r.Step) })
		})
	}
	slices.SortStableFunc(all, func(a, b Funnel) int {
		return cmp.Or(len(b.Rows)-len(a.Rows), b.Rows[0].Keys*int(b.Rows[0].OneIn)-a.Rows[0].Keys*int(a.Rows[0].OneIn))
	})
	return all
}

func (s *Survey) funnelsFrom(mayStart func(trail.FlowStep) bool) (all []Funnel) {
	follows, first := map[trail.FlowStep]bool{}, map[trail.FlowStep]int{}
	for i, m := range slices.Backward(s.messages) {
		first[m.step] = i
	}
	starts := map[trail.FlowStep]bool{}
	for _, l := range s.Links {
		if mayStart(l.From) {
			starts[l.From], follows[l.To] = true, true
		}
	}
	shown := map[trail.FlowStep]bool{}
	// In a loop every step follows another, so the oldest is its start.
	for _, step := range slices.SortedFunc(maps.Keys(starts), func(a, b trail.FlowStep) int {
		return cmp.Or(order(follows[a])-order(follows[b]), first[a]-first[b])
	}) {
		if shown[step] {
			continue
		}
		f, own := Funnel{Rows: []Row{{Step: step, Producer: s.producerOf(step)}}}, map[trail.FlowStep]bool{step: true}
		s.addRows(&f, step, 1, own)
		start, next := &f.Rows[0], &f.Rows[1]
		start.Keys, start.Reached, start.OneIn, start.Exact, start.Share = next.Keys, next.Keys, next.OneIn, next.Exact, 1
		start.NextIDField = next.IDField
		f.chooseHeadline()
		maps.Copy(shown, own)
		all = append(all, f)
	}
	return all
}

func (f *Funnel) chooseHeadline() {
	urgency := func(r *Row) []int {
		isBlocked := len(r.Reasons) > 0 && r.Reasons[0].Reason == Blocked
		isUnexplained := r.Missing > 0 && !r.Steady && !isBlocked
		return []int{order(r.Worsened), order(r.Twice > 0), order(r.Late > 0), order(r.Declined && !isBlocked), order(isUnexplained), r.Missing * int(r.OneIn)}
	}
	f.Headline = 1
	for i := range f.Rows {
		if slices.Compare(urgency(&f.Rows[i]), urgency(&f.Rows[f.Headline])) > 0 {
			f.Headline = i
		}
	}
}

func (s *Survey) addRows(f *Funnel, from trail.FlowStep, depth int, shown map[trail.FlowStep]bool) {
	for _, l := range s.Links {
		if l.From != from {
			continue
		}
		if len(f.Rows) == MaxRows {
			f.Truncated = true
			return
		}
		r := s.RowOf(l)
		r.Depth, r.Repeated = depth, shown[l.To]
		f.Rows, shown[l.To] = append(f.Rows, r), true
		if !r.Repeated {
			s.addRows(f, l.To, depth+1, shown)
		}
	}
}

// RowOf measures a link.
func (s *Survey) RowOf(l *Link) Row {
	m := s.measure(l)
	r := Row{Step: l.To, From: l.From, Depth: 1, Producer: s.producerOf(l.To), Group: l.Group, GroupEvidence: l.GroupEvidence,
		Candidates: l.Candidates, ByTrace: l.ByTrace, KeyPrefix: l.KeyPrefix, Reused: l.Reused, Alternatives: l.Alternatives,
		OneIn: max(m.oneIn, 1), Exact: s.isExact(m), Keys: len(m.passages), Share: -1,
		MedianMicros: m.median, P99Micros: m.p99, UsualMicros: m.UsualMicros, DelayMicros: m.DelayMicros, link: l, pace: m.Pace,
		IDField: strings.Join(l.Fields, ","), NextIDField: strings.Join(l.NextFields, ","), PrefixChanges: l.Changes.String(), Unindexed: m.unindexed}
	counts := map[state]*int{reached: &r.Reached, elsewhere: &r.Elsewhere, scheduled: &r.Scheduled, underway: &r.Underway, unwatched: &r.Unknown,
		late: &r.Underway, unindexed: &r.Unknown, missing: &r.Missing}
	for _, p := range m.passages {
		*counts[p.state]++
		r.Late += order(p.state == late)
		if p.state == missing {
			r.missing = append(r.missing, p)
		}
	}
	if x, ok := breakOf(m.arrived(), passage.isRepeated); ok {
		r.Twice = countOf(m.passages, func(p passage) bool { return p.isRepeated() && p.AppendedMicros >= x.atMicros })
	}
	judged := s.judged(m)
	if len(judged) == 0 {
		return r
	}
	r.Intervals = intervalsOf(judged)
	arrived := 0
	for _, i := range r.Intervals {
		arrived += i.Reached
	}
	r.Share = float64(arrived) / float64(len(judged))
	r.Steady = isSteady(judged)
	x, ok := breakOf(judged, passage.isMissing)
	if !ok {
		x, ok = shiftOf(judged, passage.isMissing)
	}
	if before, during, declined := declineOf(judged); declined {
		r.Declined, r.Shift = true, &Shift{AtMicros: during[0].AppendedMicros, Before: shareArrived(before), After: shareArrived(during)}
		if last := during[len(during)-1].AppendedMicros; last < judged[len(judged)-minKeys].AppendedMicros {
			r.Shift.UntilMicros = last
		}
	} else if ok {
		r.Shift = &Shift{AtMicros: x.atMicros, Before: 1 - float64(x.missedBefore)/float64(x.before), After: 1 - float64(x.missedAfter)/float64(x.after)}
		if rest := judged[x.before+x.after:]; len(rest) >= minKeys {
			r.Shift.UntilMicros = rest[0].AppendedMicros
		}
		r.Worsened = r.IsReliable() && r.Missing >= minKeys
	}
	return r
}

func intervalsOf(all []passage) (parts []Interval) {
	from := all[0].AppendedMicros
	width := (all[len(all)-1].AppendedMicros-from)/int64(min(intervals, len(all)/minKeys+1)) + 1
	for len(all) > 0 {
		part := Interval{FromMicros: from + (all[0].AppendedMicros-from)/width*width}
		var delays []int64
		for ; len(all) > 0 && all[0].AppendedMicros < part.FromMicros+width; all = all[1:] {
			part.Keys++
			if all[0].state == reached {
				delays = append(delays, max(all[0].took, 0))
			}
		}
		slices.Sort(delays)
		if len(delays) > 0 {
			part.Reached, part.MedianMicros = len(delays), percentile(delays, 50)
		}
		parts = append(parts, part)
	}
	return parts
}

func (s *Survey) producerOf(step trail.FlowStep) (most string) {
	counts := map[string]int{}
	for _, m := range s.messages {
		if m.step == step && m.ProducerGroup != m.Topic { // a gRPC producer has no group, and the topic is recorded instead
			counts[m.ProducerGroup]++
			if counts[m.ProducerGroup] > counts[most] {
				most = m.ProducerGroup
			}
		}
	}
	return most
}

// Obstacle returns why a topic is in no flow or, if topic is empty, why there is no flow at all.
func (s *Survey) Obstacle(topic string) string {
	obstacle := s.obstacleInSample(topic)
	claimsAbsence := obstacle == NoMessages || obstacle == TooFew || obstacle == Unrelated || obstacle == noSharedKeys
	if claimsAbsence && !s.Coverage.AllMessages().Holds() {
		return Incomplete
	}
	return obstacle
}

// noSharedKeys is the obstacle for the empty topic, which stands for all.
const noSharedKeys = "none"

func (s *Survey) obstacleInSample(topic string) string {
	if topic == "" {
		return noSharedKeys
	}
	messages, keys := 0, map[string]bool{}
	for _, m := range s.messages {
		if m.Topic == topic && !m.onlyByID {
			messages, keys[joinKeys(m.Keys)+m.TraceIn] = messages+1, true
		}
	}
	distinct := len(keys)
	if p := s.distinctIDs[topic]; p != nil && p.values > distinct {
		messages, distinct = p.occurrences, p.values
	}
	switch {
	case s.stored[topic] == 0:
		return NoMessages
	case s.stored[topic] < minBaseline:
		return TooFew
	case s.obstacle[topic] != "":
		return s.obstacle[topic]
	case messages == 0:
		return NoKeys
	case distinct < minKeys:
		return ConstantKey
	case float64(messages) >= reusedFrom*float64(distinct):
		return ReusedKeys
	case slices.ContainsFunc(s.identities, func(id *identity) bool { return id.has(func(p *profile) bool { return p.topic == topic }) }):
		return Unproven
	}
	return Unrelated
}

// LinkBetween returns the link between two steps. If none was discovered, it returns one for their best identity, or else for the
// most frequent kind of key.
func (s *Survey) LinkBetween(from, to trail.FlowStep) *Link {
	within := func(asked, step trail.FlowStep) bool {
		return asked.Topic == step.Topic && (step.Tag == "" || asked.Tag == step.Tag)
	}
	for _, l := range s.Links {
		if within(from, l.From) && within(to, l.To) {
			narrowed := *l
			narrowed.From, narrowed.To = from, to
			return &narrowed
		}
	}
	// If only one of a topic's tags leads there, that is the one that is meant.
	fits := slices.DeleteFunc(slices.Clone(s.Links), func(l *Link) bool {
		return l.From.Topic != from.Topic || from.Tag != "" && from != l.From || !within(to, l.To) && to != trail.FlowStep{Topic: l.To.Topic}
	})
	if len(fits) == 1 {
		return new(*fits[0])
	}
	l, counts := &Link{From: from, To: to}, map[family]int{}
	for _, id := range s.identities {
		earlier, _ := id.in(from.Topic)
		later, _ := id.in(to.Topic)
		if len(earlier) > 0 && len(later) > 0 {
			s.setFields(l, id)
			s.setChanges(l)
			return l
		}
	}
	for _, m := range s.messages {
		for i := 0; has(from, m) && i < len(m.Keys); i++ {
			f := s.familyOf(m.Keys[i])
			counts[f]++
			if counts[f] > counts[l.family()] {
				l.KeyPrefix = f.prefix
			}
		}
	}
	for f := range counts {
		l.Mixed = l.Mixed || l.family().hides(f)
	}
	s.setChanges(l)
	return l
}
