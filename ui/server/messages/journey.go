package messages

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Limits of a key journey: stored copies read, messages whose lifecycle is looked up, concurrent
// lookups, and rejected sends.
const (
	journeyCopies      = 500
	journeyLifecycles  = trail.MaxLifecycles
	journeyConcurrency = 4
	journeyRejections  = 100
	minJourneyRange    = 24 * time.Hour  // of the default range
	maxClockLead       = 24 * time.Hour  // how far a node's clock may be ahead
	maxCopiesAge       = 3 * time.Second // less than the time after which a request flushes the trail again
	MaxKeyBytes        = 12 << 10
)

// KeyRange is the time range in which a key is searched.
type KeyRange struct {
	From call.Instant `query:"from" doc:"Start of the range in which a key is searched. Default: as far back as the trail is kept."`
	call.RangeEnd
}

// Bounds returns the range in Unix microseconds. Keys are indexed, so by default it covers the whole trail.
func (r *KeyRange) Bounds(c *call.Call) (from, to int64, err error) {
	now := time.Now()
	to = r.To.Or(now.UnixMicro())
	from = r.From.Or(min(max(0, now.Add(-c.TrailKeepFor).UnixMicro()), to-minJourneyRange.Microseconds()))
	if from >= to {
		return 0, 0, call.ReversedRange(from, to)
	}
	return from, to, nil
}

type journeyQuery struct {
	KeyRange
	Lifecycles call.Flag `query:"lifecycles" doc:"Set to 1 to include the lifecycles of the newest messages."`
}

type keyQuery struct {
	Key string `path:"key" max:"@key" doc:"Message key or business ID."`
	call.ByField
	Forms call.Flag `query:"forms" late:"true" doc:"Set to 1 to include the messages that have the value with another prefix, if a flow connects them. They are inferred."`
	journeyQuery
}

type traceQuery struct {
	Trace string `path:"trace" max:"@trace" doc:"Trace ID, as the tracer shows it, or a whole trace context such as a traceparent."`
	journeyQuery
}

// KeyJourney follows a business key across all topics.
func KeyJourney(c *call.Call, in *keyQuery) (*api.KeyJourney, error) {
	if _, err := c.SearchesIDs(in.Key, in.Field); err != nil {
		return nil, err
	}
	return in.follow(c, trail.Query{Key: in.Key, Field: in.Field}, bool(in.Forms))
}

// TraceJourney follows a trace across all topics.
func TraceJourney(c *call.Call, in *traceQuery) (*api.KeyJourney, error) {
	return in.follow(c, trail.Query{Trace: in.Trace}, false)
}

func (in *journeyQuery) follow(c *call.Call, q trail.Query, withForms bool) (_ *api.KeyJourney, err error) {
	q.FromMicros, q.ToMicros, err = in.Bounds(c)
	if err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	j := JourneyOf(c, ctx, q, withForms)
	c.QualifyAbsence(j.Answer, &j.Reason)
	if !in.Lifecycles {
		j.Lifecycles = nil
	}
	return &j, nil
}

// JourneyOf follows the key or the trace of q through its time range. A key is also searched as a business ID, and q.Field is
// the field as the user has named it. withForms adds the messages in which a flow has changed the key's prefix.
func JourneyOf(c *call.Call, ctx context.Context, q trail.Query, withForms bool) api.KeyJourney {
	j := polledJourneyOf(c, ctx, q, withForms)
	plain := q
	plain.Key = parse.Unwrap(q.Key) // it may have been pasted with quotes
	if len(j.Stops) == 0 && j.Answer != trail.Failed && plain.Key != q.Key && plain.Key != "" {
		if other := polledJourneyOf(c, ctx, plain, withForms); len(other.Stops) > 0 {
			j, q = other, plain
		}
	}
	if withIDs, _ := c.SearchesIDs(q.Key, q.Field); withIDs && dependsOnIDs(&j) {
		others := slices.DeleteFunc(slices.Clone(c.Broker.InspectTopics()), func(t inspect.Topic) bool {
			return slices.ContainsFunc(j.Stops, func(s journey.Stop) bool { return s.Topic == t.Name })
		})
		j.Unindexed = call.WithOnlyNamed(ctx, j.Unindexed, others, j.FromMicros, j.ToMicros)
	}
	j.Unreached = unreachedSteps(c, ctx, &j, q.Trace != "")
	return j
}

// dependsOnIDs reports whether a search has found a business ID or nothing, rather than only keys.
func dependsOnIDs(j *api.KeyJourney) bool {
	return j.Answer != trail.Failed && (len(j.Stops) == 0 || slices.ContainsFunc(j.Stops, func(s journey.Stop) bool { return s.Field != "" }))
}

