package alerting

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/notify"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

const (
	MaxAlertingBytes   = 4 << 20 // of a request, which may hold all rules
	maxCredentialBytes = 2048    // of a receiver's URL or secret
)

func revisionOf(o *registry.Object) api.Revision {
	return api.Revision{Version: o.Version, By: o.ChangedBy, At: o.ChangedAt}
}

// visibleObjects returns the part of state that the request's user sees.
func visibleObjects(c *call.Call, state *registry.State) *registry.State {
	if t := c.Team; t != nil {
		return t.Alerting(state)
	}
	return state
}

func Alerting(c *call.Call, _ *call.None) (*api.Alerting, error) {
	state := visibleObjects(c, c.Registry.Current())
	p, out := policy.Load(state), api.Alerting{Findings: findings.Codes}
	for _, err := range p.Invalid {
		out.Ignored = append(out.Ignored, err.Error())
	}
	for _, o := range state.List(policy.KindRule) {
		rule, _ := policy.DecodeRule(o.Spec) // Ignored reports an invalid one
		out.Rules = append(out.Rules, api.SavedRule{Rule: rule, Revision: revisionOf(&o)})
	}
	for _, o := range state.List(policy.KindReceiver) {
		r := sources.SpecOf[policy.StoredReceiver](&o)
		out.Receivers = append(out.Receivers,
			api.SavedReceiver{Receiver: r.Receiver, Host: r.Host, HasSecret: len(r.Secret) > 0, Revision: revisionOf(&o)})
	}
	for _, o := range state.List(policy.KindSilence) {
		saved := api.SavedSilence{Silence: sources.SpecOf[policy.Silence](&o), Revision: revisionOf(&o)}
		if i := slices.IndexFunc(p.Silences, func(s *policy.Schedule) bool { return s.Name == o.Name }); i >= 0 {
			_, _, saved.Active = p.Silences[i].Period(time.Now())
		}
		out.Silences = append(out.Silences, saved)
	}
	return &out, nil
}

func ChangeAlerting(c *call.Call, _ *call.None, b *api.ChangeAlerting) (*api.AlertingChanged, error) {
	if user := c.User; user != nil && !user.Super && len(b.Receivers)+len(b.DeleteReceivers) > 0 {
		return nil, &problem.Problem{Status: http.StatusForbidden, Title: "only super users can change receivers",
			Detail: "user " + user.Name, Next: "ask a super user to make the change"}
	}
	before := c.Registry.Current()
	edits, err := alertingEdits(c, visibleObjects(c, before), b)
	if t := c.Team; t != nil && err == nil {
		err = t.MayEdit(before, edits)
	}
	if err != nil {
		return nil, err
	}
	after, err := teams.TryEdits(before, teams.ShareOf(c.User), &registry.Change{Edits: edits})
	if err == nil {
		err = policy.CheckLimits(before, after)
	}
	if err != nil {
		return nil, sources.RejectedEdits(err)
	}
	if err := checkDefaultReceivers(after, b.DeleteReceivers); err != nil {
		return nil, err
	}
	var out api.AlertingChanged
	warn := warner(c, before)
	for _, e := range edits {
		out.Changes = append(out.Changes, api.AlertingChange{Kind: e.Kind, Name: e.Name, Action: editAction(before, after, &e),
			Warning: warn(&e)})
	}
	if b.DryRun {
		return &out, nil
	}
	err = c.SaveEdits(edits...)
	for _, change := range out.Changes {
		if change.Action != "none" {
			c.LogAction(change.Action+" "+change.Kind, err, "name", change.Name)
			auditEdit(c, &change, before, after, err)
		}
	}
	if err != nil {
		return nil, err
	}
	return &out, nil
}

func editAction(before, after *registry.State, e *registry.Edit) string {
	old, existed := before.Get(e.Kind, e.Name)
	now, exists := after.Get(e.Kind, e.Name)
	switch {
	case old.Version == now.Version:
		return "none"
	case !existed:
		return "create"
	case !exists:
		return "delete"
	}
	return "update"
}

