package replay

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Broker describes the current topics and consumer groups.
type Broker interface {
	InspectTopics() []inspect.Topic
	InspectGroups() []inspect.Group
}

// A DeliverFunc passes a batch to the leader of a broker group, and returns the outcome of each message.
type DeliverFunc func(brokerGroup string, b *inspect.ReplayBatch) ([]string, error)

// Sources holds a replay's connections to the trail and the broker.
type Sources struct {
	Trail   trail.Reader
	Broker  Broker
	Deliver DeliverFunc
	// RestoreIDs adds a value to the IDs of the messages that have it both as a key and in a named field, which the trail does not
	// record. It returns the number of messages with the key that it could not check. Only a plan with a named field needs it.
	RestoreIDs func(ctx context.Context, messages []trail.Message, value, name string) (expired int, err error)
}

const maxReasonBytes = 500

var (
	effects = []string{review.DeadLettered, review.Retried, review.Redelivered, review.SentTwice, review.SameID, review.Late}
	states  = []string{"", trail.StateFired, trail.StateRetried, trail.StateDead, trail.StateSwallowed}
)

// A Plan is a validated request with its messages.
type Plan struct {
	Job       Job
	Consumers []trail.Acknowledger // all that acknowledged messages in the range
	Warnings  []string
	// SearchedIDs reports whether the selection's key was searched as a business ID.
	SearchedIDs bool
	// Unchecked reports that messages with the key have left the log, so it is unknown whether the named field has it too.
	Unchecked bool
	// NoSuchID reports that the key is a business ID, and that no selected message has it. The job must not be stored, because it has the value.
	NoSuchID bool
	Selected
}

// Plan validates a request for a consumer group, fills in its defaults, and selects its messages. It calls mayRead for
// each topic before it reads anything about that topic.
func (s *Sources) Plan(ctx context.Context, g *inspect.Group, r Request, mayRead func(topic string) error) (*Plan, error) {
	if err := normalize(&r, time.Now()); err != nil {
		return nil, err
	}
	if err := g.CheckRetryReader(); err != nil {
		return nil, invalid("%v", err)
	}
	p := &Plan{Job: Job{Replay: Replay{Group: g.Name, Request: r, Topics: topicsOf(g)}}}
	j, sel := &p.Job, &p.Job.Request.Selection
	switch {
	case len(j.Topics) == 0:
		return nil, invalid("consumer group %s has no subscription and no offsets in the current broker groups; start one of its consumers first", g.Name)
	case sel.Topic == "":
	case slices.Contains(j.Topics, sel.Topic):
		j.Topics = []string{sel.Topic}
	default:
		return nil, invalid("consumer group %s does not consume topic %.200q; it consumes %s", g.Name, sel.Topic, some(j.Topics))
	}
	for _, topic := range slices.Concat(j.Topics, sel.NextTopics()) {
		if err := mayRead(topic); err != nil {
			return nil, err
		}
	}
	for _, topic := range sel.NextTopics() { // after a misspelled name, every message would be replayed
		if !slices.ContainsFunc(s.Broker.InspectTopics(), func(t inspect.Topic) bool { return t.Name == topic }) {
			return nil, invalid("the next step names the topic %.200q, which does not exist", topic)
		}
	}
	var err error
	if sel.By == SelectAcknowledged {
		if p.Consumers, err = s.Trail.Acknowledgers(ctx, g.Name, j.Topics, sel.FromMicros, sel.ToMicros); err != nil {
			return nil, err
		}
		if sel.Consumers, err = matchConsumers(sel.Consumers, p.Consumers); err != nil {
			return nil, err
		}
	}
	if j.Subscriptions, err = s.subscriptions(ctx, g, j); err != nil {
		return nil, err
	}
	if p.Selected, err = s.Select(ctx, j); err != nil {
		return nil, err
	}
	if err := s.selectByID(ctx, p); err != nil {
		return nil, err
	}
	if sel.By == SelectUnfollowed && len(p.Messages) > 0 {
		if p.history, err = s.history(ctx, j); err != nil {
			return nil, err
		}
	}
	j.Selected, j.Incomplete = int64(len(p.Messages)), p.Incomplete
	p.warn(g)
	return p, nil
}

