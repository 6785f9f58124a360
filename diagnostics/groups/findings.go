package groups

import (
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/verdict"
)

// The rest of this package computes statistics over the selected range, in which a healthy past can hide a recent
// change. When the range reaches the present, live findings therefore overrule every conclusion that contradicts them.

// Live holds the results of live diagnosis for a group.
type Live struct {
	Findings []findings.Finding
	Summary  *findings.Summary // nil if there are no signals for the group
	Coverage findings.Coverage
}

// Codes of sentences that quote a finding's title and its next step. The value "finding" holds its code.
const (
	findingTitle = "finding"
	findingNext  = "finding-next"
)

func quote(code string, f *findings.Finding) Sentence {
	s := Sentence{Code: code, Values: map[string]string{"finding": f.Code}, Tab: onMembers, finding: f}
	s.Localize(catalog.Locale{})
	return s
}

// Localize implements catalog.Localizer for sentences that quote a finding.
func (s *Sentence) Localize(l catalog.Locale) {
	if s.finding == nil {
		return
	}
	f := *s.finding
	f.Localize(l)
	s.Text = f.Title
	if s.Code == findingNext {
		s.Text = f.Next.Text
	}
}

// marks maps the findings that blame consumers to their Member.Mark.
var marks = map[string]string{
	findings.ConsumerHung: Hung, findings.GroupHung: Hung, findings.ConsumerSlow: Slow, findings.VersionSlow: Slow,
	findings.RolloutSlow: Slow, findings.NetworkSlow: Slow, findings.ConsumerFailing: Failing,
}

// aboutSpeed lists the findings that replace Members.Answer without marking a consumer.
var aboutSpeed = []string{findings.GroupSlow, findings.BusiestSlow, findings.ConsumerPausing, findings.QueueStuck,
	findings.MessageBlocks}

// current returns the live results if the look's range reaches the present, and otherwise nil.
func (l *Look) current() *Live {
	if !l.live() {
		return nil
	}
	return l.Live
}

// alike reports whether a sentence states that the consumers are equally fast.
func (s *Sentence) alike() bool {
	return strings.HasPrefix(s.Code, "members-alike") || strings.HasPrefix(s.Code, "members-same")
}

// overrule corrects Answer and each Mark to match the live findings.
func (m *Members) overrule(live *Live) {
	if live == nil {
		return
	}
	var first *findings.Finding
	blamed := map[string]string{}
	for i := range live.Findings {
		f := &live.Findings[i]
		if marks[f.Code] == "" && !slices.Contains(aboutSpeed, f.Code) {
			continue
		}
		if first == nil {
			first = f
		}
		for _, id := range f.Consumers {
			if blamed[id] == "" {
				blamed[id] = marks[f.Code]
			}
		}
	}
	recovered := first == nil && live.Summary != nil && live.Summary.Alike && live.Coverage.Complete
	changed, agreed := false, false
	for i := range m.List {
		one := &m.List[i]
		old := one.Mark == Hung || one.Mark == Slow
		agreed = agreed || one.Mark != "" && one.Mark == blamed[one.ClientID]
		if mark := blamed[one.ClientID]; mark != one.Mark && (mark != "" || old && (first != nil || recovered)) {
			one.Mark, changed = mark, true
		}
	}
	switch {
	case first != nil && (changed || !agreed):
		m.Answer = quote(findingTitle, first)
	case changed:
		m.Answer = say("members-recovered")
	case m.Answer.alike() && live.Summary != nil && !live.Summary.Alike:
		m.Answer = say("members-unsure")
	}
	if changed {
		m.Notes = slices.DeleteFunc(m.Notes, func(s Sentence) bool { return s.Code != "members-idle" })
	}
}

// agrees maps a finding to the prefixes of the Help.Answer codes whose advice matches its next step.
var agrees = map[string][]string{
	findings.ConsumerHung: {"help-member-hung"}, findings.ConsumerSlow: {"help-member-slow"},
	findings.HotQueue: {"help-hot"}, findings.NoConsumers: {"help-start"}, findings.MessageBlocks: {"help-head"},
	findings.QueueStuck: {"help-head"}, findings.ConsumingDisabled: {"help-disabled"},
	findings.BacklogOld: {"help-"}, findings.QueueUnread: {"help-stranded"},
	findings.Overloaded: {"help-more", "help-all-queues", "help-no-more"},
}

// overrule corrects the advice by the live findings. More consumers are recommended only to an overloaded group.
func (h *Help) overrule(live *Live) {
	if live == nil || strings.HasPrefix(h.Answer.Code, "help-stranded") {
		return
	}
	is := func(prefix string) bool { return strings.HasPrefix(h.Answer.Code, prefix) }
	scales := slices.ContainsFunc(agrees[findings.Overloaded], is)
	i := slices.IndexFunc(live.Findings, func(f findings.Finding) bool {
		return f.Severity != findings.Warning && f.Code != findings.NotForwarding
	})
	switch {
	case i < 0 && scales:
		h.Answer = say("help-unsure", "lag", number(h.Flow.Lag))
	case i < 0, slices.ContainsFunc(agrees[live.Findings[i].Code], is) &&
		(!scales || live.Findings[i].Code == findings.Overloaded):
		return
	default:
		h.Answer = quote(findingNext, &live.Findings[i])
	}
	h.More, h.Needed, h.CaughtUp = 0, 0, 0
}

// findings adds the item that reports live diagnosis.
func (c *checker) findings() {
	live := c.l.current()
	if live == nil {
		return
	}
	i := slices.IndexFunc(live.Findings, func(f findings.Finding) bool { return f.Severity != findings.Warning })
	switch {
	case i >= 0:
		f := &live.Findings[i]
		c.add(ItemFindings, Problem, int64(len(live.Findings)), onMembers, quote(findingTitle, f),
			quote(findingNext, f),
			f.Consumers...)
	case !live.Coverage.Complete:
		c.unknown(ItemFindings, onMembers, "check-no-signals")
	default:
		c.fine(ItemFindings, 0, onMembers, "check-no-findings")
	}
}

// Blame returns the sentence with which the overview's oddMembers field reports a finding, if it blames consumers.
func Blame(f *findings.Finding) (Sentence, bool) {
	span := func(name string) string {
		micros, _ := strconv.ParseInt(f.Values[name], 10, 64)
		return verdict.Span(micros)
	}
	share := func(name string) string {
		value, _ := strconv.ParseFloat(f.Values[name], 64)
		return percent(value)
	}
	code := "member"
	if len(f.Consumers) > 1 {
		code = "members"
	}
	who := []string{"members", names(f.Consumers), "count", f.Values["count"]}
	switch marks[f.Code] {
	case Hung:
		return say(code+"-hung", append(who, "time", span("idle"))...), true
	case Slow:
		return say(code+"-slow-holds", append(who, "time", span("hold"), "others", "≤ "+span("others"))...), true
	case Failing:
		return say("members-fail", append(who, "share", share("share"), "others", share("othersShare"))...), true
	}
	return Sentence{}, false
}
