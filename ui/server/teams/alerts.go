package teams

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// The labels that name an alert's subject.
const (
	GroupLabel = "consumer_group"
	TopicLabel = "topic"
)

// teamAlerts restricts the alert state to a team user's topics and groups.
type teamAlerts struct {
	all sources.Alerts
	t   *TeamScope
}

// subjectOf returns the consumer group or, failing that, the topic that an alert is about. name is empty for an alert
// about the cluster.
func subjectOf(labels map[string]string) (kind, name string) {
	return GroupOrTopic(labels[GroupLabel], labels[TopicLabel])
}

// restrictLabels reports whether the user sees the subject of some labels, and masks the topic if that is hidden.
func (t *TeamScope) restrictLabels(labels *map[string]string) bool {
	if kind, name := subjectOf(*labels); name == "" || !t.sees(kind, name) {
		return false
	}
	*labels = findings.RestrictValues(*labels, t)
	return true
}

// restrictSubject is restrictLabels for an alert. One that compares the keys of two topics is about both.
func (t *TeamScope) restrictSubject(a *engine.Alert) bool {
	if a.User != nil && a.User.Rule.OtherTopic != "" && !t.SeesTopic(a.User.Rule.OtherTopic) {
		return false
	}
	isHidden := func(topic string) bool { return !t.SeesTopic(topic) }
	if a.Episode != nil && slices.ContainsFunc(findings.RevealedTopics(a.Episode.Code, a.Episode.Values), isHidden) {
		return false
	}
	return t.restrictLabels(&a.Labels)
}

// View implements Alerts.
func (a teamAlerts) View() *engine.View {
	t, all := a.t, a.all.View()
	v := &engine.View{At: all.At, Speaker: all.Speaker}
	if all.Failed != "" {
		v.Failed = "the last evaluation failed"
	}
	state := t.Alerting(t.registry.Current())
	receivers := map[string]bool{}
	v.Receivers = Only(all.Receivers, func(r *engine.ReceiverState) bool {
		_, visible := state.Get(policy.KindReceiver, r.Name)
		receivers[r.Name] = visible && r.Stored
		return receivers[r.Name]
	})
	v.Mutes = Only(all.Mutes, func(m *engine.Mute) bool { return t.restrictLabels(&m.Labels) })
	byRule := map[string][]*engine.Alert{}
	v.Alerts = Only(all.Alerts, func(x *engine.Alert) bool {
		if !t.restrictAlert(x, receivers) {
			return false
		}
		if m := x.Muted; m != nil && len(m.Labels) > 0 {
			x.Muted = new(*m)
			x.Muted.Labels = x.Labels
		} else if m != nil {
			if _, visible := state.Get(policy.KindSilence, m.Silence); !visible { // its name and reason are not the user's
				x.Muted = &engine.Mute{Rule: m.Rule, From: m.From, Until: m.Until, By: m.By}
			}
		}
		byRule[x.Rule] = append(byRule[x.Rule], x)
		return true
	})
	v.Rules = Only(all.Rules, func(r *engine.RuleState) bool { return t.restrictRuleState(r, byRule[r.Rule]) })
	return v
}

// restrictRuleState keeps the user's own rules, the built-in rules about topics and consumer groups, and any other rule
// with visible alerts. It counts only those alerts.
func (t *TeamScope) restrictRuleState(r *engine.RuleState, alerts []*engine.Alert) bool {
	r.Firing, r.Pending, r.LastFired = 0, 0, 0
	for _, a := range alerts {
		r.LastFired = max(r.LastFired, a.Fired)
		if a.State == engine.Firing {
			r.Firing++
		} else if a.State == engine.Pending && a.Settled(r.Hold) {
			r.Pending++
		}
	}
	if r.User != nil && t.CheckRule(r.User, sources.AnyRight) == nil {
		return true
	}
	r.Omitted = 0
	if r.User != nil {
		r.User = new(t.foreignRule(*r.User))
		return len(alerts) > 0
	}
	builtIn, _ := rules.Find(r.Rule)
	return slices.Contains(builtIn.Where, GroupLabel) || slices.Contains(builtIn.Where, TopicLabel)
}

// foreignRule returns a rule that is not the user's with the names and patterns masked that the user does not see.
func (t *TeamScope) foreignRule(r policy.Rule) policy.Rule {
	mask := func(text *string, visible bool) {
		if *text != "" && (!visible || strings.Contains(*text, "*")) {
			*text = findings.HiddenName
		}
	}
	mask(&r.Tag, t.has(sources.RightRead, api.KindTopic, r.Topic))
	mask(&r.KeyPrefix, t.has(sources.RightRead, api.KindTopic, r.Topic))
	mask(&r.IDField, t.has(sources.RightRead, api.KindTopic, r.Topic))
	mask(&r.OtherIDField, t.has(sources.RightRead, api.KindTopic, r.OtherTopic))
	mask(&r.OtherTag, t.has(sources.RightRead, api.KindTopic, r.OtherTopic))
	mask(&r.Topic, t.SeesTopic(r.Topic))
	mask(&r.OtherTopic, t.SeesTopic(r.OtherTopic))
	mask(&r.Group, t.SeesGroup(r.Group))
	mask(&r.Team, t.IsMember(r.Team))
	return r
}