// normalize checks a request and fills in its defaults.
func normalize(r *Request, now time.Time) error {
	sel := &r.Selection
	for _, word := range []*string{&sel.By, &sel.Effect, &sel.State} {
		*word = strings.ToLower(strings.TrimSpace(*word))
	}
	sel.Topic, sel.ID, r.Reason = strings.TrimSpace(sel.Topic), parse.ID(sel.ID), strings.TrimSpace(r.Reason)
	sel.IDs, sel.Consumers = cleaned(sel.IDs, parse.ID), cleaned(sel.Consumers, strings.TrimSpace)
	if slices.ContainsFunc(sel.Next, func(step string) bool { return trail.ParseFlowStep(step).Topic == "" }) {
		return invalid("a next step has no topic")
	}
	sel.IDField, sel.NextIDField = strings.Join(followup.ParseFields(sel.IDField), ","), strings.Join(followup.ParseFields(sel.NextIDField), ",")
	switch {
	case sel.By != "":
	case len(sel.IDs) > 0:
		sel.By = SelectIDs
	case sel.Effect != "":
		sel.By = SelectEffect
	case len(sel.Next) > 0:
		sel.By = SelectUnfollowed
	default:
		sel.By = SelectAcknowledged
	}
	sel.ToMicros = min(cmp.Or(sel.ToMicros, now.UnixMicro()), now.UnixMicro())
	r.Rate = cmp.Or(r.Rate, DefaultRate)
	at := func(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339) }
	switch by := sel.By; {
	case !slices.Contains([]string{SelectAcknowledged, SelectStored, SelectEffect, SelectIDs, SelectUnfollowed}, by):
		return invalid("invalid selection %.100q: must be acknowledged, stored, effect, ids or unfollowed", by)
	case sel.FromMicros <= 0 && by != SelectIDs:
		return invalid("the time range needs a start (--from, or fromMicros in the API)")
	case sel.FromMicros >= sel.ToMicros:
		return invalid("the time range starts at %s, which is not before its end at %s", at(sel.FromMicros), at(sel.ToMicros))
	case len(sel.Consumers) > 0 && by != SelectAcknowledged:
		return invalid("consumers can be given only when selecting acknowledged messages")
	case (len(sel.IDs) > 0) != (by == SelectIDs) || len(sel.IDs) > MaxIDs:
		return invalid("got %d message IDs: selecting by ids needs 1 to %d, and other selections take none", len(sel.IDs), MaxIDs)
	case slices.Contains(effects, sel.Effect) != (by == SelectEffect) || sel.Effect != "" && by != SelectEffect:
		return invalid("invalid effect %.100q: selecting by effect needs one of %s, and other selections take none",
			sel.Effect, strings.Join(effects, ", "))
	case (len(sel.Next) > 0) != (by == SelectUnfollowed) || len(sel.Next) > maxNext:
		return invalid("got %d next steps: selecting unfollowed messages needs 1 to %d, and other selections take none", len(sel.Next), maxNext)
	case by == SelectUnfollowed && sel.Topic == "":
		return invalid("selecting unfollowed messages needs their topic")
	case by != SelectUnfollowed && (sel.KeyPrefix != "" || sel.ByTrace):
		return invalid("a key prefix or a trace applies only when selecting unfollowed messages")
	case sel.FollowsIDs() && (by != SelectUnfollowed || sel.ByTrace || len(sel.IDField)+len(sel.NextIDField) > maxReasonBytes):
		return invalid("ID fields apply only when selecting unfollowed messages without a trace, and may have up to %d bytes", maxReasonBytes)
	case !slices.Contains(states, sel.State):
		return invalid("messages in the state %.100q cannot be replayed: the state must be fired, retried, dead or acked-with-error", sel.State)
	case len(sel.Trace) > trail.MaxTraceIDBytes:
		return invalid("the trace ID has %d bytes, and the limit is %d", len(sel.Trace), trail.MaxTraceIDBytes)
	case len(r.Reason) > maxReasonBytes:
		return invalid("the reason has %d bytes, and the limit is %d", len(r.Reason), maxReasonBytes)
	}
	return cmp.Or(sel.checkPrefixChanges(), checkRate(r.Rate))
}

// NextTopics returns the topics of s.Next.
func (s *Selection) NextTopics() []string {
	return cleaned(s.Next, func(step string) string { return trail.ParseFlowStep(step).Topic })
}

// NeedsKeys reports whether the selection depends on the keys of messages.
func (s *Selection) NeedsKeys() bool { return s.Key != "" || len(s.Next) > 0 && !s.ByTrace }

// byAcknowledgment reports whether only messages that the group has acknowledged are selected.
func (s *Selection) byAcknowledgment() bool {
	return s.By == SelectAcknowledged || s.By == SelectUnfollowed
}

