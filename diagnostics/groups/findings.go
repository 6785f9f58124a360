package groups

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Diagnosis holds what package findings knows about a group. The zero value means that nothing is known.
type Diagnosis struct {
	// Findings lists the active findings or, if the range is in the past, those that overlap it.
	Findings []findings.Finding
	Summary  *findings.Summary // nil if there are no signals for the group
	Coverage findings.Coverage
}

// find returns the highest-ranked finding with one of the codes, or nil. It skips stale findings, which may be over.
func (l *Snapshot) find(codes ...string) *findings.Finding {
	for i := range l.Diagnosis.Findings {
		if f := &l.Diagnosis.Findings[i]; !f.Stale && slices.Contains(codes, f.Code) {
			return f
		}
	}
	return nil
}

// covered reports whether the absence of a finding shows the absence of its problem.
func (l *Snapshot) covered() bool { return l.Current() && l.Diagnosis.Coverage.Complete }

// HotQueue returns the queue that a hot-queue finding names.
func (l *Snapshot) HotQueue() (q trail.QueueRef, ok bool) {
	f := l.find(findings.HotQueue)
	if f == nil {
		return q, false
	}
	id, _ := strconv.ParseInt(f.Values["queue"], 10, 32)
	return trail.QueueRef{Broker: f.Values["broker"], Topic: f.Values["topic"], QueueID: int32(id)}, true
}

// marks maps the findings that blame consumers to their Member.Mark.
var marks = map[string]string{
	findings.ConsumerHung: Hung, findings.GroupHung: Hung, findings.ConsumerSlow: Slow, findings.VersionSlow: Slow,
	findings.RolloutSlow: Slow, findings.NetworkSlow: Slow, findings.ConsumerFailing: Failing,
}

// aboutConsumers lists the findings that answer which consumer is slow.
var aboutConsumers = []string{findings.ConsumerHung, findings.GroupHung, findings.ConsumerSlow, findings.VersionSlow,
	findings.RolloutSlow, findings.NetworkSlow, findings.ConsumerFailing, findings.GroupSlow, findings.BusiestSlow,
	findings.ConsumerPausing, findings.QueueStuck, findings.MessageBlocks}

// Blame quotes a finding's title, and reports whether the finding blames consumers. Such a sentence has the code and
// the values under which the API reported that kind of consumer before there were findings.
func Blame(f *findings.Finding) (s Sentence, ok bool) {
	s, code := quote(findingTitle, f), "member"
	if len(f.Consumers) > 1 {
		code = "members"
	}
	switch marks[f.Code] {
	case Hung:
		s.Code, s.Values["time"] = code+"-hung", s.Values["idle"]
	case Slow:
		others, _ := strconv.ParseInt(f.Values["others"], 10, 64)
		s.Code, s.Values["time"] = code+"-slow-holds", s.Values["hold"]
		s.Values["others"] = "≤ " + catalog.Locale{}.Duration(time.Duration(others)*time.Microsecond)
	case Failing:
		s.Code = "members-fail"
		s.Values["others"] = catalog.Section("findings").Formatted("peers-succeed", f.Values)["othersShare"]
	default:
		return s, false
	}
	s.Values["members"] = names(f.Consumers)
	return s, true
}

// MembersOf measures each consumer over the range, and marks those that a finding blames.
func MembersOf(l *Snapshot) Members {
	out := Members{List: measure(l), Since: l.Work.SampleMicros, Answer: l.compareConsumers()}
	blamed := map[string]string{}
	for i := range l.Diagnosis.Findings {
		f := &l.Diagnosis.Findings[i]
		switch {
		case f.Stale:
		case f.Code == findings.HotQueue:
			blamed[f.Values["consumer"]] = cmp.Or(blamed[f.Values["consumer"]], Loaded)
		default:
			for _, id := range f.Consumers {
				blamed[id] = cmp.Or(blamed[id], marks[f.Code])
			}
		}
	}
	idle := 0
	for i := range out.List {
		m := &out.List[i]
		m.Mark = blamed[m.ClientID]
		if m.Mark == "" && m.Online && m.Queues == 0 && l.NowMicros/1000-m.ConnectedAt > joinMillis {
			m.Mark = Idle
			idle++
		}
	}
	if idle > 0 {
		out.Notes = append(out.Notes, l.idle(idle))
	}
	sortMembers(out.List)
	return out
}

// joinMillis is how long a new consumer may take to get its queues.
const joinMillis = 40_000

func (l *Snapshot) idle(n int) Sentence {
	return newSentence("members-idle", "idle", n, "members", len(l.online()), "queues", l.queuesOfTopic())
}

// Codes of the answers that rule out a slow consumer.
const (
	membersAlike = "members-alike"
	memberAlone  = "member-alone"
	memberShared = "member-shared"
)

// compareConsumers returns Members.Answer.
func (l *Snapshot) compareConsumers() Sentence {
	if f := l.find(aboutConsumers...); f != nil {
		s, _ := Blame(f)
		return s
	}
	online, summary := l.online(), l.Diagnosis.Summary
	switch {
	case !l.Current():
		return newSentence("members-past")
	case len(online) == 0 && l.Group.Awaited > 0:
		return newSentence("members-awaited", "members", l.Group.Awaited)
	case len(online) == 0:
		return newSentence(membersNone)
	case l.Group.Model == broadcasting:
		return newSentence("members-broadcast")
	case !l.covered():
		return newSentence("members-no-signals")
	case summary == nil || !summary.Alike:
		return newSentence("members-unsure")
	}
	var timed []string
	longest := int64(0)
	for _, c := range summary.Consumers {
		if c.Completions > 0 && c.HoldAtMostMicros >= 0 {
			timed, longest = append(timed, c.ClientID), max(longest, c.HoldAtMostMicros)
		}
	}
	switch {
	case len(timed) > 1:
		return newSentence(membersAlike, "members", len(timed), "time", longest)
	case len(timed) == 0:
		return newSentence("members-unsure")
	case len(online) > 1:
		return newSentence("members-one-timed", "member", timed[0], "time", longest)
	case slices.Contains(l.Group.SharedIDs, online[0]):
		return newSentence(memberShared, "member", online[0], "time", longest)
	}
	return newSentence(memberAlone, "time", longest)
}
