package groups

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/verdict"
)

// clockOff is from when on a member's clock is off: what it tells of its last pull is as exact as pulls are apart.
const clockOff = 30 * second

// lateFew messages that come again are no problem, when they are less than 1 % as well.
const lateFew = 10

// threads looks at what members said of their threads.
func (c *checker) threads() {
	var ids []string
	told, threads := 0, int64(0)
	for id, a := range c.l.Asked {
		if a.Stack != "" {
			told++
		}
		if len(a.Blocked) > 0 {
			ids, threads = append(ids, id), threads+int64(len(a.Blocked))
		}
	}
	slices.Sort(ids)
	switch {
	case len(ids) > 0:
		c.add(ItemThreads, Problem, threads, onMembers, say("check-blocked", "threads", number(threads), "members",
			names(ids)), say("next-blocked"), ids...)
	case told == 0 && c.l.NotAsked != "":
		c.unknown(ItemThreads, onMembers, "check-not-asked", "reason", c.l.NotAsked)
	case told == 0:
		c.unknown(ItemThreads, onMembers, "check-no-stacks")
	default:
		c.fine(ItemThreads, int64(told), onMembers, "check-threads", "members", number(int64(told)))
	}
}

func (c *checker) queues() {
	gaps, flaps, long := int64(0), false, false
	for i := range c.owners.Queues {
		q := &c.owners.Queues[i]
		flaps = flaps || q.flaps
		if q.gaps() > 0 {
			gaps++
		}
		long = long || slices.ContainsFunc(q.Spans,
			func(s Span) bool { return s.Client == "" && s.ToMicros-s.FromMicros >= shareMicros })
	}
	switch {
	case c.l.NoTrail != "":
		c.add(ItemOwners, Unknown, 0, onQueues, c.owners.Answer, Sentence{})
	case flaps:
		c.add(ItemOwners, Problem, gaps, onQueues, c.owners.Answer, say("next-flaps"))
	case long:
		c.add(ItemOwners, Problem, gaps, onQueues, c.owners.Answer, say("next-gaps"))
	case gaps > 0: // as after a restart on a busy machine
		c.add(ItemOwners, Fine, gaps, onQueues, c.owners.Answer, Sentence{})
	default:
		c.add(ItemOwners, Fine, 0, onQueues, c.owners.Answer, Sentence{})
	}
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
	c.add(ItemHead, Problem, n, onQueues, say("check-head", "queues", number(n), "time", verdict.Span(longest),
		"behind",
		number(behind), "key", key), say("next-head"), ids...)
}

// late counts messages that came again because they were not acknowledged in time.
func (c *checker) late() {
	if c.l.NoTrail != "" {
		c.unknown(ItemLate, onMembers, "check-untold", "reason", c.l.NoTrail)
		return
	}
	n := int64(0)
	var ids []string
	for i := range c.members.List {
		if m := &c.members.List[i]; m.Expired > 0 {
			n, ids = n+m.Expired, append(ids, m.ClientID)
		}
	}
	taken := uint64(0)
	for i := range c.l.Work.Members {
		taken += c.l.Work.Members[i].Taken
	}
	late := say("check-late", "messages", number(n), "members", names(ids))
	switch {
	case n == 0:
		c.fine(ItemLate, 0, onMembers, "check-not-late")
	case n < lateFew && uint64(n)*100 < taken: // as a restart of a member or a broker makes
		c.add(ItemLate, Fine, n, onMembers, late, Sentence{})
	default:
		c.add(ItemLate, Problem, n, onMembers, late, say("next-late"), ids...)
	}
}

// work looks for members and queues that differ from the others.
func (c *checker) work() {
	var idle, slow []string
	for i := range c.members.List {
		switch m := &c.members.List[i]; m.Mark {
		case Idle:
			idle = append(idle, m.ClientID)
		case "", Loaded:
		default:
			slow = append(slow, m.ClientID)
		}
	}
	queues := number(int64(c.l.queuesOfTopic()))
	if len(idle) > 0 {
		c.add(ItemIdle, Problem, int64(len(idle)), onMembers, say("members-idle", "idle", number(int64(len(idle))),
			"members", number(int64(len(c.l.online()))), "queues", queues), say("next-idle"), idle...)
	} else {
		c.fine(ItemIdle, 0, onMembers, "check-no-idle")
	}
	switch answer := c.members.Answer; {
	case len(slow) > 0:
		c.add(ItemSlow, Problem, int64(len(slow)), onMembers, answer, say("next-slow"), slow...)
	case answer.alike(), answer.Code == "members-recovered",
		strings.HasPrefix(answer.Code, "member-alone"), strings.HasPrefix(answer.Code, "member-shared"),
		answer.Code == "member-loaded":
		c.add(ItemSlow, Fine, 0, onMembers, answer, Sentence{})
	default:
		c.add(ItemSlow, Unknown, 0, onMembers, answer, Sentence{})
	}
	f := &c.flow
	pairs := []string{"topic", f.Hot.Topic, "queue", number(int64(f.Hot.QueueID)), "share", percent(f.HotShare),
		"queues", number(int64(f.Queues))}
	switch {
	case f.SpanMicros == 0:
		c.unknown(ItemHotQueue, onQueues, "check-untold", "reason", cmp.Or(c.l.NoTrail, "the span is too short"))
	case f.HasHotQueue() && !f.behind():
		c.fine(ItemHotQueue, int64(100*f.HotShare), onQueues, "check-hot-kept", pairs...)
	case f.HasHotQueue():
		c.add(ItemHotQueue, Problem, int64(100*f.HotShare), onQueues, say("check-hot", pairs...), say("next-hot"))
	case f.messagesIn < hotMessages:
		c.unknown(ItemHotQueue, onQueues, "check-hot-few", "messages", number(f.messagesIn))
	default:
		c.fine(ItemHotQueue, int64(100*f.HotShare), onQueues, "check-not-hot", pairs...)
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
		c.versions(all)
	}
	c.clocks()
}

// versions matter when the members that differ are those with one version.
func (c *checker) versions(all []string) {
	odd, rest := map[string][]string{}, map[string]bool{}
	for i := range c.members.List {
		m := &c.members.List[i]
		if v := m.Language + " " + m.Version; m.Online {
			switch m.Mark {
			case Hung, Slow, Failing:
				odd[v] = append(odd[v], m.ClientID)
			default:
				rest[v] = true
			}
		}
	}
	for v, ids := range odd {
		if len(odd) == 1 && !rest[v] {
			c.add(ItemVersions, Problem, int64(len(all)), onMembers, say("check-version-odd", "version", v, "members",
				names(ids)), say("next-versions"), ids...)
			return
		}
	}
	c.fine(ItemVersions, int64(len(all)), onMembers, "check-versions", "versions", names(all), "count",
		number(int64(len(all))))
}

// clocks compares when members say that they pulled last to when the broker got it.
func (c *checker) clocks() {
	var ids []string
	known, worst := 0, int64(0)
	for id, a := range c.l.Asked {
		if !a.ClockKnown {
			continue
		}
		known++
		if abs(a.ClockMicros) >= clockOff {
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
		c.add(ItemClocks, Problem, abs(worst)/second, onMembers, say(code, "members", names(ids), "time",
			verdict.Span(abs(worst))), say("next-clock"), ids...)
	case known == 0:
		c.unknown(ItemClocks, onMembers, "check-no-clock")
	default:
		c.fine(ItemClocks, int64(known), onMembers, "check-clocks", "members", number(int64(known)))
	}
}
