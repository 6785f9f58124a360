package teams

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Rules, silences and receivers have no owner. One is a team user's if it can match nothing but that user's topics and
// consumer groups: the user sees it with any right on those, and may change it with rightAlerts.

// Alerting returns the rules, silences and receivers of state that the user sees.
func (t *TeamScope) Alerting(state *registry.State) *registry.State {
	all := slices.Concat(state.List(policy.KindRule), state.List(policy.KindSilence), state.List(policy.KindReceiver))
	return registry.Of(state.Version, Only(all, func(o *registry.Object) bool { return t.checkObject(o, sources.AnyRight) == nil })...)
}

var KindNames = map[string]string{api.KindTopic: "topic", api.KindGroup: "consumer group"}

var errNotAlerting = denied("it is not an alert rule, a silence or a receiver")

// checkObject returns an error unless the user has one of the given rights on everything that an object can match.
func (t *TeamScope) checkObject(o *registry.Object, rights sources.Rights) error {
	switch o.Kind {
	case policy.KindRule:
		return t.CheckRule(new(sources.SpecOf[policy.Rule](o)), rights)
	case policy.KindSilence:
		return t.checkMatch(new(sources.SpecOf[policy.Silence](o).Match), rights)
	case policy.KindReceiver:
		return t.checkMatch(new(sources.SpecOf[policy.StoredReceiver](o).Match), rights)
	}
	return errNotAlerting
}

// subjectOfRule returns the kind of a rule's subjects, and the name or pattern that selects them, which may be empty.
func subjectOfRule(r *policy.Rule) (kind, name string) {
	if r.Signal == policy.SignalSilence || r.Event == policy.EventStored || r.Event == policy.EventUnmatched {
		return api.KindTopic, r.Topic
	}
	return api.KindGroup, r.Group
}

// CheckRule is checkObject for a rule. TestRuleFieldsAreScoped fails if policy.Rule gains a field.
func (t *TeamScope) CheckRule(r *policy.Rule, rights sources.Rights) error {
	if r.OtherTopic != "" {
		if err := t.requireName(sources.AnyRight, api.KindTopic, r.OtherTopic); err != nil {
			return err
		}
	}
	kind, name := subjectOfRule(r)
	if kind == api.KindGroup && r.Topic != "" { // a pattern would reveal which other topics the user's groups consume
		if err := t.requireName(sources.AnyRight, api.KindTopic, r.Topic); err != nil {
			return err
		}
	}
	switch {
	case r.Type == policy.TypeTrail && r.Topic == "":
		return denied("a team user's trail rule must name a topic")
	case r.Type == policy.TypeTrail && name == "":
		return denied("a team user's rule on retries or dead letters must name a consumer group")
	case r.Team != "":
		if name != "" && !strings.Contains(name, "*") {
			return cmp.Or(t.requireMember(r.Team), t.Require(rights, kind, name))
		}
		return t.requireTeam(r.Team, rights)
	case name == "":
		return denied("a team user's rule must name a " + KindNames[kind] + ", or select one of the user's teams")
	}
	return t.requireName(rights, kind, name)
}

// checkMatch is checkObject for the alerts that a silence or a receiver selects. A topic is not enough, because the
// alerts of other teams' consumer groups can have that label too.
func (t *TeamScope) checkMatch(m *policy.Match, rights sources.Rights) error {
	group, topic := m.Labels[GroupLabel], m.Labels[TopicLabel]
	if topic != "" {
		if err := t.requireName(sources.AnyRight, api.KindTopic, topic); err != nil {
			return err
		}
	}
	if group != "" && (len(m.Teams) == 0 || !strings.Contains(group, "*")) {
		err := t.requireName(rights, api.KindGroup, group)
		for _, team := range m.Teams {
			err = cmp.Or(err, t.requireMember(team))
		}
		return err
	}
	if len(m.Teams) == 0 {
		return denied("a team user's silence must name a consumer group or one of the user's teams")
	}
	for _, team := range m.Teams {
		if err := t.requireTeam(team, rights); err != nil {
			return err
		}
	}
	return nil
}

