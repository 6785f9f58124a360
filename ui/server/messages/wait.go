package messages

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Limits of the time for which a request waits for an outcome.
const (
	DefaultWait = 30 * time.Second
	MaxWait     = 10 * time.Minute
)

// The pause between two lookups grows between these bounds, so that a long wait costs little.
const (
	minWaitPause = 50 * time.Millisecond
	maxWaitPause = time.Second
)

type waitQuery struct {
	Key      string       `path:"key" max:"@key" doc:"Message key or business ID."`
	Group    string       `query:"group" doc:"The consumer group. Required."`
	For      string       `query:"for" doc:"The outcome to wait for: consumed (the default) or dead-letter."`
	Topic    string       `query:"topic" doc:"Consider only the messages of this topic."`
	Tag      string       `query:"tag" doc:"Consider only the messages with this tag."`
	Timeout  string       `query:"timeout" doc:"How long to wait, such as 10s. Default: 30s. Maximum: 10m."`
	From     call.Instant `query:"from" doc:"Consider only the messages that were stored since this time. Default: the whole trail."`
	Expected call.Flag    `query:"expected" late:"true" doc:"Set to 1 if the dead letter is part of the test, so that it does not fail a run of contrail dev --strict. Other nodes ignore it."`
	call.ByField
}

// outcomes has the spellings of the parameter "for".
var outcomes = map[string]verdict.State{"": verdict.Consumed, "consumed": verdict.Consumed,
	"dead-letter": verdict.Dead, "dead-lettered": verdict.Dead, "dead": verdict.Dead}

func (in *waitQuery) parse() (journey.Expectation, time.Duration, error) {
	spelling := strings.NewReplacer("_", "-", " ", "-").Replace(strings.ToLower(strings.TrimSpace(in.For)))
	x := journey.Expectation{Group: in.Group, Topic: in.Topic, Tag: in.Tag, State: outcomes[spelling]}
	if x.State == "" {
		return x, 0, problem.BadParam("for", in.For, problem.OneOf("consumed", "dead-letter"))
	}
	if bool(in.Expected) && x.State != verdict.Dead {
		return x, 0, problem.BadParam("for", in.For, "dead-letter, because only a dead letter can be marked as expected")
	}
	if x.Group == "" {
		return x, 0, problem.BadParam("group", "", "the name of a consumer group")
	}
	timeout, err := parse.Duration(cmp.Or(in.Timeout, DefaultWait.String()))
	if err != nil || timeout < 0 || timeout > MaxWait {
		return x, 0, problem.BadParam("timeout", in.Timeout, "a duration with a unit, such as 10s, of at most "+MaxWait.String())
	}
	return x, timeout, nil
}

// WaitForKey responds once a consumer group has finished the messages of a key as expected. Any other end is an error, so that a
// test need only check the status.
func WaitForKey(c *call.Call, in *waitQuery) (*api.KeyOutcome, error) {
	expected, timeout, err := in.parse()
	if err != nil {
		return nil, err
	}
	if c.TrailOff() {
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "the outcome is unknown", Detail: "the trail is off",
			Next: "set trail.engine"}
	}
	withIDs, err := c.SearchesIDs(in.Key, in.Field)
	if err != nil {
		return nil, err
	}
	if err := c.Hold(c.Waits); err != nil {
		return nil, err
	}
	began, broadcast := time.Now(), consumption.NewBroadcastProgress(c, in.Group)
	expected.BroadcastFinished = func(at *verdict.Location) bool { return broadcast.Obstacle(at) == "" }
	for pause := minWaitPause; ; pause = min(max(minWaitPause, time.Since(began)/20), maxWaitPause) {
		j, err := in.lookUp(c, &expected)
		if err != nil {
			return nil, err
		}
		broadcast.Refresh()
		progress, stop, v := expected.Check(j.Stops)
		left := timeout - time.Since(began)
		doubt := doubtAboutList(&j, began)
		switch {
		case doubt != "" && expected.RestsOnAll(progress):
			if left <= 0 {
				return nil, &problem.Problem{Status: http.StatusConflict, Title: "the outcome is unknown",
					Detail: "the key may have further messages: " + doubt, Next: "pass --from (in the API, from) with the start of the test"}
			}
		case progress == journey.Met:
			if bool(in.Expected) && c.ExpectDeadLetter != nil {
				in.markExpected(c, &expected, j.Stops)
			}
			return &api.KeyOutcome{Key: in.Key, ID: stop.ID, Topic: stop.Topic, Field: stop.Field, Verdict: *v,
				WaitedMicros: time.Since(began).Microseconds()}, nil
		case progress == journey.Missed:
			return nil, unmet("the key had another outcome", &expected, &j, stop, v)
		case left <= 0:
			p := unmet(fmt.Sprintf("the key had no outcome within %v", timeout), &expected, &j, stop, v)
			if v != nil && v.WasBroadcast() {
				p.Detail += "; " + broadcast.Obstacle(&v.Where)
			}
			if withIDs && !slices.ContainsFunc(j.Stops, expected.Concerns) && (stop == nil || stop.Kind != journey.Refused) {
				explainUnseen(c, p, &expected, &j)
			}
			return nil, p
		}
		if err := c.Pause(min(pause, left)); err != nil {
			return nil, err
		}
	}
}

