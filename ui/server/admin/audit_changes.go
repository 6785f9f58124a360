package admin

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// auditDefinition records one step of a batch. deleted holds the values of a topic or group that the step deletes.
func auditDefinition(c *call.Call, step *sources.Step, deleted audit.Values) {
	item := audit.Record{Action: step.Kind + "." + step.Action, Resource: audit.Resource(step.Kind, step.Name),
		Changes: audit.Diff(deleted, nil)}
	for _, v := range step.Settings {
		item.Changes = append(item.Changes, audit.Change{Name: v.Name, Before: v.From, After: v.To})
	}
	item.Detail("brokerGroups", strings.Join(step.Applied, ", "))
	if l := step.Loss; l != nil {
		for name, n := range map[string]int64{"messages": l.Messages, "backlog": l.Backlog, "deadLetters": l.DeadLetters} {
			if n > 0 {
				item.Detail(name, call.FormatInt(n))
			}
		}
	}
	if step.Error != "" { // the part that failed may or may not have been applied
		item.Outcome, item.Reason = audit.Unknown, step.Error
	}
	audited.AuditItem(c.Request, item)
}

// definedValues returns the settings and descriptions of the topics and groups that a batch deletes, by resource.
func definedValues(c *call.Call, steps []sources.Step) map[string]audit.Values {
	values, state := map[string]audit.Values{}, c.Registry.Current()
	var names []string
	for i := range steps {
		if step := &steps[i]; step.Action == api.ActionDelete {
			names = append(names, step.Name)
			values[audit.Resource(step.Kind, step.Name)] = audit.ValuesOf(state.Info(sources.RegistryKinds[step.Kind], step.Name))
		}
	}
	if len(values) == 0 {
		return nil
	}
	add := func(kind, name string, definition any) {
		if v := values[audit.Resource(kind, name)]; v != nil {
			for field, value := range audit.ValuesOf(definition) {
				v[field] = cmp.Or(v[field], value)
			}
		}
	}
	all, _ := c.Operator.Definitions(true, names...) // without them, the records only lack the old settings
	for i := range all.Topics {
		add(api.KindTopic, all.Topics[i].Name, &all.Topics[i])
	}
	for i := range all.Groups {
		add(api.KindGroup, all.Groups[i].Name, &all.Groups[i])
	}
	return values
}

// userValues returns a user's settings and policies, or nil if there is no such user.
func userValues(users []api.AccessUser, name string) audit.Values {
	i := slices.IndexFunc(users, func(u api.AccessUser) bool { return u.Name == name })
	if i < 0 {
		return nil
	}
	user := users[i]
	user.Policies = nil
	values := audit.ValuesOf(user)
	for _, p := range users[i].Policies {
		text := "allow "
		if p.Deny {
			text = "deny "
		}
		text += strings.Join(p.Actions, ",")
		if len(p.From) > 0 {
			text += " from " + strings.Join(p.From, " ")
		}
		values.AddPolicy(p.Resource, text, p.Default)
	}
	return values
}

// userActions maps the API's "act" values to the audit actions that mqadmin's equivalent requests use.
var userActions = map[string]string{api.AccessCreate: "user.create", api.AccessDelete: "user.delete",
	api.AccessAllow: "user.set-policy", api.AccessDeny: "user.set-policy", api.AccessRevoke: "user.revoke"}

func auditUser(c *call.Call, act string, before, after audit.Values, newSecret bool) {
	r := audited.AuditRecord(c.Request)
	r.Action, r.Changes = userActions[act], audit.Diff(before, after)
	if newSecret {
		change := audit.Change{Name: "secret", After: audit.Hidden}
		if before != nil {
			change.Before = audit.Hidden
		}
		r.Changes = append(r.Changes, change)
	}
}

// auditUsers adds a separate audit record for each user that a batch changed.
func auditUsers(c *call.Call, changes []api.UserApplied, before, after []api.AccessUser) {
	for _, u := range changes {
		audited.AuditItem(c.Request, audit.Record{Action: "user." + u.Action, Resource: audit.Resource("user", u.Name),
			Changes: audit.Diff(userValues(before, u.Name), userValues(after, u.Name))})
	}
}

// brokerGroupOf returns what this node knows about a broker group.
func brokerGroupOf(b sources.Broker, name string) inspect.BrokerGroup {
	for _, g := range b.InspectNode().Groups {
		if g.Name == name {
			return g
		}
	}
	return inspect.BrokerGroup{}
}

func auditLeader(c *call.Call, g *inspect.BrokerGroup, member uint64) {
	audited.AuditRecord(c.Request).Changes = audit.Diff(audit.Values{"leader": strconv.FormatUint(g.Leader, 10)},
		audit.Values{"leader": strconv.FormatUint(member, 10)})
}

func auditReplicas(c *call.Call, g *inspect.BrokerGroup, change api.MembersChange) {
	var before []uint64
	for _, m := range g.Members {
		before = append(before, m.ID)
	}
	after := slices.DeleteFunc(append(slices.Clone(before), change.Add), func(id uint64) bool { return id == 0 || id == change.Remove })
	values := func(ids []uint64) audit.Values {
		slices.Sort(ids)
		return audit.ValuesOf(map[string][]uint64{"replicas": slices.Compact(ids)})
	}
	audited.AuditRecord(c.Request).Changes = audit.Diff(values(before), values(after))
}

// queueCounts returns the numbers of queues that a topic has in each broker group, or nil if they are unknown.
func queueCounts(o sources.Operator, topic string) audit.Values {
	if o == nil {
		return nil
	}
	all, _ := o.Definitions(true, topic) // without them, the record only lacks the old values
	i := slices.IndexFunc(all.Topics, func(t api.TopicDefinition) bool { return t.Name == topic })
	if i < 0 {
		return nil
	}
	values := audit.ValuesOf(&all.Topics[i])
	for _, name := range all.Topics[i].Varies {
		values[name] = "(differs between broker groups)"
	}
	values["readQueues"] = cmp.Or(values["readQueues"], values["queues"]) // a definition omits it if they are equal
	return values
}

// auditQueues records a change of a topic's queue counts that has been made in the given broker groups.
func auditQueues(c *call.Call, before audit.Values, change api.QueuesChange, brokerGroups []string) {
	r := audited.AuditRecord(c.Request)
	r.Detail("brokerGroups", strings.Join(brokerGroups, ", "))
	if len(brokerGroups) == 0 {
		return
	}
	after := audit.Values{}
	maps.Copy(after, before)
	for name, n := range map[string]int32{"queues": change.Write, "readQueues": change.Read} {
		if n > 0 {
			after[name] = strconv.Itoa(int(n))
		}
	}
	r.Changes = audit.Diff(before, after)
}
