package findings

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// This file has the findings about quotas, pauses and rate limits. The last two replace the findings about the backlog
// that they cause.

const (
	// deletionWarning is how long before retention deletes a paused message that becomes critical. It matches the
	// threshold of the alert unread-deleted-soon.
	deletionWarning = 4 * time.Hour
	// unpausedSlack is the age up to which a backlog outside the paused queues is normal.
	unpausedSlack = 30 * time.Second
	// resumeSlack is how long the signals still show a backlog that grew during a pause.
	resumeSlack = time.Minute
)

// backlogCodes lists the findings that a pause or a rate limit causes in a healthy group.
var backlogCodes = []string{QueueUnread, NoConsumers, ConsumersMissing, Overloaded, HotQueue, FallingBehind}

// PauseExplains reports whether a group is paused, and has no old backlog outside the paused queues.
func PauseExplains(g *inspect.Group) bool {
	return len(g.Pauses) > 0 && g.UnpausedAge < unpausedSlack.Milliseconds()
}

func limited(g *inspect.Group) bool {
	return g.RateLimit != nil && g.RateLimit.Limiting && g.LagMessages > 0
}

// intended reports whether a finding describes only the effect of a pause or a rate limit.
func intended(g *inspect.Group, f *Finding, active bool, nowMicros int64) bool {
	if !slices.Contains(backlogCodes, f.Code) {
		return false
	}
	pauses, end := g.PastPauses, nowMicros
	if active {
		if PauseExplains(g) || limited(g) {
			return true
		}
		if f.Code == NoConsumers { // the group's state has confirmed it
			return false
		}
	} else {
		pauses = slices.Concat(pauses, g.Pauses)
		if f.UntilMicros != 0 {
			end = f.UntilMicros
		}
		if l := g.RateLimit; l != nil && l.Since*1000 < f.DetectedMicros && reachedLimit(f, l.PerSecond) {
			return true
		}
	}
	return slices.ContainsFunc(pauses, func(p inspect.Pause) bool {
		// Without signals about it, a pause of one topic or queue explains only a finding that started with it.
		from := p.Since*1000 - resumeSlack.Microseconds()
		return p.Since*1000 <= f.DetectedMicros && (p.Topic == "" && active || f.SinceMicros >= from) &&
			(p.Until == 0 || end <= p.Until*1000+resumeSlack.Microseconds())
	})
}

// reachedLimit reports whether the group completed about as many messages as its rate limit allows.
func reachedLimit(f *Finding, perSecond float64) bool {
	out, err := strconv.ParseFloat(f.Values["out"], 64)
	return err == nil && out >= 0.9*perSecond
}

// describePause completes the finding about a paused group.
func describePause(f *Finding, g *inspect.Group, nowMicros int64) {
	p := &g.Pauses[max(0, slices.IndexFunc(g.Pauses, func(p inspect.Pause) bool { return p.Topic == "" }))]
	queues := groupPage(g.Name, queuesTab)
	f.SinceMicros = p.Since * 1000
	f.set("by", p.By, "note", p.Reason, "held", g.PausedMessages)
	if p.Topic != "" {
		f.Topics = []string{p.Topic}
		f.set("topic", p.Topic)
	}
	if p.Broker != "" {
		f.set("broker", p.Broker, "queue", p.QueueID)
	}
	if p.Until != 0 {
		f.set("until", p.Until*1000)
	}
	f.addEvidence("pause-reason", queues).addEvidence("pause-holds", queues)
	if len(g.Pauses) > 1 {
		f.addEvidence("more-pauses", queues, "others", len(g.Pauses)-1)
	}
	f.setNext("resume", queues+"&do=resume")
	at := g.PausedDeletesAt
	if at == 0 || !slices.ContainsFunc(g.Pauses, func(p inspect.Pause) bool { return p.Until == 0 || p.Until > at }) {
		return
	}
	f.set("deletesAt", at*1000)
	if at*1000-nowMicros > deletionWarning.Microseconds() {
		f.addEvidence("pause-deletes", queues)
		return
	}
	f.Code, f.Severity = PausedTooLong, Critical
	f.setNext("resume-or-keep", queues+"&do=resume")
}

// describeLimit completes the finding about a group whose rate limit holds messages back.
func describeLimit(f *Finding, g *inspect.Group, s Summary, age time.Duration) {
	l, queues := g.RateLimit, groupPage(g.Name, queuesTab)
	f.set("by", l.By, "limit", l.PerSecond).addEvidence("backlog-waits", queues)
	if l.Reason != "" {
		f.addEvidence("pause-reason", queues, "note", l.Reason)
	}
	if l.Allowed < 0.99*l.PerSecond {
		f.addEvidence("ramping-up", queues, "allowed", l.Allowed)
	}
	if s.Arrivals >= l.PerSecond {
		f.addEvidence("above-limit", queues, "in", s.Arrivals)
		if age > oldBacklog {
			f.Severity = Major
		}
	}
	f.setNext("raise-limit", queues+"&do=limit")
}

// WithQuotas returns the ranked findings with one added for each quota that senders are exceeding.
func WithQuotas(all []Finding, quotas []inspect.QuotaState) []Finding {
	for i := range quotas {
		q := &quotas[i]
		if q.Over == 0 {
			continue
		}
		f := newFinding(QuotaExceeded, Major, 0).set("by", q.By, "limit", q.PerSecond, "over", q.Over, "user", q.User)
		where := "/controls"
		if f.subject = q.User; q.Topic != "" {
			f.Topics, where = []string{q.Topic}, topicPage(q.Topic)
			f.set("topic", q.Topic)
		}
		if q.ReportOnly {
			f.Severity = Warning
			f.addEvidence("quota-reports", where)
		} else {
			f.addEvidence("quota-rejects", where)
		}
		if q.Reason != "" {
			f.addEvidence("pause-reason", where, "note", q.Reason)
		}
		f.setNext("raise-quota", where).identify()
		f.Localize(catalog.Locale{})
		all = append(all, *f)
	}
	rank(all)
	return all
}

// Unblock is the code of the next step that offers to dead-letter the message at the head of an ordered queue.
// BlockingMessage is the code of the evidence about that message, whose page the caller may replace as for OpenMessage.
const (
	Unblock         = "unblock-queue"
	BlockingMessage = "blocking-message"
)

// BlocksQueue reports whether the finding is about a queue that makes no progress, and does not offer to unblock it.
func (f *Finding) BlocksQueue() bool {
	return (f.Code == MessageBlocks || f.Code == QueueStuck) && len(f.Groups) == 1 && f.Next.Code != Unblock
}

// OfferUnblock makes unblocking the next step of a finding for which BlocksQueue holds, if g consumes that queue in
// order. g must include its queues.
func (f *Finding) OfferUnblock(g *inspect.Group) {
	i := slices.IndexFunc(g.Queues, func(q inspect.GroupQueue) bool {
		return q.Head != nil && q.Topic == f.Values["topic"] && q.Broker == f.Values["broker"] &&
			strconv.Itoa(int(q.QueueID)) == f.Values["queue"]
	})
	if i < 0 {
		return
	}
	q, queues := &g.Queues[i], groupPage(g.Name, queuesTab)
	f.Evidence, f.Values = slices.Clone(f.Evidence), maps.Clone(f.Values) // other readers share them
	f.addEvidence(BlockingMessage, queues)
	f.setNext(Unblock, queues+"&"+page("", "do", "unblock", "topic", q.Topic, "broker", q.Broker, "queue", f.Values["queue"])[1:])
	f.Localize(catalog.Locale{})
}
