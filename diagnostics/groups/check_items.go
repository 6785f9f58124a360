package groups

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/findings"
)

// maxClockSkew is the difference at which a consumer's clock counts as wrong. It is large because the measurement is
// only as precise as the interval between pulls.
const maxClockSkew = 30 * second

// threads looks for blocked threads in the stacks that the consumers reported.
func (c *checker) threads() {
	var ids []string
	stacks, threads := 0, int64(0)
	for id, a := range c.l.SelfReports {
		if a.Stack != "" {
			stacks++
		}
		if len(a.Blocked) > 0 {
			ids, threads = append(ids, id), threads+int64(len(a.Blocked))
		}
	}
	slices.Sort(ids)
	switch {
	case len(ids) > 0:
		c.add(ItemThreads, Problem, threads, onMembers, newSentence("check-blocked", "threads", threads, "members",
			names(ids)), newSentence("next-blocked"), ids...)
	case stacks == 0 && c.l.NotQueried != "":
		c.unknown(ItemThreads, onMembers, "check-not-asked", "reason", c.l.NotQueried)
	case c.l.SelfReports == nil:
		c.unknown(ItemThreads, onMembers, "check-not-queried")
	case stacks == 0:
		c.unknown(ItemThreads, onMembers, "check-no-stacks")
	default:
		c.fine(ItemThreads, int64(stacks), onMembers, "check-threads", "members", stacks)
	}
}

func (c *checker) queues() {
	gaps := int64(0)
	for i := range c.owners.Queues {
		if c.owners.Queues[i].gaps() > 0 {
			gaps++
		}
	}
	c.diagnosed(ItemOwners, gaps, onQueues, c.owners.Answer, findings.ConsumerRestarts, findings.QueueUnread)
	c.needsTrail()
	c.head()
	c.late()
}

func (c *checker) head() {
	n, behind, longest, key := int64(0), int64(0), int64(0), ""
	var ids []string
	for i := range c.g.Queues {
		q := &c.g.Queues[i]
		if !blocked(q, c.l.NowMicros) {
			continue
		}
		n, behind = n+1, behind+q.Head.Behind
		if age := c.l.NowMicros - q.Head.Since*1000; age > longest {
			longest, key = age, cmp.Or(q.Head.Keys, q.Head.UniqKey)
		}
		if q.Head.Client != "" {
			ids = append(ids, q.Head.Client)
		}
	}
	if n == 0 {
		c.fine(ItemHead, 0, onQueues, "check-no-head")
		return
	}
	c.add(ItemHead, Problem, n, onQueues, newSentence("check-head", "queues", n, "time", longest, "behind", behind, "key", key),
		newSentence("next-head"), ids...)
}

// needsTrail makes the last item unknown instead of fine if its measurement is missing.
func (c *checker) needsTrail() {
	if it := &c.r.Items[len(c.r.Items)-1]; it.Verdict == Fine && c.l.NoTrail != "" {
		it.Verdict = Unknown
	}
}

// late counts the messages whose invisible time ran out.
func (c *checker) late() {
	n := int64(0)
	var ids []string
	for i := range c.members.List {
		if m := &c.members.List[i]; m.Expired > 0 {
			n, ids = n+m.Expired, append(ids, m.ClientID)
		}
	}
	measured := newSentence("check-not-late")
	if c.l.NoTrail != "" {
		measured = c.l.noTrail("check")
	} else if n > 0 {
		measured = newSentence("check-late", "messages", n, "members", names(ids))
	}
	c.diagnosed(ItemLate, n, onMembers, measured, findings.AcksTooLate)
	c.needsTrail()
}

// minArrivals is the number of messages from which their distribution over the queues is stated.
const minArrivals = 50

