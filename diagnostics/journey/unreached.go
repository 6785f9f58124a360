package journey

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Values of UnreachedStep.State.
const (
	StepMissed     = "missed"
	StepUnconsumed = "unconsumed"
	StepUnderway   = "underway"
	StepUnknown    = "unknown"
	StepBlocked    = "blocked"
	StepOptional   = "optional"
)

// stateOrder starts with the states that most need attention.
var stateOrder = []string{StepMissed, StepUnconsumed, StepUnderway, StepUnknown, StepBlocked, StepOptional}

const (
	// MaxUnreached limits the steps that are checked for one key, because each takes several queries.
	MaxUnreached = 5
	// maxCheckDelay is longer than the watcher's longest pause. If it has not looked for this long, the cluster is idle.
	maxCheckDelay = 6 * time.Minute
	// listLead is how long before the key the flow's list starts, so that it includes keys that have arrived.
	listLead = time.Hour
)

// An UnreachedStep is a step of a flow that usually follows one of a key's messages, but does not have the key. It is always inferred.
type UnreachedStep struct {
	// State is missed (nearly every key arrives, and this one is overdue), unconsumed (a group that may send it has not consumed the
	// earlier message), underway (it may still arrive), unknown (the evidence is incomplete), blocked (the key also lacks a step that
	// usually comes first) or optional (only a share of the keys arrives).
	State string         `json:"state"`
	ID    string         `json:"id"`   // ID of the key's message in the earlier step
	From  trail.FlowStep `json:"from"` // the earlier step
	Step  trail.FlowStep `json:"step"` // the step that does not have the key
	// Values holds the fields that the texts are rendered from.
	Values map[string]string `json:"values"`
	Text   string            `json:"text"` // the result in one sentence
	Next   string            `json:"next"` // what to do; empty unless the key is overdue
	Page   string            `json:"page"` // console path of the flow's list of stopped keys
}

// Localize implements catalog.Localizer.
func (u *UnreachedStep) Localize(l catalog.Locale) {
	code := "unreached." + u.State
	if u.Values["overdue"] != "" {
		code = "unreached.overdue"
	}
	u.Text = verdict.Section.Text(l, code, u.Values)
	if u.State == StepMissed || u.Values["overdue"] != "" {
		u.Next = verdict.Section.Text(l, "unreached.next", u.Values)
	}
}

// Flows holds the links that a journey is compared with.
type Flows struct {
	Links         []flows.WatchedLink // those that the user may see
	CheckedMicros int64               // when they were measured
	NowMicros     int64
	// ArrivalOf searches the trail for a message's follow-up. A journey may lack it, because it can have another field or prefix.
	ArrivalOf func(l *flows.Link, m *trail.Message) flows.Arrival
}

// Unreached returns the steps that directly follow some stops and do not have their key, the most important first.
func Unreached(stops []Stop, f *Flows) (all []UnreachedStep) {
	type lead struct {
		*flows.WatchedLink
		stop *Stop
	}
	var leads []lead
	for i := range stops {
		stop := &stops[len(stops)-1-i] // of several messages that lead to one step, the newest counts
		for k := range f.Links {
			l := &f.Links[k]
			if !stop.leadsTo(l.Link) || hasAny(stops, l.Link.FollowUp().In...) {
				continue
			}
			known := slices.IndexFunc(leads, func(other lead) bool { return slices.Contains(other.Link.FollowUp().In, l.Link.To) })
			switch {
			case known < 0:
				leads = append(leads, lead{l, stop})
			case l.Reliable && !leads[known].Reliable: // of the inputs of a join, this one shows that the step is due
				leads[known] = lead{l, stop}
			}
		}
	}
	slices.SortStableFunc(leads, func(a, b lead) int { return cmp.Compare(b.Share, a.Share) })
	for _, lead := range leads[:min(len(leads), MaxUnreached)] {
		if arrival := f.ArrivalOf(lead.Link, lead.stop.visible); arrival != flows.Arrived {
			all = append(all, f.describe(lead.WatchedLink, lead.stop, stops, arrival))
		}
	}
	// A step that waits for another unreached one is only a consequence.
	if slices.ContainsFunc(all, func(u UnreachedStep) bool { return u.State != StepBlocked && u.State != StepOptional }) {
		all = slices.DeleteFunc(all, func(u UnreachedStep) bool { return u.State == StepBlocked })
	}
	slices.SortStableFunc(all, func(a, b UnreachedStep) int {
		return slices.Index(stateOrder, a.State) - slices.Index(stateOrder, b.State)
	})
	return all
}

