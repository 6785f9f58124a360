package call

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// ApplyMasking masks the call's sources, and puts the rules into its context. If the request asks for unmasked values,
// it leaves out the rules that the user may lift, and records that.
func (c *Call) ApplyMasking(class masked.MaskingClass) (err error) {
	state := c.Registry.Current()
	rules, query := c.Masks.Of(state), c.Request.URL.Query()
	if len(rules) == 0 || class == masked.Unmasked {
		return nil
	}
	if err := state.Err(); err != nil { // the rules hide everything, but trail queries can hide only the topics that they name
		if class == masked.KeysOrBodies {
			return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "this node cannot read the masking rules",
				Detail: problem.Clip(err.Error()), Next: "use another node, or check the first broker group", Cause: err}
		}
		c.Ctx = context.WithValue(c.Ctx, masked.ReadableKey{}, func(string) bool { return false })
	} else if text := query.Get(api.UnmaskParam); text != "" {
		unmask, err := strconv.ParseBool(text)
		if err != nil {
			return problem.BadParam(api.UnmaskParam, text, "1 or 0")
		}
		if unmask {
			if rules, err = c.liftRules(rules); err != nil {
				return err
			}
		}
	}
	c.Ctx = masked.WithMask(c.Ctx, rules)
	c.TrailScope.HiddenKeys = rules.KeyTopics()
	c.TrailScope.HidesID = rules.HidesID
	c.TrailScope.HidesErrors = func(topic string) bool { return state.Err() != nil || rules[topic] != nil } // they may quote any value
	c.Options = masked.Sources(c.Options, rules, c.Schemas)
	if query.Get("key") != "" {
		return masked.RequireKeys(c.Ctx, query.Get("topic"))
	}
	return nil
}

// liftRules removes the rules that the user may unmask, returns the rest, and adds an audit record.
func (c *Call) liftRules(all masking.Rules) (masking.Rules, error) {
	r, remaining := c.Request, maps.Clone(all)
	var lifted []string
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		if masked.MayUnmask(c.User, all[topic]) {
			lifted = append(lifted, topic)
			delete(remaining, topic)
		}
	}
	if len(lifted) == 0 {
		return nil, &problem.Problem{Status: http.StatusForbidden, Title: "you may not unmask messages",
			Detail: "no masking rule lists you or one of your teams", Next: "ask a super user to add you to the topic's rule"}
	}
	if a := audited.AuditOf(r); a.Log != nil {
		record := a.Origin()
		a.Describe(&record)
		record.Kind, record.Action, record.Outcome = audit.KindRead, "message.unmask", audit.OK
		record.Detail("request", r.Method+" "+c.Echo.Path())
		record.Detail("unmaskedTopics", strings.Join(lifted, " "))
		record.Detail("topic", c.Echo.QueryParam("topic"))
		delete(record.Details, "key") // the audit log is not masked
		a.Add(record)
	}
	return remaining, nil
}
