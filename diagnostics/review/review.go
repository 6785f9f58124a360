package review

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	live "github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

const texts catalog.Section = "review"

// Limits of a query.
const (
	MaxRange    = 24 * time.Hour
	DefaultLate = 30 * time.Second
	// MinLate is twice the longest time that a remoting consumer may delay committing an offset.
	MinLate = 2 * live.CommitInterval
	MaxLate = time.Hour
)

const (
	leadIn = 10 * time.Minute // read before the range, to find earlier deliveries
	// leadOut is read after the range, to know what became of its last messages.
	leadOut     = time.Minute
	maxFindings = 500
	maxNotes    = 100
)

const step = trail.CellMicros

// Progress is reported in thousandths. These constants mark where the longer steps start and end.
const screenTo, lateFrom, lateTo = 400, 600, 1000

// progress reports that done out of total units of a step are complete. The step spans from..to on the overall scale.
func (r *Review) progress(from, to, done, total int64) {
	if r.query.Progress != nil {
		r.query.Progress(from+(to-from)*done/max(total, 1), lateTo)
	}
}

// A Query selects what to review.
type Query struct {
	FromMicros, ToMicros int64
	// Group limits the review to one consumer group. Far fewer rows are then read, but causes that span groups are not
	// found.
	Group string
	Topic string
	Late  time.Duration // the wait above which a message is late
	Now   time.Time
	// ReplayFor limits the time that Run spends on reading rows. If it runs out, the review covers only the start of
	// the range.
	ReplayFor time.Duration
	// Exhaustive enables the search for producers' duplicates even in a range with more than ten million messages. That
	// search reads every message. Exhaustive also lifts the limit on the messages that are read by offset.
	Exhaustive bool
	// Examples, if not 0, limits how many messages Affected lists for each effect. All messages are still counted.
	Examples int
	// Effect, if not empty, allows Affected to omit the messages with other effects. Like Exhaustive, it lifts the
	// limit on the search for duplicates.
	Effect string
	// Progress, if not nil, is called with the amount of work done and the total, in arbitrary units. It may be called
	// from any goroutine, but not concurrently.
	Progress func(done, total int64)

	// The current topics and consumer groups show which groups read a topic, and how they consume.
	Topics []inspect.Topic
	Groups []inspect.Group
	// Omitted lists the broker groups that Topics and Groups do not include.
	Omitted []string
	// Findings holds the episodes that live diagnosis has recorded. It may be nil if only the affected messages are wanted.
	Findings *findings.Report

	periodRows int64 // replaces the constant in tests
}

// A Review is the analysis of a past time range.
type Review struct {
	// FromMicros is the start of the range, rounded to a whole bucket.
	FromMicros int64 `json:"fromMicros"`
	// ToMicros is the end of the range, rounded to a whole bucket. It is earlier than requested if the trail ends
	// earlier or a limit was reached.
	ToMicros int64 `json:"toMicros"`
	// ReadToMicros is the time up to which rows were read. It is later than ToMicros unless the range ends close to
	// the present.
	ReadToMicros int64 `json:"readToMicros"`
	// LateMicros is the wait above which a message counts as late.
	LateMicros int64 `json:"lateMicros"`
	// Findings lists the problems, the most severe first, and otherwise in the order of their start. One that has ended is shown
	// at its worst. One that still lasts has an untilMicros of 0, and is shown as it is now.
	Findings []findings.Finding `json:"findings"`
	// Impact counts the affected messages, the most affected first. Affected fills it.
	Impact []Impact `json:"impact"`
	// Complete reports whether the review has no known gaps. If it is false, problems may be missing, counts are lower
	// bounds, and the notes say why.
	Complete bool `json:"complete"`
	// Notes explains why the review is incomplete.
	Notes []Note `json:"notes"`

	query     Query
	history   trail.History
	past      trail.Past
	groups    map[string]*inspect.Group
	queues    map[trail.QueueRef]*queue
	readers   map[reader]*reading
	settles   map[string]bool        // the groups with a settlement in the screen
	deleted   map[string]int64       // when each group was deleted, unless it received messages again
	recreated map[string]int64       // when each topic was deleted
	deletions map[lossKey][]deletion // oldest first
	sent      int64                  // number of messages that producers sent in the range
}

