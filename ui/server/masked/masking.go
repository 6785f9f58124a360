package masked

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Masking is applied at the sources, like the restriction of a team user (ADR 20). A request's handlers get a broker that
// returns masked copies of messages and a trail without the hidden keys, so no condition, comparison or export can
// depend on a hidden value. Only data that was captured before the request, such as an alert's evidence, is masked in the
// response instead (see maskPart).

type maskKey struct{}

// WithMask returns a context from which MaskOf returns rules.
func WithMask(ctx context.Context, rules masking.Rules) context.Context {
	return context.WithValue(ctx, maskKey{}, rules)
}

// MaskOf returns the rules that apply to a request. It is empty if the user sees everything.
func MaskOf(ctx context.Context) masking.Rules {
	rules, _ := ctx.Value(maskKey{}).(masking.Rules)
	return rules
}

// Cache holds the compiled rules of the newest registry state.
type Cache struct {
	mu    sync.Mutex
	state *registry.State
	rules masking.Rules
}

func (m *Cache) Of(s *registry.State) masking.Rules {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !s.Same(m.state, masking.RegistryKind) || s.Err() != nil || m.state.Err() != nil {
		m.rules = masking.Stored(s)
	}
	m.state = s
	return m.rules
}

// MayUnmask reports whether a user may see the values that a rule hides. It is always true if sign-in is off.
func MayUnmask(user *sources.User, r *masking.Rule) bool {
	return user == nil || user.Super || r.MayUnmask(user.Name, user.Teams)
}

// RequireKeys returns an error if the keys of one of the topics are hidden. Finding nothing for a key would be a wrong
// result.
func RequireKeys(ctx context.Context, topics ...string) error {
	for _, topic := range topics {
		if MaskOf(ctx).HidesKeys(topic) && CanRead(ctx, topic) {
			return MaskedProblem("the keys of topic " + problem.Clip(topic) + " are masked, so they cannot be searched")
		}
	}
	return nil
}

// RequireUnmasked returns an error if a rule applies to a topic. what names the action that could reveal its values.
func RequireUnmasked(ctx context.Context, topic, what string) error {
	if MaskOf(ctx)[topic] != nil {
		return MaskedProblem("topic " + problem.Clip(topic) + " has a masking rule, and " + what + " needs its unmasked values")
	}
	return nil
}

func MaskedProblem(detail string) error {
	return &problem.Problem{Status: http.StatusForbidden, Title: "the values are masked", Detail: detail,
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
func Transform(ctx context.Context, schemas *bodies.Schemas, topic string) bodies.Transform {
	rules := MaskOf(ctx)
	if len(rules) == 0 || rules[topic] == nil && IsUserTopic(topic) {
		return nil
	}
	return func(v message.View) message.View {
		if rules.For(v) == nil {
			return v
		}
		if v = rules.Apply(v, schemas); masking.StateOf(v) == masking.BodyHidden {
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