func invalidObject(kind, name string, err error) error {
	return &problem.Problem{Status: http.StatusBadRequest, Title: fmt.Sprintf("invalid %s %q", kind, problem.Clip(name)),
		Detail: err.Error(), Next: "correct it and try again; nothing was saved", Cause: err}
}

// alertingEdits validates a request and converts it to edits of the registry.
func alertingEdits(c *call.Call, state *registry.State, b *api.ChangeAlerting) (edits []registry.Edit, err error) {
	add := func(kind, name string, spec any, ifVersion *uint64) {
		text, _ := json.Marshal(spec) // these types always encode
		edits = append(edits, registry.Edit{Kind: kind, Name: name, Spec: text, IfVersion: ifVersion})
	}
	for _, r := range b.Rules {
		if err := r.Rule.Normalize(); err != nil {
			return nil, invalidObject(policy.KindRule, r.Rule.Name, err)
		}
		if err := mayCount(c, &r.Rule); err != nil {
			return nil, err
		}
		add(policy.KindRule, r.Rule.Name, r.Rule, r.IfVersion)
	}
	for _, r := range b.Receivers {
		stored, err := sealReceiver(c, state, &r)
		if err != nil {
			return nil, invalidObject(policy.KindReceiver, r.Receiver.Name, err)
		}
		add(policy.KindReceiver, stored.Name, stored, r.IfVersion)
	}
	for _, r := range b.Silences {
		err := r.Silence.Normalize()
		if until := r.Silence.Until; err == nil && until != 0 && until <= time.Now().UnixMilli() {
			err = fmt.Errorf("untilAt: %s has already passed", time.UnixMilli(until).UTC().Format(time.RFC3339))
		}
		if err != nil {
			return nil, invalidObject(policy.KindSilence, r.Silence.Name, err)
		}
		add(policy.KindSilence, r.Silence.Name, r.Silence, r.IfVersion)
	}
	for _, list := range []struct {
		kind  string
		names []string
	}{{policy.KindRule, b.DeleteRules}, {policy.KindReceiver, b.DeleteReceivers}, {policy.KindSilence, b.DeleteSilences}} {
		for _, name := range list.names {
			_, ok := state.Get(list.kind, name)
			if short, isID := strings.CutPrefix(name, "user-"); !ok && isID && list.kind == policy.KindRule {
				if _, ok = state.Get(list.kind, short); ok {
					name = short
				}
			}
			if !ok {
				return nil, problem.NotFound("no such "+list.kind, name)
			}
			edits = append(edits, registry.Edit{Kind: list.kind, Name: name})
		}
	}
	return edits, nil
}

// mayCount returns an error if r is a trail rule about messages that the user may not read. Its alerts would show their
// keys.
func mayCount(c *call.Call, r *policy.Rule) error {
	if t := c.Team; t != nil {
		if err := t.CheckRule(r, sources.AnyRight); err != nil {
			return err
		}
	}
	if r.Type != policy.TypeTrail {
		return nil
	}
	if r.Group != "" {
		if err := c.MayReadNamed(trail.RetryPrefix + r.Group); err != nil {
			return err
		}
	}
	if r.KeyPrefix != "" { // its counts would reveal a masked key, character by character
		if err := masked.RequireKeys(c.Ctx, r.Topic, r.OtherTopic); err != nil {
			return err
		}
	}
	err := cmp.Or(c.MayReadNamed(r.Topic), c.MayReadNamed(r.OtherTopic))
	if err == nil && r.FollowsIDs() { // its counts would confirm a masked value
		const what = "a rule on business IDs"
		err = cmp.Or(masked.RequireUnmasked(c.Ctx, r.Topic, what), masked.RequireUnmasked(c.Ctx, r.OtherTopic, what))
	}
	return err
}