// markExpected announces a dead letter for each message that the wait has selected. One has ended the wait, but the others may follow.
func (in *waitQuery) markExpected(c *call.Call, x *journey.Expectation, stops []journey.Stop) {
	for _, s := range stops {
		if !x.Concerns(s) {
			continue
		}
		name := in.Key
		if s.Field != "" { // a business ID is not among the keys of a dead letter
			name = s.ID
		}
		c.ExpectDeadLetter(in.Group, s.Topic, s.Tag, name)
	}
}

// doubtAboutList returns the reason why j may lack a message that was sent before the wait began, or "" if it has them all.
func doubtAboutList(j *api.KeyJourney, began time.Time) string {
	if j.More {
		return "it has too many to list"
	}
	isUnscanned := func(r trail.UnindexedRange) bool {
		return r.Reason == businessid.Unscanned && slices.ContainsFunc(j.Stops, func(s journey.Stop) bool { return r.Topic == "" || r.Topic == s.Topic })
	}
	if slices.ContainsFunc(j.Unindexed, isUnscanned) {
		return call.NotIndexed
	}
	stored := j.Coverage.Prove(trail.Need{Source: trail.SourceLog, FromMicros: j.Coverage.FromMicros, ToMicros: began.UnixMicro()})
	if stored.Holds() {
		return ""
	}
	return cmp.Or(stored.Gap().Reason, stored.Gap().Code)
}

// lookUp follows the key up to the present. It holds a slot for queries only during the lookup.
func (in *waitQuery) lookUp(c *call.Call, x *journey.Expectation) (j api.KeyJourney, err error) {
	q := trail.Query{Key: in.Key, Field: cmp.Or(in.Field, idmatch.Keys)}
	q.FromMicros, q.ToMicros, err = (&KeyRange{From: in.From}).Bounds(c)
	if err != nil {
		return j, err
	}
	var ambiguous error
	err = c.Round(func(ctx context.Context) {
		j = polledJourneyOf(c, ctx, q, false)
		if in.Field == "" && c.IndexesIDs() && j.Answer != trail.Failed && !slices.ContainsFunc(j.Stops, x.Concerns) {
			ambiguous = lookUpIDs(c, ctx, q, x, &j)
		}
	})
	c.QualifyAbsence(j.Answer, &j.Reason)
	return j, cmp.Or(err, call.AmbiguousProblem(ambiguous))
}

// lookUpIDs replaces j, in which the group has no message with the key, if it has one with that business ID.
func lookUpIDs(c *call.Call, ctx context.Context, q trail.Query, x *journey.Expectation, j *api.KeyJourney) error {
	q.Field = ""
	byID := polledJourneyOf(c, trail.WithoutWaiting(ctx), q, false)
	concerns := func(s journey.Stop) bool { return s.Field != "" && x.Concerns(s) }
	// The message with the key may not have been sent yet, so the number of a user or a product must not end the wait.
	mayCollide := func(s journey.Stop) bool {
		return !idmatch.Distinctive(q.Key) && idmatch.RankOf(s.Field) == idmatch.Other || concerns(s) && s.Match().IsIncidental()
	}
	if slices.ContainsFunc(byID.Stops, mayCollide) || slices.ContainsFunc(byID.Stops, func(s journey.Stop) bool { return s.Field == "" && x.Concerns(s) }) {
		j.Fields = byID.Fields
		return nil
	}
	var matches []idmatch.Match
	for _, s := range byID.Stops {
		if concerns(s) {
			matches = append(matches, s.Match())
		}
	}
	if len(matches) > 0 || len(j.Stops) == 0 {
		*j = byID
	}
	if len(matches) > 0 { // the journey of a short value has only one subject, but the group may have received it in another too
		matches = append(matches, unshownMatches(byID.Fields, awaitedTopics(c, x), idmatch.Order)...)
	}
	_, err := idmatch.Choose(q.Key, "", matches)
	return err
}

// unshownMatches returns the business IDs of at least some rank that a journey leaves out in some topics.
func unshownMatches(fields []journey.FieldMatch, topics []string, least idmatch.Rank) (matches []idmatch.Match) {
	for _, f := range fields {
		for _, topic := range f.Topics {
			if !f.Shown && f.Field != "" && idmatch.RankOf(f.Field) >= least && slices.Contains(topics, topic) {
				matches = append(matches, idmatch.Match{Topic: topic, Field: f.Field})
			}
		}
	}
	return matches
}