// cleaned returns the distinct, non-empty results of clean, sorted.
func cleaned(all []string, clean func(string) string) (kept []string) {
	for _, text := range all {
		if text = clean(strings.TrimSpace(text)); text != "" {
			kept = append(kept, text)
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// some lists up to ten names for an error message.
func some(names []string) string {
	if len(names) > 10 {
		names = append(names[:10:10], "...")
	}
	return strings.Join(names, ", ")
}

// topicsOf returns the topics to which a group subscribes or in which it has offsets, without its retry topics.
func topicsOf(g *inspect.Group) []string {
	var topics []string
	for _, s := range g.Subscriptions {
		topics = append(topics, s.Topic)
	}
	for i := range g.Queues {
		topics = append(topics, g.Queues[i].Topic)
	}
	return cleaned(topics, func(topic string) string {
		if _, own := message.OwnerOf(topic); own {
			return ""
		}
		return topic
	})
}

// matchConsumers replaces patterns with the client IDs that they match. A pattern without a match is an error, because a
// misspelled name would otherwise leave that consumer's messages out silently.
func matchConsumers(patterns []string, all []trail.Acknowledger) ([]string, error) {
	var known, matched []string
	for _, a := range all {
		if a.Client != "" {
			known = append(known, a.Client)
		}
	}
	for _, pattern := range patterns {
		re, err := regexp.Compile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$")
		if err != nil {
			return nil, invalid("invalid consumer %.200q: %v", pattern, err)
		}
		found := slices.DeleteFunc(slices.Clone(known), func(client string) bool { return !re.MatchString(client) })
		if len(found) == 0 {
			return nil, invalid("no consumer %.200q acknowledged messages in the time range; those that did: %s", pattern,
				cmp.Or(some(known), "none"))
		}
		matched = append(matched, found...)
	}
	if matched = cleaned(matched, strings.TrimSpace); len(matched) > MaxConsumers {
		return nil, invalid("%d consumers match, and the limit is %d", len(matched), MaxConsumers)
	}
	return matched, nil
}

// subscriptions returns the filters for a job's messages. An acknowledged range includes the messages that were filtered
// out at the time, so that selection uses the filters of its time range. The others use the current filters if the group
// has any.
func (s *Sources) subscriptions(ctx context.Context, g *inspect.Group, j *Job) (all []inspect.Subscription, err error) {
	sel := &j.Request.Selection
	for _, topic := range j.Topics {
		current := slices.DeleteFunc(slices.Clone(g.Subscriptions), func(s inspect.Subscription) bool { return s.Topic != topic })
		var recorded []string
		if sel.byAcknowledgment() || len(current) == 0 {
			recorded, err = s.Trail.Subscriptions(ctx, topic, g.Name, max(0, sel.FromMicros-time.Minute.Microseconds()), sel.ToMicros)
			if err != nil {
				return nil, err
			}
		}
		if len(recorded) == 0 {
			all = append(all, current...)
		}
		for _, text := range recorded {
			_, expression := message.SplitFilters(text)
			sub := inspect.Subscription{Topic: topic, Type: "SQL92", Expression: cmp.Or(strings.TrimSpace(expression), "*")}
			if fate.IsTags(expression) {
				sub.Type = "TAG"
			}
			// A delivery does not record the type, and a tag can have spaces.
			if i := slices.IndexFunc(current, func(s inspect.Subscription) bool { return s.Expression == sub.Expression }); i >= 0 && current[i].Type == "TAG" {
				sub.Type = "TAG"
			}
			if !slices.Contains(all, sub) {
				all = append(all, sub)
			}
		}
	}
	return all, nil
}

// warn fills in the plan's warnings.
func (p *Plan) warn(g *inspect.Group) {
	j := &p.Job
	add := func(code string, applies bool) {
		if applies {
			p.Warnings = append(p.Warnings, code)
		}
	}
	add(WarnIncomplete, p.Incomplete && !j.Request.Selection.FollowsIDs())
	add(WarnUnindexedStep, p.Incomplete && j.Request.Selection.FollowsIDs()) // such a selection rejects other gaps
	add(WarnRemoved, slices.ContainsFunc(p.Messages, func(m trail.Message) bool { return m.Removed }))
	add(WarnStillOnline, slices.ContainsFunc(g.ClientIDs(), func(id string) bool {
		return slices.Contains(j.Request.Selection.Consumers, id)
	}))
	sel := &j.Request.Selection
	add(WarnUnacknowledged, sel.By == SelectAcknowledged && time.Since(time.UnixMicro(sel.ToMicros)) < time.Minute &&
		slices.ContainsFunc(g.Queues, func(q inspect.GroupQueue) bool {
			return q.InFlight > 0 && slices.Contains(j.Topics, q.Topic) && (len(sel.Consumers) == 0 || slices.Contains(sel.Consumers, q.Client))
		}))
	if h, now := p.history, time.Now().UnixMicro(); h != nil {
		stopped := slices.DeleteFunc(slices.Clone(p.Messages), func(m trail.Message) bool { return h.IsUnderway(m.AppendedMicros, now) })
		add(WarnStillStopping, len(stopped) > 0 && now-stopped[len(stopped)-1].AppendedMicros < 2*trail.UsualLag.Microseconds())
		add(WarnMayBeHeld, slices.ContainsFunc(stopped, func(m trail.Message) bool { return h.MayBeHeld(m.AppendedMicros) }))
		add(WarnUsualShare, h.Habit != flows.PassesAll)
	}
	add(WarnOffline, !g.Online)
	add(WarnPaused, len(g.Pauses) > 0)
	add(WarnFiltersDiffer, len(j.Subscriptions) > len(slices.CompactFunc(slices.Clone(j.Subscriptions),
		func(a, b inspect.Subscription) bool { return a.Topic == b.Topic })))
}
