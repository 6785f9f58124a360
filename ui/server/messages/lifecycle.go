package messages

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// maxVerdictGroups limits the consumer groups for which a message gets a verdict.
const maxVerdictGroups = 200

// Message returns a message's lifecycle, which combines the trail's records with the current state
// of the log and the consumer groups.
func Message(c *call.Call, in *call.MessagePath) (*api.MessageLife, error) {
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	life := Lifecycle(c, trail.AllowPartial(ctx), string(in.ID))
	if life.Life.Reason == masked.MessageHidden {
		return nil, call.MayNotRead(masked.MessageHidden)
	}
	if len(life.Life.Messages) == 0 {
		c.QualifyAbsence(life.Life.Answer, &life.Life.Reason)
	}
	return &life, nil
}

// Lifecycle looks a message up by its ID.
func Lifecycle(c *call.Call, ctx context.Context, id string) api.MessageLife {
	ctx = trail.ForLookup(ctx)
	life := judge(c, ctx, id, recorded(c, ctx, id))
	if len(life.Life.Messages) > 0 {
		m := cmp.Or(life.Stored, &life.Life.Messages[0])
		life.BusinessID = c.NewLabeler(call.PageLabelTime).Label(ctx, m.SentTo(), m)
		life.Unreached = unreachedAfter(c, ctx, &life)
	}
	return life
}

// whyUnknownOffsetID says where to find the message of an offset message ID that no stored message has, or returns "".
func whyUnknownOffsetID(c *call.Call, ctx context.Context, id string, node *inspect.Node) string {
	if others := c.Store.AtSamePosition(ctx, id); len(others) > 0 {
		return "no stored message has this offset message ID; RocketMQ's tools put the leader's present address into the ID, " +
			"so if one of them showed it for this cluster, look up " + strings.Join(others, " or ")
	}
	if host, ok := fromlog.ForeignHost(id, node); ok {
		return "this offset message ID belongs to broker " + host + ", not to " + node.StoreHost + "; use that broker's console"
	}
	return ""
}

// judge adds the broker's current state and the verdicts to the trail's records of a message.
func judge(c *call.Call, ctx context.Context, id string, life trail.Lifecycle) api.MessageLife {
	node := c.Broker.InspectNode()
	out := api.MessageLife{Life: life, Now: time.Now().UnixMilli()}
	if v, ok := c.Store.Stored(ctx, id, out.Life.Messages); ok {
		m := fromlog.FromLog(v, node)
		if m.Broker == "" {
			m.Broker = c.Store.BrokerOf(v, &node)
		}
		if masked.CanSee(ctx, &m) {
			out.Stored = &m
		}
		if len(out.Life.Messages) == 0 {
			rebuild(&out, m)
		}
	}
	if masked.HideCopies(ctx, &out.Life) {
		return api.MessageLife{Life: out.Life, Now: out.Now}
	}
	if len(out.Life.Messages) == 0 {
		addOmitted(c.Omitted, &out.Life.Coverage)
		if why := whyUnknownOffsetID(c, ctx, id, &node); why != "" && out.Life.Answer != trail.Failed {
			out.Life.Answer, out.Life.Reason = trail.NotRecorded, why
		}
		return out
	}
	c.Store.AddBodySums(ctx, out.Life.Messages)
	groups := groupsOf(c, ctx, &out.Life)
	addOmitted(c.Omitted, &out.Life.Coverage)
	out.Verdicts = verdict.Of(out.Life.Messages[0], out.Life, groups, out.Now)
	if t, _ := c.Broker.InspectTopic(out.Life.Messages[0].UserTopic()); t.HiddenGroups { // never claim that no group reads it
		out.Life.Coverage.Add(trail.Gap{Code: trail.GapHiddenGroups, Source: trail.SourceState})
	}
	out.Sends, out.Gaps = verdict.Sends(&out.Life), gapsOf(&out.Life)
	out.Lineage = verdict.Lineage(&out.Life, out.Now)
	addRejections(c, ctx, &out)
	verdict.LocateSteps(&out.Life, out.Sends)
	verdict.ListSkipped(&out.Life)
	verdict.RenderRepeats(&out.Life)
	out.Life.Events = notableEvents(&out.Life)
	verdict.AddPauses(&out.Life, groups, out.Now)
	addOvertaken(c, ctx, &out)
	out.Clock = verdict.ClockOf(&out.Life)
	out.Expected, out.Recorded = steps(&out)
	out.Records = api.Records(&out.Life, node.StoreHost)
	if out.Life.Messages[0].TraceIn != "" {
		out.TraceURL = strings.ReplaceAll(c.TraceURL, sources.TracePlaceholder, out.Life.TraceID)
	}
	for i := range out.Life.Attempts {
		a := &out.Life.Attempts[i]
		if !a.WithoutSpan { // otherwise no tool has the trace
			a.TraceURL = strings.ReplaceAll(c.TraceURL, sources.TracePlaceholder, a.TraceID)
		}
		for k := range a.Errors {
			a.Errors[k].MarkLibraries()
		}
	}
	markUnused(c, out.Verdicts, groups)
	out.Urgent = verdict.MostUrgent(out.Verdicts)
	addLeaders(c, ctx, &out)
	return out
}