// requireName is like require for a field that could also hold a pattern.
func (t *TeamScope) requireName(rights sources.Rights, kind, name string) error {
	if strings.Contains(name, "*") {
		return denied(fmt.Sprintf("the pattern %q could match another team's %s; write a full name, or select your team",
			problem.Clip(name), KindNames[kind]))
	}
	return t.Require(rights, kind, name)
}

func (t *TeamScope) requireMember(team string) error {
	if !t.IsMember(team) {
		return denied(fmt.Sprintf("user %s is not a member of team %q", t.user.Name, problem.Clip(team)))
	}
	return nil
}

// requireTeam returns an error unless the user is a member of a team. To change something that applies to the whole
// team, the user also needs the right on each of the team's topics and consumer groups.
func (t *TeamScope) requireTeam(team string, rights sources.Rights) error {
	if err := t.requireMember(team); err != nil || rights == sources.AnyRight {
		return err
	}
	if !t.hasOnAllOf(team, rights) {
		return denied(fmt.Sprintf("user %s may not manage the alerts of every topic and consumer group of team %q; "+
			"name one of them instead", t.user.Name, team))
	}
	return nil
}

// hasOnAllOf reports whether the user has one of the given rights on each topic and consumer group that a team owns.
func (t *TeamScope) hasOnAllOf(team string, rights sources.Rights) bool {
	for kind := range sources.RegistryKinds {
		if slices.ContainsFunc(t.knownNames(kind), func(name string) bool { return t.ownerOf(kind, name) == team && !t.has(rights, kind, name) }) {
			return false
		}
	}
	return true
}

// MayReplay returns an error unless the user sees everything that a rule selects. The rule must have passed CheckRule,
// which lets any member see a rule about its team. That is not enough here, because the alert coordinator's samples are
// not restricted.
func (t *TeamScope) MayReplay(r *policy.Rule) error {
	if _, name := subjectOfRule(r); name != "" && !strings.Contains(name, "*") || t.hasOnAllOf(r.Team, sources.AnyRight) {
		return nil
	}
	return denied(fmt.Sprintf("user %s does not see every topic and consumer group of team %q; name one of them instead",
		t.user.Name, r.Team))
}

// MaskSubjects masks the hidden names in the subjects of a replay. Each subject is a list of label values, which can
// include a hidden topic of a visible group, or a group that has moved to another team since the sample was taken.
func (t *TeamScope) MaskSubjects(subjects []string) []string {
	return Only(subjects, func(subject *string) bool {
		names := strings.Fields(*subject)
		for i, name := range names {
			if !t.SeesGroup(name) && !t.SeesTopic(name) {
				names[i] = findings.HiddenName
			}
		}
		*subject = strings.Join(names, " ")
		return true
	})
}

// MayEdit returns an error unless the user may make the edits to the rules and silences of state. It pins each edit to
// the version that it has checked, so that the edit cannot replace another team's object that is saved in the meantime.
func (t *TeamScope) MayEdit(state *registry.State, edits []registry.Edit) error {
	for i := range edits {
		e := &edits[i]
		old, exists := state.Get(e.Kind, e.Name)
		need := sources.RightAlerts
		if exists && bytes.Equal(old.Spec, e.Spec) { // so that a user can apply its own export
			need = sources.AnyRight
		}
		if len(e.Spec) > 0 {
			if err := t.checkObject(&registry.Object{Kind: e.Kind, Spec: e.Spec}, need); err != nil {
				return err
			}
		}
		switch {
		case !exists:
		case t.checkObject(&old, sources.AnyRight) != nil:
			return &problem.Problem{Status: http.StatusConflict, Title: "nothing was saved",
				Detail: fmt.Sprintf("the name of %s %q is taken", e.Kind, e.Name), Next: "choose another name"}
		default:
			if err := t.checkObject(&old, need); err != nil {
				return err
			}
		}
		e.IfVersion = cmp.Or(e.IfVersion, &old.Version)
	}
	return nil
}
