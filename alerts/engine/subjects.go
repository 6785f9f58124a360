package engine

import (
	"slices"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/deadline"
)

// Reasons why a rule lacks data. Its firing alerts then keep firing, and it may miss new problems.
const (
	NoDataLeader    = "no-leader"       // the meta group has no leader
	NoDataNodes     = "missing-nodes"   // the leader of a broker group has not reported
	NoDataGroups    = "too-many-groups" // a node has more consumer groups with a backlog than it reports
	NoDataRemote    = "no-replica"      // the coordinator cannot reach any replica of some broker groups
	NoDataSignals   = "missing-signals" // live diagnosis is incomplete
	NoDataTrailOff  = "trail-off"
	NoDataTrailDown = "trail-down"
	NoDataTrailGap  = deadline.Gap // package deadline has further reasons
	NoDataTooSlow   = "too-slow"   // the rule's query timed out
	NoDataNoRoom    = "no-room"    // other rules have used up the limit on alerts, or the team's share of it
	NoDataQueued    = "queued"     // the rule's query is overdue, because it waits for those of other rules
	NoDataWaiting   = "waiting"    // the rule has no recent result yet
)

func (s *Snapshot) missingGroups() string {
	switch {
	case s.Partial:
		return NoDataNodes
	case slices.ContainsFunc(s.Nodes, func(n Node) bool { return len(n.Groups) >= maxReportedGroups }):
		return NoDataGroups
	}
	return ""
}

func (s *Snapshot) missingTopics() string {
	switch {
	case s.Remote:
		return NoDataRemote
	case s.Partial:
		return NoDataNodes
	}
	return ""
}

func (s *Snapshot) missingSignals() string {
	if !s.SignalsComplete {
		return NoDataSignals
	}
	return ""
}

func (s *Snapshot) policy() *policy.Policy {
	if s.Policy == nil {
		return &policy.Policy{}
	}
	return s.Policy
}

// groupsByName indexes s.Groups.
func (s *Snapshot) groupsByName() map[string]*Group {
	if s.reported == nil {
		s.reported = make(map[string]*Group, len(s.Groups))
		for i := range s.Groups {
			s.reported[s.Groups[i].Name] = &s.Groups[i]
		}
	}
	return s.reported
}

// subjectOf describes a consumer group for rules that select groups. reported is nil if s.Groups omits the group.
func (s *Snapshot) subjectOf(p *policy.Policy, name string, reported *Group) policy.Subject {
	if s.topicsOf == nil {
		s.topicsOf = make(map[string][]string, len(s.AllGroups))
		for i := range s.AllGroups {
			s.topicsOf[s.AllGroups[i].Name] = appendTopics(nil, &s.AllGroups[i])
		}
	}
	topics := slices.Clip(s.topicsOf[name])
	if reported != nil {
		topics = appendTopics(topics, &reported.Group)
	}
	return policy.Subject{Group: name, Topics: topics, Team: p.Team(name, "")}
}

// subjectOfLabels is like subjectOf for a finding of a built-in rule.
func (s *Snapshot) subjectOfLabels(labels map[string]string) policy.Subject {
	group := labels["consumer_group"]
	subject := s.subjectOf(s.policy(), group, s.groupsByName()[group])
	if topic := labels["topic"]; topic != "" {
		subject.Topics = []string{topic}
	}
	return subject
}

// appendTopics adds the topics that a group consumes. A group without consumers may have only offsets to show them.
func appendTopics(topics []string, g *inspect.Group) []string {
	add := func(topic string) {
		if !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	for i := range g.Subscriptions {
		add(g.Subscriptions[i].Topic)
	}
	for i := range g.Queues {
		if !g.Queues[i].Unsubscribed {
			add(g.Queues[i].Topic)
		}
	}
	return topics
}