// notableEvents merges a lifecycle's repeated events, and returns them oldest first. Deletions of its copies stay separate,
// because a merged event keeps only one broker group and range of offsets.
func notableEvents(l *trail.Lifecycle) []trail.Event {
	var deletions, others []trail.Event
	for _, e := range slices.Backward(l.Events) {
		if l.DeletesCopy(&e) {
			deletions = append(deletions, e)
		} else if e.Code() != trail.UnreadDeleted {
			others = append(others, e)
		}
	}
	all := append(cached.NotableEvents(others, cached.MaxEventsRead), deletions...)
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b trail.Event) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	return all
}

// recorded returns the trail's records of a message. A query error becomes a result with the answer
// trail.Failed.
func recorded(c *call.Call, ctx context.Context, id string) trail.Lifecycle {
	life, err := c.Trail.Lifecycle(ctx, id)
	if err != nil {
		return trail.FailedLifecycle(problem.Clip(err.Error()))
	}
	return life
}

// rebuild fills in a lifecycle from m, a message that was found in the log but not in the trail. The answer "nothing"
// becomes "not recorded"; any other answer from the trail is kept.
func rebuild(out *api.MessageLife, m trail.Message) {
	out.Rebuilt = true
	out.Life.Messages = []trail.Message{m}
	out.Life.TraceID = trail.TraceIDOf(&m)
	addUnrecorded(&out.Life, &m)
	if out.Life.Answer == trail.Nothing || out.Life.Answer == "" {
		out.Life.Answer, out.Life.Reason = trail.NotRecorded,
			"the trail has no record of this message; its store time comes from the broker's log"
	}
}

