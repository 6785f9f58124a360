package registry

import (
	"encoding/json"
	"maps"
	"slices"
)

// Kinds of the objects that describe topics and consumer groups. Each has the name of its topic or group, and an [Info]
// as its Spec.
const (
	KindTopic = "topic"
	KindGroup = "consumer group"
)

// Kinds of the objects that hold the declared expectations of a topic or consumer group, such as its deadline. Each has the
// name of its topic or group, and a findings.Expectation as its Spec.
const (
	KindTopicExpectation = "topic expectation"
	KindGroupExpectation = "group expectation"
)

// Info is what operators record about a topic or consumer group. It does not affect the broker.
type Info struct {
	Description string `json:"description"` // what the topic or group is for
	Team        string `json:"team"`        // the team that owns it, which alert rules and receivers can select
	Runbook     string `json:"runbook"`     // http or https URL of its runbook
}

// Info returns the description of a topic or consumer group, which is empty if none is stored.
func (s *State) Info(kind, name string) Info {
	o, _ := s.Get(kind, name)
	return o.info()
}

func (o *Object) info() (info Info) {
	if len(o.Spec) > 0 && (o.Kind == KindTopic || o.Kind == KindGroup) {
		_ = json.Unmarshal(o.Spec, &info) // an unreadable description counts as none
	}
	return info
}

// Owners returns the sorted names of the teams that own a topic or consumer group.
func (s *State) Owners() (teams []string) {
	for _, b := range s.kinds {
		teams = slices.AppendSeq(teams, maps.Keys(b.owners))
	}
	slices.Sort(teams)
	return slices.Compact(teams)
}

// KindReceiver is the kind of the receivers of alerts. Package policy defines them, and their secrets are sealed.
const KindReceiver = "receiver"