// A reader is a consumer group that reads a topic.
type reader struct{ group, topic string }

type reading struct {
	since        int64 // its first delivery or settlement in the screen
	delivered    bool
	subscription string // the subscription of its last delivery
}

// A Note names something that the review could not check.
type Note struct {
	// Code identifies the limitation.
	Code string `json:"code"`
	// Values holds the fields that the text is rendered from.
	Values map[string]string `json:"values"`
	// Text is the rendered sentence.
	Text string `json:"text"`
}

// Localize implements catalog.Localizer.
func (n *Note) Localize(l catalog.Locale) {
	values := n.Values
	if n.Code == noteGap {
		values = catalog.Values("gap", verdict.Section.Text(l, n.Values["gap"], n.Values))
	}
	n.Text = texts.Text(l, n.Code, values)
}

const noteGap = "gap"

func (r *Review) note(code string, pairs ...any) { r.addNote(code, catalog.Values(pairs...)) }

func (r *Review) addNote(code string, values map[string]string) {
	r.Complete = false
	if len(r.Notes) >= maxNotes {
		code, values = "more-notes", catalog.Values("limit", maxNotes)
	}
	if !slices.ContainsFunc(r.Notes, func(n Note) bool { return n.Code == code && maps.Equal(n.Values, values) }) {
		n := Note{Code: code, Values: values}
		n.Localize(catalog.Locale{})
		r.Notes = append(r.Notes, n)
	}
}

// Validate returns an error if the query is outside the limits.
func (q *Query) Validate() error {
	switch length := time.Duration(q.ToMicros-q.FromMicros) * time.Microsecond; {
	case length > MaxRange+time.Minute: // allow for the delay between resolving "24h ago" and "now"
		return fmt.Errorf("the range of %v exceeds the maximum of %v", length.Round(time.Second), MaxRange)
	case q.Late < MinLate || q.Late > MaxLate:
		return fmt.Errorf("invalid late threshold %v: must be between %v and %v", q.Late, MinLate, MaxLate)
	case q.FromMicros >= q.newest():
		return fmt.Errorf("the range must start more than %v ago", trail.UsualLag+live.Step)
	}
	return nil
}

// newest returns the end of the last bucket that a healthy trail has fully stored.
func (q *Query) newest() int64 { return floor(q.Now.Add(-trail.UsualLag).UnixMicro()) }

func floor(micros int64) int64 { return micros - micros%step }

// Run collects the problems in a range. The query must be valid.
func Run(ctx context.Context, history trail.History, q Query) (*Review, error) {
	r := &Review{FromMicros: floor(q.FromMicros), ToMicros: min(floor(q.ToMicros+step-1), q.newest()),
		LateMicros: q.Late.Microseconds(), Complete: true, query: q, history: history,
		groups: map[string]*inspect.Group{}, queues: map[trail.QueueRef]*queue{}, readers: map[reader]*reading{},
		settles: map[string]bool{}, deleted: map[string]int64{}, recreated: map[string]int64{},
		deletions: map[lossKey][]deletion{}}
	for i := range q.Groups {
		r.groups[q.Groups[i].Name] = &q.Groups[i]
	}
	start := r.FromMicros - leadIn.Microseconds()
	end := min(floor(r.ToMicros+max(leadOut, q.Late).Microseconds()+step-1), q.newest())
	var err error
	r.past, err = history.Past(ctx, start, end)
	if err != nil {
		return nil, err
	}
	err = r.screen(ctx, start, end)
	if err != nil {
		return nil, err
	}
	if q.Findings != nil {
		r.addFindings()
	}
	r.noteGaps(&r.past.Coverage)
	for i := range r.past.Coverage.Removals {
		if removal := &r.past.Coverage.Removals[i]; removal.AtMicros >= r.FromMicros && removal.AtMicros <= r.ReadToMicros {
			r.noteRemoval(removal)
		}
	}
	for _, name := range q.Omitted {
		r.addNote(noteGap, verdict.GapValues(trail.Gap{Code: trail.GapOmitted, Broker: name}))
	}
	return r, nil
}

