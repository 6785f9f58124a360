package findings

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The findings of package flows come from the trail rather than the ledger. They never notify, because only an owner knows whether
// every key should arrive.
const (
	StepStopped  = "step-stopped"  // nearly every key used to reach a step of a flow, and many no longer do
	StepRepeated = "step-repeated" // keys used to reach a step of a flow once, and many now reach it more often
	StepDeclined = "step-declined" // a step of a flow that passes on only a share of the keys has suddenly passed on fewer
)

// A BrokenStep is a step of a flow that many keys no longer reach, or reach more than once.
type BrokenStep struct {
	From, To                    trail.FlowStep
	Group                       string   // which performs it; empty if that is unknown
	Candidates                  []string // the groups that may, if it is unknown
	Fields, NextFields          []string // the business IDs that are followed, as in followup.Expectation
	SinceMicros, DetectedMicros int64
	CountedMicros, LastMicros   int64   // the start of the counts, and the last faulty key
	CheckedMicros               int64   // the end of the counts
	Before                      float64 // the share of keys that used to be fine
	After                       float64 // and the share since, at a step that filters
	Keys, Lost                  int     // Lost counts the faulty ones
	Exact                       bool    // whether those are not from a sample
	// Dead, Blocked and Held are parts of Lost: the keys that the group DeadIn has dead-lettered, those that have not reached the
	// step Awaits either, and those that may be waiting inside the application.
	Dead, Blocked, Held int
	DeadIn, Awaits      string
	Attribute, Value    string // the attribute that the lost keys share; see package compare
}

// Finding describes a step that loses keys.
func (b *BrokenStep) Finding() Finding {
	consumed := b.Lost - b.Dead - b.Blocked
	f := b.newFinding(StepStopped).set("dead", b.Dead, "consumed", consumed, "culprit", b.Value)
	if b.Attribute != "" {
		f.because(Suspected, "step-"+b.Attribute)
	}
	if b.Attribute == "client" {
		f.Consumers = []string{b.Value}
	}
	switch {
	case consumed == 0:
	case b.Group != "":
		f.note("step-consumed", "")
	case len(b.Candidates) > 0:
		f.note("step-candidates", "")
	default:
		f.note("step-no-sender", "")
	}
	if b.Dead > 0 {
		f.note("step-dead", "/dlq/"+url.PathEscape(b.DeadIn), "deadIn", b.DeadIn)
	}
	if b.Blocked > 0 {
		f.note("step-blocked", "", "blocked", b.Blocked, "awaits", b.Awaits)
		if awaited := trail.ParseFlowStep(b.Awaits).Topic; !slices.Contains(f.Topics, awaited) {
			f.Topics = slices.Insert(f.Topics, 1, awaited)
		}
	}
	mayBeHeld := 2*b.Held > consumed
	if mayBeHeld {
		f.note("step-held", "")
	}
	f.note("step-before", "")
	advice := "step-repair"
	switch {
	case 2*b.Blocked > b.Lost:
		advice, f.Groups = "step-check-awaited", nil
	case consumed == 0:
		advice = "step-resend"
	case mayBeHeld:
		advice = "step-check-held"
	case b.Group == "":
		advice = "step-find-sender"
	}
	return *f.advise(advice, b.page(""))
}

// RepetitionFinding describes a step that keys reach more than once.
func (b *BrokenStep) RepetitionFinding() Finding {
	f := b.newFinding(StepRepeated)
	b.noteSender(f)
	return *f.note("step-once-before", "").advise("step-list-repeated", b.page("twice"))
}

// DeclineFinding describes a step that filters, and has passed on less than it used to. It is a warning, because the keys themselves
// may have changed.
func (b *BrokenStep) DeclineFinding() Finding {
	f := b.newFinding(StepDeclined).set("title", StepDeclined, "after", b.After)
	f.Severity, f.Alert = Warning, ""
	if b.Exact {
		f.note("step-fewer", "")
	}
	if b.After == 0 {
		f.note("step-held", "")
	}
	b.noteSender(f)
	return *f.advise("step-check-decline", b.page(""))
}