// work looks for consumers and queues that differ from the others.
func (c *checker) work() {
	var idle []string
	for i := range c.members.List {
		if m := &c.members.List[i]; m.Mark == Idle {
			idle = append(idle, m.ClientID)
		}
	}
	if len(idle) > 0 {
		c.add(ItemIdle, Problem, int64(len(idle)), onMembers, c.l.idle(len(idle)), newSentence("next-idle"), idle...)
	} else {
		c.fine(ItemIdle, 0, onMembers, "check-no-idle")
	}

	answer := c.members.Answer
	if f := c.l.find(aboutConsumers...); f != nil {
		c.problem(ItemSlow, int64(len(f.Consumers)), onMembers, f)
	} else if slices.Contains([]string{membersAlike, memberAlone, memberShared}, answer.Code) {
		c.add(ItemSlow, Fine, 0, onMembers, answer, Sentence{})
	} else {
		c.add(ItemSlow, Unknown, 0, onMembers, answer, Sentence{})
	}

	f := &c.flow
	switch hot := c.l.find(findings.HotQueue); {
	case hot == nil && c.l.NoTrail != "":
		c.add(ItemHotQueue, Unknown, 0, onQueues, c.l.noTrail("check"), Sentence{})
	case hot == nil && f.messagesIn < minArrivals:
		c.unknown(ItemHotQueue, onQueues, "check-hot-few", "messages", f.messagesIn)
	default:
		c.diagnosed(ItemHotQueue, int64(100*f.HotShare), onQueues, newSentence("check-spread", "topic", f.Hot.Topic,
			"queue", f.Hot.QueueID, "share", f.HotShare, "time", f.SpanMicros), findings.HotQueue)
	}
}

// findings adds an item for each finding that no other item covers. A warning is listed as fine, and a stale finding as
// unknown.
func (c *checker) findings() {
	items := len(c.r.Items)
	for i := range c.l.Diagnosis.Findings {
		switch f := &c.l.Diagnosis.Findings[i]; {
		case c.reported[f]:
		case f.Stale:
			c.add(ItemFindings, Unknown, 0, onMembers, quote(findingTitle, f), quote(findingNext, f))
			c.covers(f)
		case f.Severity == findings.Warning:
			c.add(ItemFindings, Fine, 0, onMembers, quote(findingTitle, f), quote(findingNext, f))
			c.covers(f)
		default:
			c.problem(ItemFindings, 1, onMembers, f)
		}
	}
	switch {
	case !c.l.covered():
		c.unknown(ItemFindings, onMembers, "check-no-signals")
	case len(c.r.Items) > items:
	case len(c.reported) > 0:
		c.fine(ItemFindings, 0, onMembers, "check-no-other-findings")
	default:
		c.fine(ItemFindings, 0, onMembers, "check-no-findings")
	}
}

// clients compares versions and clocks.
func (c *checker) clients() {
	versions := map[string]int{}
	for i := range c.g.Members {
		m := &c.g.Members[i]
		versions[m.Language+" "+m.Version]++
	}
	var all []string
	for v := range versions {
		all = append(all, v)
	}
	slices.Sort(all)
	switch {
	case len(all) == 0:
		c.unknown(ItemVersions, onMembers, "check-nobody")
	case len(all) == 1:
		c.fine(ItemVersions, 1, onMembers, "check-version", "versions", all[0])
	default:
		c.diagnosed(ItemVersions, int64(len(all)), onMembers, newSentence("check-versions", "versions", names(all), "count",
			len(all)), findings.VersionSlow)
	}
	c.clocks()
}

// clocks compares the time of each consumer's last pull by its own clock and by the broker's.
func (c *checker) clocks() {
	var ids []string
	known, worst := 0, int64(0)
	for id, a := range c.l.SelfReports {
		if !a.ClockKnown {
			continue
		}
		known++
		if abs(a.ClockMicros) >= maxClockSkew {
			ids = append(ids, id)
			if abs(a.ClockMicros) > abs(worst) {
				worst = a.ClockMicros
			}
		}
	}
	slices.Sort(ids)
	code := "check-clock-ahead"
	if worst < 0 {
		code = "check-clock-behind"
	}
	switch {
	case len(ids) > 0:
		c.add(ItemClocks, Problem, abs(worst)/second, onMembers, newSentence(code, "members", names(ids), "time",
			abs(worst)), newSentence("next-clock"), ids...)
	case c.l.SelfReports == nil:
		c.unknown(ItemClocks, onMembers, "check-not-queried")
	case known == 0:
		c.unknown(ItemClocks, onMembers, "check-no-clock")
	default:
		c.fine(ItemClocks, int64(known), onMembers, "check-clocks", "members", known)
	}
}
