package call

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
)

// Masking is applied at the sources, like the restriction of a team user (ADR 20). A request's handlers get a broker that
// returns masked copies of messages and a trail without the hidden keys, so no condition, comparison or export can
// depend on a hidden value. Only data that was captured before the request, such as an alert's evidence, is masked in the
// response instead (see maskPart).

type maskKey struct{}

// MaskOf returns the rules that apply to a request. It is empty if the user sees everything.
func MaskOf(ctx context.Context) masking.Rules {
	rules, _ := ctx.Value(maskKey{}).(masking.Rules)
	return rules
}

// maskingCache holds the compiled rules of the newest registry state.
type maskingCache struct {
	mu    sync.Mutex
	state *registry.State
	rules masking.Rules
}

func (m *maskingCache) Of(s *registry.State) masking.Rules {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !s.Same(m.state, masking.RegistryKind) || s.Err() != nil || m.state.Err() != nil {
		m.rules = masking.Stored(s)
	}
	m.state = s
	return m.rules
}

// MayUnmask reports whether a user may see the values that a rule hides. It is always true if sign-in is off.
func MayUnmask(user *User, r *masking.Rule) bool {
	return user == nil || user.Super || r.MayUnmask(user.Name, user.Teams)
}

// ApplyMasking masks the call's sources, and puts the rules into its context. If the request asks for unmasked values,
// it leaves out the rules that the user may lift, and records that.
func (c *Call) ApplyMasking(class MaskingClass) (err error) {
	state := c.Registry.Current()
	rules, query := c.Masks.Of(state), c.Request.URL.Query()
	if len(rules) == 0 || class == Unmasked {
		return nil
	}
	if err := state.Err(); err != nil { // the rules hide everything, but trail queries can hide only the topics that they name
		if class == KeysOrBodies {
			return &Problem{Status: http.StatusServiceUnavailable, Title: "this node cannot read the masking rules",
				Detail: Clip(err.Error()), Next: "use another node, or check the first broker group", Cause: err}
		}
		c.Ctx = context.WithValue(c.Ctx, ReadableKey{}, func(string) bool { return false })
	} else if text := query.Get(api.UnmaskParam); text != "" {
		unmask, err := strconv.ParseBool(text)
		if err != nil {
			return BadParam(api.UnmaskParam, text, "1 or 0")
		}
		if unmask {
			if rules, err = c.liftRules(rules); err != nil {
				return err
			}
		}
	}
	c.Ctx = context.WithValue(c.Ctx, maskKey{}, rules)
	c.TrailScope.HiddenKeys = rules.KeyTopics()
	c.TrailScope.HidesID = rules.HidesID
	c.TrailScope.HidesErrors = func(topic string) bool { return state.Err() != nil || rules[topic] != nil } // they may quote any value
	c.Options = maskedOptions(c.Options, rules, c.Schemas)
	if query.Get("key") != "" {
		return RequireKeys(c.Ctx, query.Get("topic"))
	}
	return nil
}

// liftRules removes the rules that the user may unmask, returns the rest, and adds an audit record.
func (c *Call) liftRules(all masking.Rules) (masking.Rules, error) {
	r, remaining := c.Request, maps.Clone(all)
	var lifted []string
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		if MayUnmask(c.User, all[topic]) {
			lifted = append(lifted, topic)
			delete(remaining, topic)
		}
	}
	if len(lifted) == 0 {
		return nil, &Problem{Status: http.StatusForbidden, Title: "you may not unmask messages",
			Detail: "no masking rule lists you or one of your teams", Next: "ask a super user to add you to the topic's rule"}
	}
	if a := AuditOf(r); a.log != nil {
		record := a.origin()
		a.describe(&record)
		record.Kind, record.Action, record.Outcome = audit.KindRead, "message.unmask", audit.OK
		record.Detail("request", r.Method+" "+c.Echo.Path())
		record.Detail("unmaskedTopics", strings.Join(lifted, " "))
		record.Detail("topic", c.Echo.QueryParam("topic"))
		delete(record.Details, "key") // the audit log is not masked
		a.add(record)
	}
	return remaining, nil
}

// RequireKeys returns an error if the keys of one of the topics are hidden. Finding nothing for a key would be a wrong
// result.
func RequireKeys(ctx context.Context, topics ...string) error {
	for _, topic := range topics {
		if MaskOf(ctx).HidesKeys(topic) && CanRead(ctx, topic) {
			return MaskedProblem("the keys of topic " + Clip(topic) + " are masked, so they cannot be searched")
		}
	}
	return nil
}

// RequireUnmasked returns an error if a rule applies to a topic. what names the action that could reveal its values.
func RequireUnmasked(ctx context.Context, topic, what string) error {
	if MaskOf(ctx)[topic] != nil {
		return MaskedProblem("topic " + Clip(topic) + " has a masking rule, and " + what + " needs its unmasked values")
	}
	return nil
}

func MaskedProblem(detail string) error {
	return &Problem{Status: http.StatusForbidden, Title: "the values are masked", Detail: detail,
		Next: "if you have the right, repeat the request unmasked (Unmask in the console, --unmask or unmask=1)"}
}

const KeysMasked = "the keys of some topics are masked and were not searched"

// AddMaskedGap records that a search for a key in all topics has not covered those with hidden keys. It reports whether
// there are such topics.
func AddMaskedGap(ctx context.Context, c *trail.Coverage) bool {
	masked := slices.ContainsFunc(MaskOf(ctx).KeyTopics(), func(topic string) bool { return CanRead(ctx, topic) })
	if masked {
		c.Add(trail.Gap{Code: trail.GapMasked, Reason: KeysMasked})
	}
	return masked
}

// Transform returns the function through which a request must pass each stored message that it has not read from its
// Broker. topic is the topic that the request reads, or "" if it may read several. The result is nil if the user sees
// those messages as they are stored. A message whose body is hidden entirely is transformed to nil.
func (s *MessageStore) Transform(ctx context.Context, topic string) bodies.Transform {
	rules := MaskOf(ctx)
	if len(rules) == 0 || rules[topic] == nil && IsUserTopic(topic) {
		return nil
	}
	return func(v message.View) message.View {
		if rules.For(v) == nil {
			return v
		}
		if v = rules.Apply(v, s.Schemas); masking.StateOf(v) == masking.BodyHidden {
			return nil
		}
		return v
	}
}

// IsUserTopic reports whether a topic holds only its own messages.
func IsUserTopic(topic string) bool {
	_, owned := message.OwnerOf(topic)
	return topic != "" && !owned && !message.IsHoldingTopic(topic) && !message.IsTraceTopic(topic)
}

// A MaskingClass determines how masking rules affect an operation.
type MaskingClass int

const (
	// KeysOrBodies is for an operation whose purpose is to show or search keys or bodies. It gets masked sources, and
	// fails while the node cannot read the rules.
	KeysOrBodies MaskingClass = iota
	// Metadata is for any other operation. It gets masked sources too, which hide everything in that case.
	Metadata
	// Unmasked lets an operation read the real values. It is valid only for one that needs a super user.
	Unmasked
)