// addFindings lists the episodes that overlap the range, and notes the periods for which there may be more.
func (r *Review) addFindings() {
	q := &r.query
	wanted := func(f *findings.Finding) bool {
		aboutGroup := slices.Contains(f.Groups, q.Group) || len(f.Groups) == 0 && (len(f.Topics) == 0 ||
			slices.ContainsFunc(f.Topics, func(topic string) bool { return r.readers[reader{q.Group, topic}] != nil }))
		return cmp.Or(f.SinceMicros, f.DetectedMicros) < r.ToMicros && (q.Group == "" || aboutGroup) &&
			(q.Topic == "" || slices.Contains(f.Topics, q.Topic))
	}
	active, _ := q.Findings.Current(q.Now, wanted)
	r.Findings = append(active, q.Findings.Past(r.FromMicros, r.ToMicros, wanted)...)
	slices.SortFunc(r.Findings, func(a, b findings.Finding) int {
		return cmp.Or(findings.CompareSeverity(a, b), cmp.Compare(cmp.Or(a.SinceMicros, a.DetectedMicros), cmp.Or(b.SinceMicros, b.DetectedMicros)),
			cmp.Compare(a.ID, b.ID))
	})
	if len(r.Findings) > maxFindings {
		r.Findings = r.Findings[:maxFindings]
		r.note("too-many-findings", "limit", maxFindings)
	}
	r.Findings = findings.InEnglish(r.Findings)
	for _, gap := range q.Findings.Unwatched(max(r.FromMicros, r.startedUp()), r.ToMicros) {
		r.note("not-analyzed", "from", gap.FromMicros, "to", gap.ToMicros, "reason", "phrase.not-watched")
	}
	if forgotten := q.Findings.ForgottenMicros; forgotten >= r.FromMicros {
		r.note("not-analyzed", "from", r.FromMicros, "to", min(forgotten, r.ToMicros), "reason", "phrase.forgotten")
	}
}

// startUp is how long a new cluster may take to start its diagnosis.
const startUp = 30 * time.Second

// startedUp returns the time before which no problem can be missing, because the cluster did not exist or was still starting. It
// returns 0 if that is unknown.
func (r *Review) startedUp() int64 {
	born := r.past.BornMicros
	if born == 0 {
		return 0
	}
	for _, q := range r.queues {
		if len(q.tallies) > 0 && q.tallies[0].FirstMicros < born-startUp.Microseconds() { // the log was restored from a backup
			return 0
		}
	}
	return born + startUp.Microseconds()
}

// noteRemoval notes that a removal may have discarded messages, which no effect counts.
func (r *Review) noteRemoval(removal *trail.Removal) {
	switch {
	case removal.Forced:
		r.note("discarded", "brokerGroup", removal.Broker, "at", removal.AtMicros)
	case !removal.Orderly():
		r.note("maybe-discarded", "brokerGroup", removal.Broker)
	}
}

func (r *Review) noteGaps(c *trail.Coverage) {
	for _, gap := range c.Missing(trail.Need{FromMicros: r.FromMicros, ToMicros: r.ReadToMicros}) {
		r.addNote(noteGap, verdict.GapValues(gap))
	}
}

// skips reports whether a consumer group or topic is outside the query, or the group is a system group. group is empty
// for producers' duplicates.
func (r *Review) skips(group, topic string) bool {
	g := r.groups[group]
	return g != nil && g.System || r.query.Topic != "" && topic != r.query.Topic ||
		r.query.Group != "" && group != "" && group != r.query.Group
}

// isUnused reports whether no consumer is expected to read for a group, unless the query asks about that group.
func (r *Review) isUnused(group string) bool {
	if r.query.Findings == nil {
		return false
	}
	_, unused := r.query.Findings.Unused[group]
	return unused && r.query.Group != group
}

func (r *Review) broadcasts(group string) bool {
	g := r.groups[group]
	return g != nil && g.Model == "BROADCASTING"
}

// unacknowledged reports whether a group never acknowledged anything in the screen and may be broadcasting. The broker
// knows a group's model only once a consumer has connected since its start.
func (r *Review) unacknowledged(group string) bool {
	g := r.groups[group]
	return !r.settles[group] && (g == nil || g.Model != "CLUSTERING")
}
