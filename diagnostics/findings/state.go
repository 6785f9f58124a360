package findings

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// oldBacklog is the age from which a backlog is reported even though no signal explains it.
const oldBacklog = 5 * time.Minute

// Current returns the ranked findings with their English texts. It corrects the active findings by the brokers' current
// state of the given consumer groups, and adds the problems that only this state shows. Findings about other groups are
// left out.
func (r *Report) Current(groups []inspect.Group, nowMicros int64) []Finding {
	all := confirm(r.Active, groups, true, nowMicros)
	has := map[string][]string{} // codes by group
	for i := range all {
		f := &all[i]
		for _, name := range f.Groups {
			has[name] = append(has[name], f.Code)
		}
	}
	for i := range groups {
		g := &groups[i]
		if g.System {
			continue
		}
		for _, f := range fromState(g, has[g.Name], r.Groups[g.Name], nowMicros) {
			f.identify()
			f.Localize(catalog.Locale{})
			all = append(all, *f)
		}
	}
	rank(all)
	return all
}

// Confirm returns the findings that the groups' settings and current state do not rule out, with their English texts.
// It drops a finding about a single group that is not in groups. Signals alone cannot distinguish a stalled consumer
// from one that is not expected to commit.
func Confirm(found []Finding, groups []inspect.Group) []Finding {
	return confirm(found, groups, true, 0)
}

// ConfirmPast is like Confirm for findings about an earlier time. It ignores the groups' present backlog and consumers.
func ConfirmPast(found []Finding, groups []inspect.Group) []Finding {
	return confirm(found, groups, false, 0)
}

// confirm implements Confirm and ConfirmPast. nowMicros is 0 if the time is not known.
func confirm(found []Finding, groups []inspect.Group, present bool, nowMicros int64) []Finding {
	byName := map[string]*inspect.Group{}
	for i := range found {
		for _, name := range found[i].Groups {
			byName[name] = nil
		}
	}
	for i := range groups {
		if _, wanted := byName[groups[i].Name]; wanted {
			byName[groups[i].Name] = &groups[i]
		}
	}
	var all []Finding
	for _, f := range found {
		active := present && f.UntilMicros == 0
		if len(f.Groups) == 1 && (!confirms(byName[f.Groups[0]], &f, active) ||
			intended(byName[f.Groups[0]], &f, active, cmp.Or(nowMicros, f.DetectedMicros))) {
			continue
		}
		if active && f.BlocksQueue() {
			f.OfferUnblock(byName[f.Groups[0]])
		}
		if len(f.Groups) == 1 && active && f.Values["backlog"] != "" {
			// Signals know only the queues that were read since the last change of leader.
			f.Backlog, f.Values = byName[f.Groups[0]].LagMessages, maps.Clone(f.Values)
			f.set("backlog", f.Backlog)
		}
		f.Localize(catalog.Locale{})
		all = append(all, f)
	}
	return all
}

// confirms reports whether a finding is consistent with the group's settings and, if it is active, with the group's
// current state.
func confirms(g *inspect.Group, f *Finding, active bool) bool {
	switch {
	case g == nil || g.System:
		return false
	case g.Model == "BROADCASTING": // its consumers store their offsets locally
		return f.Code == ConsumerRestarts || f.Code == ConsumerUnlike
	case f.unproven && g.ConsumeType == "CONSUME_ACTIVELY":
		return false
	case active && f.Code == NoConsumers:
		return !g.Online && g.LagMessages > 0
	case f.Code == QueueUnread:
		return (!active || g.ConsumeEnable && g.Online && g.LagMessages > 0) && (len(g.Subscriptions) == 0 ||
			len(f.Topics) == 0 || // the reader may not see the topic
			slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == f.Topics[0] }))
	case active && f.Code == FallingBehind:
		return g.ConsumeEnable && g.LagMessages > 0
	}
	return true
}

// fromState returns the problems that a group's state shows. has lists the codes that the group already has.
func fromState(g *inspect.Group, has []string, s Summary, now int64) (found []*Finding) {
	add := func(code string, severity Severity, sinceMillis int64) *Finding {
		f := newFinding(code, severity, sinceMillis*1000).set("group", g.Name, "backlog", g.LagMessages)
		f.Groups, f.Backlog = []string{g.Name}, g.LagMessages
		for _, s := range g.Subscriptions {
			if !slices.Contains(f.Topics, s.Topic) {
				f.Topics = append(f.Topics, s.Topic)
			}
		}
		found = append(found, f)
		return f
	}
	newest := int64(0)
	for i := range g.Members {
		newest = max(newest, g.Members[i].ConnectedAt)
	}
	settled := now-newest*1000 > window*stepMicros
	if len(g.Members) > 1 && !g.Consistent && settled {
		add(SubscriptionsVary, Critical, newest).addEvidence("subscriptions-lose", groupPage(g.Name, subscriptionsTab)).
			setNext("align-subscriptions", groupPage(g.Name, subscriptionsTab))
	}
	if len(g.SharedIDs) > 0 && settled {
		f := add(SharedClientID, Major, newest).set("consumers", list(g.SharedIDs))
		f.Consumers = g.SharedIDs
		f.addEvidence("same-queues", groupPage(g.Name, queuesTab)).setNext("set-instance-names", groupPage(g.Name, membersTab))
	}
	oldest := g.OldestWaiting
	if len(g.Pauses) > 0 {
		describePause(add(GroupPaused, Warning, 0), g, now)
		oldest = now/1000 - g.UnpausedAge
	}
	age := time.Duration(now-oldest*1000) * time.Microsecond
	switch {
	case g.LagMessages == 0 || g.Model == "BROADCASTING":
	case !g.ConsumeEnable:
		add(ConsumingDisabled, Major, 0).addEvidence("backlog-waits", groupPage(g.Name, queuesTab)).
			setNext("enable-consuming", groupPage(g.Name, queuesTab))
	case PauseExplains(g):
	case limited(g):
		describeLimit(add(RateLimited, Warning, 0), g, s, age)
	case !g.Online:
		// A client may pull or pop without ever sending a heartbeat.
		since := cmp.Or(g.LastSeen, g.OldestWaiting)
		if s.Completions == 0 && g.Awaited == 0 && now-since*1000 > window*stepMicros &&
			!slices.Contains(has, NoConsumers) {
			offlineFinding(add(NoConsumers, Critical, g.LastSeen))
		}
	case len(has) == 0 && g.OldestWaiting > 0 && age > oldBacklog:
		f := add(BacklogOld, Major, oldest).set("age", age.Round(time.Second))
		if gain := s.Completions - s.Arrivals; gain > 0.05*s.Completions {
			f.Severity = Warning
			f.addEvidence("catching-up", groupPage(g.Name, queuesTab), "in", s.Arrivals, "out", s.Completions, "remaining",
				duration(float64(g.LagMessages)/gain).Round(time.Second)).setNext("wait", groupPage(g.Name, queuesTab))
		} else {
			f.addEvidence("cause-unknown", groupPage(g.Name, queuesTab)).setNext("run-check", groupPage(g.Name, checkTab))
		}
	}
	return found
}
