package policy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/state/registry"
)

// Kinds of the registry objects that this package defines.
const (
	KindRule     = "alert rule"
	KindReceiver = registry.KindReceiver
	KindSilence  = "silence"
)

// Limits on the number of objects.
const (
	MaxRules      = 2000
	MaxTrailRules = 50 // each one queries ClickHouse
	MaxReceivers  = 100
	MaxSilences   = 200
)

// Policy holds the valid rules, receivers and silences of one version of the registry. It is immutable, and the zero
// value is empty.
type Policy struct {
	Rules     []*Compiled            // sorted by name; without the overrides
	Overrides map[string][]*Compiled // by built-in rule, from the least to the most specific
	Routes    []*Route
	Silences  []*Schedule
	// Invalid explains each object that was left out, for example because a newer version wrote it.
	Invalid []error

	state *registry.State // for the owners of topics and consumer groups
}

// kinds lists the kinds of the objects that Load compiles.
var kinds = []string{KindRule, KindReceiver, KindSilence}

// At returns the policy of another state of the registry. It compiles the objects again only if they have changed.
func (p *Policy) At(s *registry.State) *Policy {
	switch {
	case s == p.state:
		return p
	case !s.Same(p.state, kinds...):
		return Load(s)
	}
	same := *p
	same.state = s
	return &same
}

// Load returns the policy that a state of the registry defines.
func Load(s *registry.State) *Policy {
	p := &Policy{Overrides: map[string][]*Compiled{}, state: s}
	for _, kind := range kinds {
		for _, o := range s.List(kind) {
			if err := p.add(&o); err != nil {
				p.Invalid = append(p.Invalid, fmt.Errorf("%s %q is ignored: %w", kind, o.Name, err))
			}
		}
	}
	for _, overrides := range p.Overrides {
		slices.SortFunc(overrides, func(a, b *Compiled) int { return compareScopes(&a.Rule, &b.Rule) })
	}
	return p
}

func (p *Policy) add(o *registry.Object) error {
	switch o.Kind {
	case KindRule:
		r, err := DecodeRule(o.Spec)
		if err != nil {
			return err
		}
		c, err := r.Compile()
		switch {
		case err != nil:
			return err
		case c.Type == TypeOverride:
			p.Overrides[c.BuiltIn] = append(p.Overrides[c.BuiltIn], c)
		default:
			c.Share, p.Rules = o.Team, append(p.Rules, c)
		}
	case KindReceiver:
		r := &Route{Version: o.Version}
		err := json.Unmarshal(o.Spec, &r.StoredReceiver)
		if err == nil {
			r.Wait, r.Every, err = r.intervals()
		}
		if err != nil {
			return err
		}
		p.Routes = append(p.Routes, r)
	case KindSilence:
		var silence Silence
		if err := json.Unmarshal(o.Spec, &silence); err != nil {
			return err
		}
		schedule, err := silence.schedule()
		if err != nil {
			return err
		}
		schedule.By = o.ChangedBy
		p.Silences = append(p.Silences, schedule)
	}
	return nil
}

// CheckLimits returns an error if a change adds objects beyond the limit for their kind.
func CheckLimits(before, after *registry.State) error {
	for _, l := range []struct {
		name  string
		limit int
		count func(*registry.State) int
	}{
		{"alert rules", MaxRules, func(s *registry.State) int { return len(s.List(KindRule)) }},
		{"trail rules", MaxTrailRules, countTrailRules},
		{"receivers", MaxReceivers, func(s *registry.State) int { return len(s.List(KindReceiver)) }},
		{"silences", MaxSilences, func(s *registry.State) int { return len(s.List(KindSilence)) }},
	} {
		if n := l.count(after); n > l.limit && n > l.count(before) {
			return fmt.Errorf("there would be %d %s: the limit is %d", n, l.name, l.limit)
		}
	}
	return nil
}

func countTrailRules(s *registry.State) (n int) {
	for _, o := range s.List(KindRule) {
		var r Rule
		if json.Unmarshal(o.Spec, &r) == nil && r.Type == TypeTrail {
			n++
		}
	}
	return n
}

// Team returns the team that owns a consumer group or, if group is empty, a topic.
func (p *Policy) Team(group, topic string) string {
	switch {
	case p.state == nil:
		return ""
	case group != "":
		return p.state.Owner(registry.KindGroup, group)
	}
	return p.state.Owner(registry.KindTopic, topic)
}

// DefaultReceiver returns the name of a team's default receiver, or "".
func (p *Policy) DefaultReceiver(team string) string {
	if p.state == nil {
		return ""
	}
	return p.state.Teams()[team].Receiver
}

// Runbook returns the URL of a consumer group's runbook or, if it has none, the one that its topics have. It returns ""
// if the topics have different ones.
func (p *Policy) Runbook(group string, topics []string) (url string) {
	if own := p.info(registry.KindGroup, group).Runbook; own != "" {
		return own
	}
	for _, topic := range topics {
		switch one := p.info(registry.KindTopic, topic).Runbook; {
		case url == "":
			url = one
		case one != "" && one != url:
			return ""
		}
	}
	return url
}

func (p *Policy) info(kind, name string) registry.Info {
	if p.state == nil {
		return registry.Info{}
	}
	return p.state.Info(kind, name)
}

// TopicScope asks Uses about the rules that select consumer groups by their topics.
const TopicScope = "topic-scope"

// Uses reports whether an enabled rule has the given type or signal.
func (p *Policy) Uses(typeOrSignal string) bool {
	if typeOrSignal == TopicScope {
		byTopic := func(r *Compiled) bool { return r.Topic != "" && r.Type != TypeTrail }
		return slices.ContainsFunc(slices.Concat(append(slices.Collect(maps.Values(p.Overrides)), p.Rules)...), byTopic)
	}
	return slices.ContainsFunc(p.Rules,
		func(r *Compiled) bool { return !r.Off && (r.Type == typeOrSignal || r.Signal == typeOrSignal) })
}
