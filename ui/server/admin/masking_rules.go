package admin

import (
	"encoding/json"
	"net/http"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

const maskingTrialMessages = 100

func Masking(c *call.Call, _ *call.None) (*api.Masking, error) {
	user, team, state := c.User, c.Team, c.Registry.Current()
	out, rules := api.Masking{MayChange: user == nil || user.Super}, c.Masks.Of(state)
	for _, o := range state.List(masking.RegistryKind) {
		if team != nil && !team.SeesTopic(o.Name) {
			continue
		}
		r := rules[o.Name]
		m := api.TopicMasking{Topic: o.Name, Rule: r.Spec, MayUnmask: masked.MayUnmask(user, r), ChangedBy: o.ChangedBy,
			ChangedAt: o.ChangedAt, Version: o.Version}
		if !out.MayChange {
			m.Rule.UnmaskUsers, m.Rule.UnmaskTeams = nil, nil
		}
		out.Topics = append(out.Topics, m)
	}
	return &out, nil
}

// SetMasking sets or deletes a rule. A rule outlives its topic, because the topic's dead letters and trail do.
func SetMasking(c *call.Call, in *call.TopicPath, b *api.SetMasking) (*api.MaskingTrial, error) {
	topic := in.Topic
	old := c.Masks.Of(c.Registry.Current())[topic]
	switch _, exists := c.Broker.InspectTopic(topic); {
	case b.Delete && old == nil:
		return nil, problem.NotFound("no masking rule for the topic", topic)
	case !masked.IsUserTopic(topic):
		return nil, problem.BadParam("topic", topic, "the topic to which producers send; its rule also covers its retries and dead letters")
	case !exists && old == nil:
		return nil, problem.NotFound("no such topic", topic)
	}
	var out api.MaskingTrial
	var before, after audit.Values
	edit := registry.Edit{Kind: masking.RegistryKind, Name: topic, IfVersion: b.IfVersion}
	if old != nil {
		before = audit.ValuesOf(old.Spec)
	}
	if b.Delete {
		audited.AuditRecord(c.Request).Action = "masking.delete"
	} else {
		rule, err := masking.Compile(b.Rule)
		if err != nil {
			return nil, &problem.Problem{Status: http.StatusBadRequest, Title: "invalid masking rule", Detail: err.Error(), Next: "correct the rule"}
		}
		out, after = tryMasking(c, topic, rule), audit.ValuesOf(rule.Spec)
		edit.Spec, _ = json.Marshal(rule.Spec) // it cannot fail
	}
	if !b.DryRun {
		err := c.SaveEdits(edit)
		audited.AuditRecord(c.Request).Changes = audit.Diff(before, after)
		c.LogAction("change masking", err, "topic", topic)
		if err != nil {
			return nil, err
		}
	}
	return &out, nil
}

// tryMasking applies a rule to the newest messages of a topic. Queues that cannot be read are left out.
func tryMasking(c *call.Call, topic string, rule *masking.Rule) api.MaskingTrial {
	out := api.MaskingTrial{Rule: rule.Spec}
	fields, properties := map[string]bool{}, map[string]bool{}
	t, _ := c.Broker.InspectTopic(topic)
	queues := teams.Only(t.Queues, func(q *inspect.Queue) bool { return q.Max > q.Min })
	for _, q := range queues[:min(len(queues), maskingTrialMessages)] {
		n := max(1, maskingTrialMessages/len(queues))
		views, _ := c.Broker.Read(q.Broker, topic, q.ID, max(q.Min, q.Max-int64(n)), n)
		for _, v := range views {
			out.Messages++
			if (rule.Body || len(rule.Fields) > 0) &&
				rule.MaskBody(v, c.Schemas.Of(v), func(i int) { fields[rule.Fields[i]] = true }) == nil {
				out.Hidden++
			}
			for name := range message.PropertyMap(v.Properties()) {
				properties[name] = true
			}
		}
	}
	if out.Messages > out.Hidden {
		out.Unmatched = slices.DeleteFunc(slices.Clone(rule.Fields), func(field string) bool { return fields[field] })
	}
	for _, name := range rule.Properties {
		if out.Messages > 0 && !masking.AnyNamed(properties, name) {
			out.Unmatched = append(out.Unmatched, name)
		}
	}
	return out
}