// awaitedTopics returns the topics in which the expected group may receive the message. The result is empty for an unknown group.
func awaitedTopics(c *call.Call, x *journey.Expectation) (topics []string) {
	g, _ := c.Broker.InspectGroup(x.Group)
	for _, s := range g.Subscriptions {
		topics = append(topics, s.Topic)
	}
	for i := range g.Queues {
		topics = append(topics, g.Queues[i].Topic)
	}
	slices.Sort(topics)
	return slices.DeleteFunc(slices.Compact(topics), func(topic string) bool { return !masked.IsUserTopic(topic) || x.Topic != "" && topic != x.Topic })
}

// unmet explains why a wait has failed. The stop and the verdict may be nil.
func unmet(title string, x *journey.Expectation, j *api.KeyJourney, stop *journey.Stop, v *verdict.Verdict) *problem.Problem {
	p := &problem.Problem{Status: http.StatusConflict, Title: title, Next: "see its messages with contrail explain"}
	switch {
	case v != nil:
		parts := []string{fmt.Sprintf("message %s in %s, group %s: %s", stop.ID, stop.Topic, v.Group, v.Text)}
		for _, r := range v.Reports {
			parts = append(parts, strings.TrimSuffix(r.Text, "."))
		}
		p.Detail, p.Next = strings.Join(parts, ". "), cmp.Or(v.Next, p.Next)
	case stop != nil && stop.Kind == journey.Refused:
		p.Detail = fmt.Sprintf("a send to %s was rejected: %s", stop.Topic, stop.Text)
	case stop != nil && !stop.Judged:
		p.Detail = fmt.Sprintf("the state of message %s is unknown; only a key's latest %d messages are checked", stop.ID, journeyLifecycles)
		p.Next = "use a key for each test, or pass --from (in the API, from)"
	case stop != nil:
		p.Detail = fmt.Sprintf("message %s is in %s, to which the group %q does not subscribe", stop.ID, stop.Topic, problem.Clip(x.Group))
		p.Next = "check the group's name, and that its consumer has started"
	case len(j.Stops) > 0:
		p.Detail = fmt.Sprintf("the key has no message with that topic or tag; its latest is in %s, with the tag %q",
			j.Stops[len(j.Stops)-1].Topic, j.Stops[len(j.Stops)-1].Tag)
	case len(j.Fields) > 0:
		field := cmp.Or(j.Fields[0].Field, idmatch.Keys)
		p.Detail = fmt.Sprintf("%q was found only in the field %s", problem.Clip(j.Key), field)
		p.Next = "to wait for those messages, pass --field " + field
	case j.Answer == trail.Nothing:
		p.Detail, p.Next = fmt.Sprintf("no message has the key %q", problem.Clip(j.Key)), "check that the producer sets the key, or has the value in an indexed field"
	default:
		p.Detail = "its messages are unknown: " + j.Reason
	}
	if len(j.Stops)+len(j.Fields) == 0 && len(j.Unindexed) > 0 {
		p.Next = call.DescribeUnindexed(j.Key, j.FromMicros, j.Unindexed)
	}
	return p
}

// explainUnseen amends the problem of a wait that has found no message for the group, if the group's topics may still have one: in
// another field, or where business IDs were not searched.
func explainUnseen(c *call.Call, p *problem.Problem, x *journey.Expectation, j *api.KeyJourney) {
	names := awaitedTopics(c, x)
	if len(names) == 0 {
		return
	}
	if others := unshownMatches(j.Fields, names, idmatch.Own); len(others) > 0 {
		p.Detail += fmt.Sprintf("; the group consumes %s, where the value occurs in the field %s", others[0].Topic, others[0].Field)
		p.Next = "to wait for those messages, pass --field " + others[0].Field
		return
	}
	var topics []inspect.Topic
	for _, name := range names {
		t, _ := c.Broker.InspectTopic(name)
		topics = append(topics, t)
	}
	var ranges []trail.UnindexedRange
	_ = c.Round(func(ctx context.Context) { // the problem is true without them
		ranges = call.WithOnlyNamed(ctx, c.Unindexed(ctx, j.FromMicros, j.ToMicros, names...), topics, j.FromMicros, j.ToMicros)
	})
	// If a field was found, the advice to name it is more likely to help.
	if onlyField := len(j.Stops) == 0 && len(j.Fields) > 0; len(ranges) == 0 || onlyField {
		return
	}
	p.Detail += "; not all business IDs in the group's topics could be searched"
	p.Next = call.DescribeUnindexed(j.Key, j.FromMicros, ranges)
}