// leadsTo reports whether a stop's message is in a link's earlier step, and passes the filter of a group that may perform it.
func (s *Stop) leadsTo(l *flows.Link) bool {
	if s.visible == nil || !l.From.Has(s.visible) {
		return false
	}
	verdicts := s.verdictsOfSenders(l)
	return len(verdicts) == 0 || slices.ContainsFunc(verdicts, func(v verdict.Verdict) bool { return v.State != verdict.FilteredOut })
}

func (s *Stop) verdictsOfSenders(l *flows.Link) []verdict.Verdict {
	return slices.DeleteFunc(slices.Clone(s.Verdicts), func(v verdict.Verdict) bool {
		return v.State == verdict.NotSubscribed || v.Group != l.Group && !slices.Contains(l.Candidates, v.Group)
	})
}

// hasAny reports whether a message was sent to one of some steps, even if it is still scheduled or was rejected.
func hasAny(stops []Stop, steps ...trail.FlowStep) bool {
	return slices.ContainsFunc(stops, func(s Stop) bool {
		return slices.ContainsFunc(steps, func(step trail.FlowStep) bool {
			return step.Topic == s.Topic && (step.Tag == "" || step.Tag == s.Tag || s.Kind == Refused)
		})
	})
}

func (f *Flows) describe(l *flows.WatchedLink, stop *Stop, stops []Stop, arrival flows.Arrival) UnreachedStep {
	link, stored := l.Link, stop.visible.AppendedMicros
	var consumed, unfinished []string
	isUncertain := arrival == flows.MayBeUnseen || !stop.Judged
	for _, v := range stop.verdictsOfSenders(link) {
		switch {
		case v.State == verdict.Consumed:
			consumed = append(consumed, v.Group)
		case v.State == verdict.Unknown:
			isUncertain = true
		case v.State != verdict.FilteredOut:
			unfinished = append(unfinished, v.Group)
		}
	}
	needsConsumer := link.Group != "" || len(link.Candidates) > 0
	lacking := slices.IndexFunc(link.Predecessors, func(step trail.FlowStep) bool { return !hasAny(stops, step) })
	u := UnreachedStep{ID: stop.ID, From: link.From, Step: link.To, Values: catalog.Values("from", link.From.String(), "next", link.To.String(),
		"share", max(l.Share, 0), "usual", max(l.UsualMicros, l.DelayMicros))}
	switch {
	case lacking >= 0:
		u.State, u.Values["awaited"] = StepBlocked, link.Predecessors[lacking].String()
	case l.Share >= 0 && !l.IsReliableWithAlternatives(f.Links):
		u.State = StepOptional
	case len(unfinished) > 0:
		u.State, u.Values["groups"] = StepUnconsumed, strings.Join(unfinished, ", ")
	// A key is missed only if it was already overdue when the link was measured, because the step may have slowed down since.
	case f.isUnderway(l, stop, consumed, max(f.CheckedMicros, f.NowMicros-maxCheckDelay.Microseconds())):
		u.State = StepUnderway
		if !f.isUnderway(l, stop, consumed, f.NowMicros) {
			u.Values["overdue"] = "true"
		}
	case isUncertain || l.Share < 0 || needsConsumer && len(consumed) == 0:
		u.State = StepUnknown
	default:
		u.State, u.Values["groups"] = StepMissed, strings.Join(consumed, ", ")
		if link.Group != "" {
			u.Values["sender"] = "unreached.group"
		} else if needsConsumer {
			u.Values["sender"] = "unreached.candidates"
		}
	}
	query := url.Values{"topic": {link.From.String()}, "next": {link.To.String()}, "from": {strconv.FormatInt((stored-listLead.Microseconds())/1000, 10)}}
	u.Page = "/flows?" + query.Encode()
	if age := time.Duration(f.NowMicros-stored) * time.Microsecond; age > flows.WatchedTime/2 { // the command's default range may miss the key
		u.Values["range"] = " --from " + strconv.Itoa(int((age+listLead).Hours())+1) + "h"
	}
	u.Localize(catalog.Locale{})
	return u
}

// isUnderway reports whether a key could still arrive by itself at a time.
func (f *Flows) isUnderway(l *flows.WatchedLink, stop *Stop, groups []string, atMicros int64) bool {
	wasJustDelivered := slices.ContainsFunc(stop.holdings, func(h holding) bool {
		return slices.Contains(groups, h.group) && followup.Pace{UsualMicros: l.UsualMicros}.IsUnderway(h.from, f.NowMicros)
	})
	return wasJustDelivered || l.IsUnderway(stop.visible.AppendedMicros, atMicros)
}