func (b *BrokenStep) noteSender(f *Finding) {
	switch {
	case b.Group != "":
		f.note("step-sender", "")
	case len(b.Candidates) > 0:
		f.note("step-candidates", "")
	}
}

func (b *BrokenStep) newFinding(code string) *Finding {
	title := code
	if !b.Exact {
		title += "-sampled"
	}
	f := newFinding(code, title, b.SinceMicros).set("topic", b.From.Topic, "from", b.From.String(), "next", b.To.String(),
		"lost", b.Lost, "keys", b.Keys, "share", float64(b.Lost)/float64(b.Keys), "before", b.Before, "counted", b.CountedMicros, "last", b.LastMicros,
		"checked", b.CheckedMicros)
	f.ID = fmt.Sprintf("%s-%x", code, trail.KeyHash(b.From.String()+" "+b.To.String()))
	f.harms(lostMessages, AlertIncident)
	f.DetectedMicros, f.Topics = b.DetectedMicros, slices.Compact([]string{b.From.Topic, b.To.Topic})
	if b.Group != "" {
		f.set("group", b.Group).Groups = []string{b.Group}
	} else {
		f.set("candidates", strings.Join(b.Candidates, ", "))
	}
	if len(b.Fields) > 0 {
		f.set("idField", strings.Join(b.Fields, ","), "nextIdField", strings.Join(b.NextFields, ","))
		f.note("step-by-id", "")
	}
	return f
}

// page returns the path of the step's list of keys. It does not name the group, which the page would take as confirmed for a replay.
func (b *BrokenStep) page(reason string) string {
	// The range starts earlier, so that the page can show how the step used to work.
	from := b.CountedMicros - (10 * time.Minute).Microseconds()
	query := url.Values{"topic": {b.From.String()}, "next": {b.To.String()}, "from": {strconv.FormatInt(from/1000, 10)}}
	if reason != "" {
		query.Set("reason", reason)
	}
	return "/flows?" + query.Encode()
}

func (f *Finding) isAboutStep() bool {
	return slices.Contains([]string{StepStopped, StepRepeated, StepDeclined}, f.Code)
}

// RevealedTopics returns the topics that a reader must see in order to know of a finding with some values.
func RevealedTopics(code string, values map[string]string) (topics []string) {
	if f := (Finding{Code: code}); !f.isAboutStep() && code != AckedWithError {
		return nil
	}
	for _, name := range []string{"topic", "next", "awaits"} {
		if values[name] != "" {
			topics = append(topics, trail.ParseFlowStep(values[name]).Topic)
		}
	}
	return topics
}

// With returns a copy of r that also has some active findings.
func (r *Report) With(more []Finding) *Report {
	if r == nil || len(more) == 0 {
		return r
	}
	out := *r
	out.Active = byApplication(slices.Concat(r.Active, more))
	return &out
}

// WithoutFlowsOf returns r without the findings about the steps whose values are hidden. A step reveals that two topics have the same
// values. hidden gets the business IDs that are followed in a topic, if any.
func (r *Report) WithoutFlowsOf(hidden func(topic string, fields []string) bool) *Report {
	reveals := func(f Finding) bool {
		if !f.isAboutStep() {
			return false
		}
		earlier, later := followup.ParseFields(f.Values["idField"]), followup.ParseFields(f.Values["nextIdField"])
		// The field of an awaited step is not recorded, so either name counts there.
		awaited := trail.ParseFlowStep(f.Values["awaits"]).Topic
		return hidden(f.Topics[0], earlier) || hidden(trail.ParseFlowStep(f.Values["next"]).Topic, later) ||
			awaited != "" && hidden(awaited, slices.Concat(earlier, later))
	}
	if !slices.ContainsFunc(r.Active, reveals) {
		return r
	}
	out := *r
	out.Active = slices.DeleteFunc(slices.Clone(r.Active), reveals)
	return &out
}

// HasTraffic reports whether a topic has received messages recently.
func (r *Report) HasTraffic() bool {
	for _, t := range r.Topics {
		if t.PerSecond > 0 {
			return true
		}
	}
	return false
}