// sealReceiver validates a receiver, and returns it with its URL and secret encrypted.
func sealReceiver(c *call.Call, state *registry.State, r *api.SaveReceiver) (*policy.StoredReceiver, error) {
	r.Receiver.Type, r.URL = strings.ToLower(strings.TrimSpace(r.Receiver.Type)), strings.TrimSpace(r.URL)
	if err := r.Receiver.Normalize(); err != nil {
		return nil, err
	}
	name := r.Receiver.Name
	if c.Alerts != nil && slices.ContainsFunc(c.Alerts.View().Receivers,
		func(other engine.ReceiverState) bool { return other.Name == name && !other.Stored }) {
		return nil, errors.New("name: alerts.receivers in the configuration file already has a receiver of this name")
	}
	old, _ := state.Get(policy.KindReceiver, name)
	stored := sources.SpecOf[policy.StoredReceiver](&old)
	stored.Receiver = r.Receiver
	if len(r.URL) > maxCredentialBytes || r.Secret != nil && len(*r.Secret) > maxCredentialBytes {
		return nil, fmt.Errorf("url: the URL and the secret must each have at most %d bytes", maxCredentialBytes)
	}
	if r.URL != "" {
		u, err := url.Parse(r.URL)
		if err != nil {
			return nil, errors.New("url: is not a valid URL") // the parser's error would repeat it
		}
		if u.Host != stored.Host { // never send a stored password to another server
			stored.Secret = nil
		}
		stored.Host, stored.URL = u.Host, c.Registry.Seal(name, r.URL)
	}
	if stored.URL == nil {
		return nil, errors.New("url: is required")
	}
	if r.Secret != nil {
		stored.Secret = nil
		if strings.TrimSpace(*r.Secret) != "" {
			stored.Secret = c.Registry.Seal(name, strings.TrimSpace(*r.Secret))
		}
	}
	_, err := notify.OpenStored(&stored, c.Registry.Unseal, notify.Options{})
	return &stored, err
}

type receiverPath struct {
	Name string `path:"name" resource:"receiver" doc:"Receiver name."`
}

func TestReceiver(c *call.Call, in *receiverPath, _ *api.None) (*api.None, error) {
	name := in.Name
	if c.TestReceiver == nil {
		return nil, errAlertsDisabled
	}
	ctx, cancel := context.WithTimeout(c.Ctx, api.RequestTimeout)
	defer cancel()
	err := c.TestReceiver(ctx, name, c.Actor())
	c.LogAction("test receiver", err, "name", name)
	switch {
	case errors.Is(err, policy.ErrNoReceiver):
		return nil, problem.NotFound("no such receiver", name)
	case err != nil:
		return nil, &problem.Problem{Status: http.StatusBadGateway, Title: "the test notification was not delivered",
			Detail: err.Error(), Next: "check the receiver's URL and secret, and that this node can reach it"}
	}
	return &api.None{}, nil
}

// auditEdit records a change of a registry object, such as an alert rule.
func auditEdit(c *call.Call, change *api.AlertingChange, before, after *registry.State, err error) {
	kind := strings.TrimPrefix(change.Kind, "alert ")
	item := audit.Record{Action: kind + "." + change.Action, Resource: audit.Resource(kind, change.Name)}
	if err == nil || problem.ProblemOf(err).Status >= 500 {
		old, _ := before.Get(change.Kind, change.Name)
		now, _ := after.Get(change.Kind, change.Name)
		item.Changes = audit.Diff(audit.ValuesOf(old.Spec), audit.ValuesOf(now.Spec))
	}
	audited.AuditItem(c.Request, item)
}

// checkDefaultReceivers returns an error if a change deletes a receiver that a team names.
func checkDefaultReceivers(after *registry.State, deleted []string) error {
	for name, t := range after.Teams() {
		if t.Receiver != "" && slices.Contains(deleted, t.Receiver) {
			return problem.NothingSaved(fmt.Sprintf("%q is the default receiver of team %q", t.Receiver, name), "change the team first")
		}
	}
	return nil
}