// polledJourneyOf is the part of JourneyOf that is cheap enough to repeat while a request waits for a message. It leaves out the
// unreached steps, and the topics that index only named fields.
func polledJourneyOf(c *call.Call, ctx context.Context, q trail.Query, withForms bool) api.KeyJourney {
	ctx = trail.ForLookup(ctx)
	from, to, byKey := q.FromMicros, q.ToMicros, q.Key != ""
	out := api.KeyJourney{Key: cmp.Or(q.Key, q.Trace), FromMicros: from, ToMicros: to, Now: time.Now().UnixMilli()}
	q.Limit = journeyCopies
	q.Buckets = -1 // no histogram
	began, _ := trail.Began(ctx)
	current := to >= began.UnixMicro()
	if current { // also find the copies that are stored during the request, or by a node whose clock is ahead
		q.ToMicros = max(to, began.Add(maxClockLead).UnixMicro())
	}
	known := knownTopics{c.Broker, map[string]inspect.Topic{}}
	s, name := journeySearch{c, known}, q.Field
	withIDs, _ := c.SearchesIDs(q.Key, name)
	var m trail.Matches
	if withIDs {
		m, out.Fields = s.searchWithIDs(ctx, q, name)
	} else {
		q.Field = ""
		m = s.search(ctx, q)
	}
	shared := journey.IsShared(out.Fields)
	if shared {
		m.Messages = newestMessages(m.Messages, journey.SharedStops)
	}
	out.Answer, out.Reason, out.More, out.Coverage = m.Answer, m.Reason, m.Next != "", m.Coverage
	addOmitted(c.Omitted, &out.Coverage)
	var rejected []trail.Event
	onlyField := withIDs && name != "" && name != trail.AnyField
	if byKey && !onlyField { // the record of a rejection has only keys
		rejected = rejectedSends(c, ctx, q.Key, &out)
	}
	var others otherForms
	if withForms && !shared {
		others = s.searchOtherForms(ctx, q, m.Messages)
	}
	all := slices.Concat(m.Messages, others.copies)
	c.Store.AddBodySums(ctx, all)
	j := journey.Of(all, rejected)
	j.MarkOtherForms(others.labels, !others.isIncomplete)
	if len(rejected) > 0 && out.Answer == trail.Nothing {
		out.Answer = trail.Found
	}
	// If the search has found every copy of its messages, their lifecycles need no second search by message ID. A search by trace
	// gives no such guarantee, and the other forms come from searches of their own.
	var copies []trail.Message
	if byKey && current && len(others.copies) == 0 && hasAllCopies(c, ctx, &m, from) {
		onlyKeys := len(out.Fields) == 0
		if onlyKeys || copiesShareIDs(c, ctx, m.Messages, known, q.ToMicros) {
			copies = m.Messages
		}
	}
	out.Lifecycles = addVerdicts(c, ctx, j.Stops, copies)
	out.FieldNotes = journey.DescribeFields(problem.Clip(q.Key), out.Fields)
	if shared { // the messages are unrelated, so notes about their order or duplicates would be wrong
		out.Stops, out.Notes, out.Summary, out.More = j.Stops, j.Notes, j.SharedSummary(out.Fields), true
		return out
	}
	topics := known.ofStops(j.Stops)
	j.Annotate(topics, &out.Coverage, out.Now*1000)
	out.Stops, out.Notes, out.Summary = j.Stops, j.Notes, j.Summary(out.Coverage.Complete())
	out.Urgent, out.Findings = j.MostUrgent(), findingsOfStops(c, j.Stops, topics, time.UnixMilli(out.Now))
	if withIDs && dependsOnIDs(&out) {
		addUnindexed(c, ctx, &out)
	}
	return out
}

// rejectedSends returns the rejected sends with a key in the range of j that the user may see. It records in j if that search fails
// or reaches its limit, because the journey may then lack a send.
func rejectedSends(c *call.Call, ctx context.Context, key string, j *api.KeyJourney) []trail.Event {
	if c.TrailOff() || j.Answer == trail.Failed {
		return nil
	}
	rejected, err := c.Trail.RefusedMessages(ctx, key, j.FromMicros, j.ToMicros, journeyRejections)
	if err != nil {
		j.Answer, j.Reason = trail.Failed, problem.Clip(trail.ErrorText(err))
		j.Coverage.Add(trail.Gap{Code: trail.GapFailed, Source: trail.SourceJournal, Reason: j.Reason})
	} else if len(rejected) == journeyRejections {
		j.Coverage.Add(trail.Gap{Code: trail.GapTruncated, Source: trail.SourceJournal,
			FromMicros: j.FromMicros, ToMicros: rejected[0].AtMicros})
	}
	return slices.DeleteFunc(rejected, func(e trail.Event) bool { return !masked.CanRead(ctx, e.Topic) })
}