// restrictAlert reports whether the user sees an alert, and removes what the user does not see. receivers holds the
// names of the visible receivers.
func (t *TeamScope) restrictAlert(a *engine.Alert, receivers map[string]bool) bool {
	seesTopic := t.SeesTopic(a.Labels[TopicLabel]) // before it is masked, because Topic:* matches the mask
	if !t.restrictSubject(a) {
		return false
	}
	a.Cause, a.FormerCause = t.restrictCause(a.Cause), t.restrictCause(a.FormerCause)
	if a.Episode != nil {
		a.Episode = new(*a.Episode)
		a.Episode.Values = findings.RestrictValues(a.Episode.Values, t)
	}
	if a.User != nil {
		a.User = new(*a.User)
		a.User.Values = findings.RestrictValues(a.User.Values, t)
		if t.CheckRule(&a.User.Rule, sources.AnyRight) != nil {
			a.User.Rule = t.foreignRule(a.User.Rule)
		}
	}
	a.Told, a.Notified = maps.Clone(a.Told), maps.Clone(a.Notified)
	maps.DeleteFunc(a.Told, func(name, _ string) bool { return !receivers[name] })
	maps.DeleteFunc(a.Notified, func(name string, _ int64) bool { return !receivers[name] })
	a.History = Only(a.History, func(m *engine.Moment) bool { return m.Kind != engine.MomentNotified || receivers[m.By] })
	if a.Frozen == nil {
		return true
	}
	f := new(*a.Frozen)
	a.Frozen, f.BrokerGroup, f.Happenings = f, nil, Only(f.Happenings, t.seesEvent)
	if f.Group != nil {
		if f.Group = new(*f.Group); !f.Group.Restrict(t) {
			f.Group = nil
		}
	}
	f.Examples = Only(f.Examples, func(e *engine.Example) bool {
		// An example in a retry or dead-letter topic does not name the topic that it came from.
		if group, ok := message.OwnerOf(e.Topic); ok && !seesTopic &&
			(a.Labels[TopicLabel] != "" || !t.SeesAllTopicsOf(group)) {
			return false
		}
		return t.SeesTopic(e.Topic)
	})
	return true
}

// restrictCause returns an alert's cause as the user may see it. c may be nil.
func (t *TeamScope) restrictCause(c *engine.Cause) *engine.Cause {
	if c == nil || c.Kind != engine.CauseApplication {
		return c
	}
	shown := *c
	shown.Name = findings.RestrictApplication(c.Name, t)
	return &shown
}

// seesEvent reports whether the user sees an event that was captured when an alert fired.
func (t *TeamScope) seesEvent(e *trail.Event) bool {
	if reset, ok := trail.ResetOf(e); ok && reset.From != "" && !t.SeesGroup(reset.From) {
		return false
	}
	if other := e.Detail["otherTopic"]; other != "" && !t.SeesTopic(other) {
		return false
	}
	if e.Topic == "" {
		return e.Kind != trail.KindRefusal && t.SeesGroup(e.Group)
	}
	return t.SeesTopic(e.Topic) && (e.Group == "" || t.SeesGroup(e.Group))
}

// Do implements Alerts. It requires rightAlerts on the alert's subject, and rejects actions that would affect other
// subjects too.
func (a teamAlerts) Do(ctx context.Context, act *engine.Action) error {
	all := a.all.View()
	x, ok := all.Find(act.ID)
	if !ok || !a.t.restrictSubject(&x) {
		return engine.ErrNoAlert
	}
	kind, name := subjectOf(x.Labels)
	if err := a.t.Require(sources.RightAlerts, kind, name); err != nil {
		return err
	}
	wholeMuted := slices.ContainsFunc(all.Mutes, func(m engine.Mute) bool { return m.Rule == x.Rule && len(m.Labels) == 0 })
	if act.Whole || act.Do == engine.DoUnmute && wholeMuted {
		return denied("a team user cannot mute or unmute a whole rule")
	}
	own := Only(all.Mutes, func(m *engine.Mute) bool { return a.t.restrictLabels(&m.Labels) })
	if act.Do == engine.DoMute && x.Muted == nil && !registry.HasShare(len(own), len(all.Mutes), engine.MaxMutes) {
		return &problem.Problem{Status: http.StatusConflict, Title: "cannot mute the alert", Next: "unmute other alerts, or add a silence",
			Detail: fmt.Sprintf("your alerts have %d mutes, which is their present share of the limit of %d", len(own), engine.MaxMutes)}
	}
	return a.all.Do(ctx, act)
}

// GroupOrTopic returns the kind and name of the consumer group or, if that is empty, of the topic.
func GroupOrTopic(group, topic string) (kind, name string) {
	if group != "" {
		return api.KindGroup, group
	}
	return api.KindTopic, topic
}
