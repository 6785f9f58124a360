package findings

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/ledger"
)

// This file finds a tag whose messages all fail in a group, however small its share of the traffic is.
//
// The ledger counts sends and failures by tag, but not successes. A tag counts as failing while three things hold: it has as
// many failures as messages, the group has as many unfinished messages, and the retries that succeed are no more than the
// other failures explain.

// A suspect is a tag of a topic that has had a failure. Its counts start with that failure, and its exported fields are stored.
type suspect struct {
	Topic string `json:"topic"`
	Tag   string `json:"tag"`
	Since int64  `json:"since"`
	Last  int64  `json:"last"` // the last bucket with a failure

	Sent   int64 `json:"sent"`
	Failed int64 `json:"failed"` // attempts
	// Spare is the number of retries that may succeed without being this tag's. It is negative once one of them must have been.
	Spare     int64 `json:"spare,omitzero"`
	Succeeded int64 `json:"succeeded,omitzero"` // first attempts of any of the group's messages
	Dropped   int64 `json:"dropped,omitzero"`   // the group's dead letters
	Reported  bool  `json:"reported,omitzero"`
}

// followTags adds the newest bucket to the group's suspects, and drops those whose messages succeed.
func (g *group) followTags(a *Analyzer) {
	start := before(g.now, ledger.Step)
	var b groupBucket
	for _, newest := range g.flows.after(start) {
		b = newest.value
	}
	if len(g.Suspects)+len(b.failures) == 0 {
		return
	}
	var failures, recovered int64
	for _, x := range b.failures {
		failures += x.Messages
	}
	for _, q := range g.Queues {
		if q.retry() {
			recovered += q.row.Flow.Acknowledged
		}
	}
	for _, x := range b.failures {
		known := slices.ContainsFunc(g.Suspects, func(s suspect) bool { return s.Topic == x.Topic && s.Tag == x.Tag })
		if !known && x.Tag != "" && len(g.Suspects) < ledger.MaxParts {
			earlier := max(0, g.retries.Scheduled-failures) + recovered
			g.Suspects = append(g.Suspects, suspect{Topic: x.Topic, Tag: x.Tag, Since: start, Spare: earlier})
		}
	}
	kept := g.Suspects[:0]
	for _, s := range g.Suspects {
		own := b.failuresOf(s.Topic, s.Tag)
		if own > 0 {
			s.Last = g.now
		}
		sent, counted := a.Topics[s.Topic].sentWithTag(s.Tag, start)
		s.Sent, s.Failed, s.Spare = s.Sent+sent, s.Failed+own, s.Spare+failures-own-recovered
		s.Succeeded, s.Dropped = s.Succeeded+b.Acknowledged-recovered, s.Dropped+b.DeadLettered
		if counted && g.keepsFailing(&s) {
			kept = append(kept, s)
		}
	}
	g.Suspects = kept
}

func (b *groupBucket) failuresOf(topic, tag string) (n int64) {
	for _, x := range b.failures {
		if x.Topic == topic && x.Tag == tag {
			n += x.Messages
		}
	}
	return n
}

// sentWithTag returns the number of messages with a tag since from, and whether that is known. t may be nil.
func (t *topic) sentWithTag(tag string, from int64) (n int64, known bool) {
	if t == nil {
		return 0, false
	}
	if p := t.parts[partKey{"tag", tag}]; p != nil {
		return p.sends.after(from).sum(count), true
	}
	return 0, t.crowded <= from
}

// keepsFailing reports whether the counts still allow that none of a suspect's messages has succeeded.
func (g *group) keepsFailing(s *suspect) bool {
	unfinished, least := g.unfinished(), int64(mostly*float64(s.Sent))
	retriesSucceed := float64(-s.Spare) > (1-nearlyAll)*float64(s.Sent)
	nothingLeft := unfinished == 0 && span(s.Last, g.now) > window
	deadLettersNotify := s.Dropped > 0 && !s.Reported
	return s.Failed+g.backlog() >= least && unfinished+s.Dropped >= least && !retriesSucceed && !nothingLeft && !deadLettersNotify
}

// failingTag returns the suspect with the most messages among those that have failed for long enough, or nil. Retries must have
// failed too, because some applications return each first attempt by design. If no other message succeeds, the tag is not the
// cause, and the group's work has stopped.
func (g *group) failingTag() (worst *suspect) {
	for i := range g.Suspects {
		s := &g.Suspects[i]
		othersSucceed := s.Succeeded >= fewMessages && ratio(s.Succeeded, s.Sent) >= minShift && !g.stopped()
		proven := span(s.Since, g.now) >= tagFailsFor && s.Sent >= fewMessages && ratio(s.Failed, s.Sent) >= margin && othersSucceed
		if (proven || s.Reported) && (worst == nil || s.Sent > worst.Sent) {
			worst = s
		}
	}
	return worst
}

// judgeTags raises f, the finding about the group's retries, if all messages with one tag fail. If f is nil because they are too
// few to shift the share of retries, it returns a new finding.
func (g *group) judgeTags(f *Finding, a *Analyzer) *Finding {
	g.followTags(a)
	s := g.failingTag()
	if s == nil || g.expected.Idle || f != nil && f.Severity == Critical {
		return f
	}
	s.Reported = true
	if f == nil {
		f = g.finding(RetryStorm, "", s.Since)
		f.Level, f.count = ratio(s.Failed, s.Failed+s.Succeeded), g.flows.counter(func(b *groupBucket) int64 { return b.Retried })
	} else {
		f.Evidence = slices.Insert(f.Evidence, 0, Statement{Code: f.Values["title"]})
	}
	if s.Dropped > 0 {
		f.set("dropped", s.Dropped)
	}
	f.Code, f.Consumers, f.SinceMicros = RetryStorm, nil, min(cmp.Or(f.SinceMicros, s.Since), s.Since)
	f.set("title", "tag-fails", "topic", s.Topic, "tag", s.Tag, "tagSent", s.Sent, "tagFailed", s.Failed, "tagSince", s.Since)
	if f.Cause.Code != "failing-tag" {
		f.because(Suspected, "rejects-tag")
	}
	f.advise("fix-tag", page("/analysis", "set", "retried", "group", g.name))
	f.harms(lostMessages, AlertIncident).Alert = AlertIncident // also once its retries are late
	return f
}
