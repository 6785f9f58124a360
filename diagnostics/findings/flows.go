package findings

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// The findings of package flows come from the trail rather than the ledger. They never notify, because only an owner knows whether
// every key should arrive.
const (
	StepStopped = "step-stopped" // nearly every key used to reach a step of a flow, and many no longer do
)

// A BrokenStep is a step of a flow that many keys no longer reach.
type BrokenStep struct {
	From, To                    trail.FlowStep
	Group                       string   // which performs it
	Fields, NextFields          []string // the business IDs that are followed, as in trail.FollowUp
	SinceMicros, DetectedMicros int64
	CountedMicros, LastMicros   int64   // the start of the counts, and the last lost key
	Before                      float64 // the share that used to arrive
	Keys, Lost, Dead            int     // Dead is a part of Lost
	Exact                       bool    // whether those are not from a sample
	Attribute, Value            string  // the attribute that the lost keys share; see package compare
}

// Finding describes the step.
func (b *BrokenStep) Finding() Finding {
	title := "step-stopped"
	if !b.Exact {
		title = "step-stopped-sampled"
	}
	f := newFinding(StepStopped, title, b.SinceMicros).set("group", b.Group, "topic", b.From.Topic, "from", b.From.String(), "next", b.To.String(),
		"lost", b.Lost, "keys", b.Keys, "share", float64(b.Lost)/float64(b.Keys), "before", b.Before, "dead", b.Dead,
		"consumed", b.Lost-b.Dead, "counted", b.CountedMicros, "last", b.LastMicros, "culprit", b.Value)
	if len(b.Fields) > 0 {
		f.set("idField", strings.Join(b.Fields, ","), "nextIdField", strings.Join(b.NextFields, ","))
		f.note("step-by-id", "")
	}
	f.ID = fmt.Sprintf("%s-%x", StepStopped, trail.KeyHash(b.From.String()+" "+b.To.String()))
	f.Severity, f.DetectedMicros = Major, b.DetectedMicros
	f.Groups, f.Topics = []string{b.Group}, slices.Compact([]string{b.From.Topic, b.To.Topic})
	if b.Attribute != "" {
		f.because(Suspected, "step-"+b.Attribute)
	}
	if b.Attribute == "client" {
		f.Consumers = []string{b.Value}
	}
	// The range starts earlier, so that the page can show how the step used to work.
	from := b.CountedMicros - (10 * time.Minute).Microseconds()
	query := url.Values{"topic": {b.From.String()}, "next": {b.To.String()}, "group": {b.Group}, "from": {strconv.FormatInt(from/1000, 10)}}
	if len(b.Fields) > 0 { // the group is only inferred, and the page would take it as confirmed for a replay
		query.Del("group")
	}
	if b.Lost > b.Dead {
		f.note("step-consumed", "")
	}
	if b.Dead > 0 {
		f.note("step-dead", "/dlq/"+url.PathEscape(b.Group))
	}
	return *f.note("step-before", "").advise("step-repair", "/flows?"+query.Encode())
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
		return f.Code == StepStopped && (hidden(f.Topics[0], trail.ParseFields(f.Values["idField"])) ||
			hidden(f.Topics[len(f.Topics)-1], trail.ParseFields(f.Values["nextIdField"])))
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