// groupsOf returns the consumer groups that subscribe to or have handled a message, with their queues.
func groupsOf(c *call.Call, ctx context.Context, life *trail.Lifecycle) []inspect.Group {
	former := formerReaders(c, ctx, life)
	names := slices.Collect(maps.Keys(former))
	for i := range life.Messages {
		m := &life.Messages[i]
		if t, ok := c.Broker.InspectTopic(m.Destination()); ok {
			names = append(names, t.Groups...)
		}
		if owner := m.Owner(); owner != "" {
			names = append(names, owner)
		}
	}
	for i := range life.Deliveries {
		names = append(names, life.Deliveries[i].Group)
	}
	for i := range life.Settlements {
		names = append(names, life.Settlements[i].Group)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	var groups []inspect.Group
	for _, name := range names[:min(len(names), maxVerdictGroups)] {
		g, ok := c.Broker.InspectGroup(name)
		if !ok {
			g = inspect.Group{Name: name, Deleted: wouldFindGroup(c, name)} // the trail still has its records
		}
		if topic, ok := former[name]; ok && len(verdict.ReaderOf(&g, topic).Filters) == 0 {
			g.Subscriptions = append(slices.Clip(g.Subscriptions), inspect.Subscription{Topic: topic, Expression: "*"})
		}
		for i := range life.Messages {
			if m := &life.Messages[i]; message.IsLite(m.QueueID) {
				if q, ok := c.Broker.InspectLiteQueue(m.Broker, name, m.Topic, m.QueueID); ok {
					g.Queues = append(slices.Clip(g.Queues), q)
				}
			}
		}
		groups = append(groups, g)
	}
	return groups
}

// formerReaderAge is how long before the removal of a broker group a consumer group must have read a topic to count as its reader.
const formerReaderAge = 24 * time.Hour

// formerReaders returns, with that topic, the groups that read a message's topic before its broker group was removed by force. The
// broker may have forgotten them, because their offsets went with the broker group.
func formerReaders(c *call.Call, ctx context.Context, life *trail.Lifecycle) map[string]string {
	m := &life.Messages[0]
	r := life.Coverage.Removals.Of(m.Broker)
	if r == nil || r.Orderly() {
		return nil
	}
	type query struct{ broker, topic string }
	topic, end := m.UserTopic(), time.UnixMicro(max(r.AtMicros, r.RetiredMicros)).Add(time.Minute)
	rates, _ := trail.Shared(ctx, query{r.Broker, topic}, func() ([]trail.Rate, error) { // the other groups' verdicts hold without them
		return c.Trail.Rates(ctx, end.Add(-formerReaderAge).UnixMicro(), end.UnixMicro(), formerReaderAge.Microseconds(), topic, "")
	})
	readers := map[string]string{}
	for _, rate := range rates {
		if rate.Group != "" {
			readers[rate.Group] = topic
		}
	}
	return readers
}

// wouldFindGroup reports whether a lookup would have found a group if it existed.
func wouldFindGroup(c *call.Call, name string) bool {
	visible := c.Team == nil || c.Team.SeesGroup(name)
	return visible && sources.OmittedGroups(c.Omitted) == ""
}

// rejectionAge is how recent a rejected request must be to explain why a queue is not read. Clients retry every few
// seconds.
const rejectionAge = time.Minute

// addRejections adds the rejected requests that explain why a group does not read the message's queue.
func addRejections(c *call.Call, ctx context.Context, out *api.MessageLife) {
	now := time.UnixMilli(out.Now)
	for i := range out.Verdicts {
		v := &out.Verdicts[i]
		if !v.Unrequested() {
			continue
		}
		type reader struct{ topic, group string }
		found, err := trail.Shared(ctx, reader{v.Where.Topic, v.Group}, func() ([]trail.Event, error) {
			return c.Trail.Refusals(ctx, now.Add(-rejectionAge).UnixMicro(), now.UnixMicro(), 1, v.Where.Topic, v.Group)
		})
		if err == nil && len(found) > 0 { // the verdict is still correct without it
			v.Rejected(&found[0])
		}
	}
}

// steps counts the records that the trail should have for a message by now, and how many of those it has. It expects
// one for storing the message, one for the response to the producer, and for each group the delivery and the
// settlement (such as an ack or a skip) that its verdict implies.
func steps(l *api.MessageLife) (expected, recorded int) {
	expected = 2
	if !l.Rebuilt {
		recorded++
		if l.Life.Messages[0].AckedMicros > 0 {
			recorded++
		}
	}
	for i := range l.Verdicts {
		v := &l.Verdicts[i]
		delivered, settled := recordedOf(&l.Life, v)
		delivery, settlement := implied(v.State)
		if delivery {
			expected++
			recorded += delivered
		}
		if settlement {
			expected++
			recorded += settled
		}
	}
	return expected, recorded
}

// implied reports which records a verdict's state implies.
func implied(s verdict.State) (delivery, settlement bool) {
	switch s {
	case verdict.Consumed:
		return true, true
	case verdict.Delivered, verdict.FilteredOut:
		return true, false
	case verdict.Skipped:
		return false, true
	}
	return false, false
}

// recordedOf looks for a delivery and a settlement of the copy that a verdict is about. Each result is 1 if the trail
// has such a record, and 0 otherwise.
func recordedOf(life *trail.Lifecycle, v *verdict.Verdict) (delivered, settled int) {
	for i := range life.Deliveries {
		if d := &life.Deliveries[i]; d.Group == v.Group &&
			inRange(&v.Where, d.Broker, d.Topic, d.QueueID, d.From, d.To) {
			delivered = 1
		}
	}
	for i := range life.Settlements {
		if c := &life.Settlements[i]; c.Group == v.Group &&
			inRange(&v.Where, c.Broker, c.Topic, c.QueueID, c.From, c.To) {
			settled = 1
		}
	}
	return delivered, settled
}

func inRange(at *verdict.Location, broker, topic string, queue int32, from, to int64) bool {
	m := trail.Message{Broker: at.Broker, Topic: at.Topic, QueueID: at.QueueID, QueueOffset: at.QueueOffset}
	return m.In(broker, topic, queue, from, to)
}

// gone returns the error for a message that is not in the log: 410 if the trail shows that it once
// was, and 404 otherwise.
func gone(c *call.Call, id string, life *trail.Lifecycle) error {
	p := &problem.Problem{Status: http.StatusNotFound, Title: "the message is not in the broker's log",
		Detail: "ID \"" + problem.Clip(id) + "\"", Next: strings.TrimSuffix("check the ID; "+c.MaybeOnApache(), "; ")}
	if len(life.Messages) > 0 {
		cause := "retention has deleted the body"
		if life.DeletedMicros(&life.Messages[0]) != 0 {
			cause = "the body was deleted with its topic"
		} else if m := &life.Messages[0]; m.Removed {
			cause = "the body was discarded when broker group " + m.Broker + " was removed"
		}
		p.Status, p.Next = http.StatusGone, cause+", but the lifecycle is still available"
	}
	return p
}