// addUnindexed adds the ranges in which business IDs could not be searched. If the value was found, it ignores those that ended
// long before its first message.
func addUnindexed(c *call.Call, ctx context.Context, j *api.KeyJourney) {
	from := j.FromMicros
	if len(j.Stops) > 0 {
		from = max(from, j.Stops[0].AtMicros-minJourneyRange.Microseconds())
	}
	j.Unindexed = c.Unindexed(ctx, from, j.ToMicros)
	if len(j.Stops) > 0 {
		j.Unindexed = idmatch.Relevant(j.Unindexed, func(topic string) bool {
			return slices.ContainsFunc(j.Stops, func(s journey.Stop) bool { return s.Topic == topic })
		})
	} else if j.Summary.Code == "counted" && slices.ContainsFunc(j.Unindexed, idmatch.Doubts) {
		j.Summary = journey.NotIndexedSummary()
	}
	call.QualifyUnindexed(j.Unindexed, &j.Answer, &j.Reason)
}

// knownTopics inspects each topic once, so that the cost of a journey does not depend on the number of other topics.
type knownTopics struct {
	broker sources.Broker
	byName map[string]inspect.Topic // the zero value for a missing topic
}

func (k knownTopics) get(name string) inspect.Topic {
	t, known := k.byName[name]
	if !known {
		t, _ = k.broker.InspectTopic(name)
		k.byName[name] = t
	}
	return t
}

// ofStops returns the topics of a journey. If no group reads one of them, it returns all topics, because a similar name may explain that.
func (k knownTopics) ofStops(stops []journey.Stop) []inspect.Topic {
	topics := map[string]inspect.Topic{}
	for i := range stops {
		name := stops[i].Topic
		if name == "" {
			continue
		}
		if topics[name] = k.get(name); len(topics[name].Groups) == 0 && !topics[name].HiddenGroups {
			return k.broker.InspectTopics()
		}
	}
	return slices.Collect(maps.Values(topics))
}

// hasAllCopies reports whether a search up to the present has found every copy of its messages that has the key. A message
// near the start of the range may have been sent before too, and after a slow search the trail may have newer copies.
func hasAllCopies(c *call.Call, ctx context.Context, m *trail.Matches, from int64) bool {
	began, _ := trail.Began(ctx)
	return m.Next == "" && masked.ReadsAll(ctx) && len(c.TrailScope.HiddenKeys) == 0 && time.Since(began) < maxCopiesAge &&
		!slices.ContainsFunc(m.Messages, func(m trail.Message) bool { return m.AppendedMicros < from+trail.NearbyRepeats.Microseconds() })
}

// findingsOfStops returns the findings about the topics in a key's journey and the groups that read them. It includes
// an ended finding if it ended within the last hour and after the journey's first stop (a send or a rejected send).
func findingsOfStops(c *call.Call, stops []journey.Stop, all []inspect.Topic, now time.Time) api.Findings {
	topics, readers := map[string]bool{}, map[string]bool{}
	needs := map[string]bool{} // for the groups with a verdict: whether it needs attention
	for i := range stops {
		topics[stops[i].Topic] = true
		for _, v := range stops[i].Verdicts {
			readers[v.Group] = readers[v.Group] || v.State != verdict.NotSubscribed
			needs[v.Group] = needs[v.Group] || v.State.Urgency() > 0 || v.State == verdict.FilteredOut
		}
	}
	for i := range all {
		if topics[all[i].Name] {
			for _, name := range all[i].Groups {
				readers[name] = true
			}
		}
	}
	match := func(f *findings.Finding) bool {
		group, _ := f.Subject()
		if needed, judged := needs[group]; judged && !needed && !f.Severe() { // a notice says nothing about a finished message
			return false
		}
		return slices.ContainsFunc(f.Groups, func(name string) bool { return readers[name] }) ||
			slices.ContainsFunc(f.Topics, func(name string) bool { return topics[name] })
	}
	out := consumption.FindingsWhere(c, now, match)
	if len(stops) > 0 {
		consumption.AddEnded(c, &out, max(stops[0].AtMicros, now.Add(-time.Hour).UnixMicro()), now.UnixMicro(), match)
	}
	return out
}

// addVerdicts looks up the lifecycles of the newest messages, adds their verdicts to the stops, and returns them. copies
// is either empty, or has every stored copy that has the key.
func addVerdicts(c *call.Call, ctx context.Context, stops []journey.Stop, copies []trail.Message) []api.MessageLife {
	var sent []*journey.Stop
	var ids []string
	for i := len(stops) - 1; i >= 0 && len(ids) < journeyLifecycles; i-- {
		if stops[i].Kind == journey.Sent {
			sent, ids = append(sent, &stops[i]), append(ids, stops[i].ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	lifecycles := make([]api.MessageLife, len(ids))
	slots := make(chan struct{}, journeyConcurrency) // a verdict may have to ask another node
	var running sync.WaitGroup
	for i, recorded := range c.Trail.Lifecycles(ctx, ids, copies...) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			life := judge(c, ctx, ids[i], recorded)
			sent[i].Judge(life.Sends, life.Verdicts, &life.Life)
			life.Records = nil
			lifecycles[i] = life
		})
	}
	running.Wait()
	var distinct []api.MessageLife // an ID that was sent twice has two stops
	for i := range lifecycles {
		if slices.Index(ids, ids[i]) == i {
			distinct = append(distinct, lifecycles[i])
		}
	}
	return distinct
}
