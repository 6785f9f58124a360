package consumption

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Limits of an offset reset.
const (
	MaxResetQueues = 1000             // per request
	resetTimeout   = 15 * time.Second // queues not reached by then are skipped
)

// Values of api.ResetOutcome.Outcome.
const (
	queueMoved    = "moved"
	queueRejected = "refused"
	queueUnknown  = "unknown" // the response was lost, so the reset may have been applied
	queueNotTried = "not-tried"
)

// PlanReset previews the effect of a reset on each queue.
func PlanReset(c *call.Call, in *call.GroupPath, w *api.ResetWish) (*api.ResetPlan, error) {
	g, err := c.FindGroup(in.Group)
	if err != nil {
		return nil, err
	}
	if w.To == "group" {
		return planClone(c, &g, w)
	}
	millis, offset, err := resetTarget(w)
	if err != nil {
		return nil, err
	}
	topics := []string{w.Topic}
	if w.Topic == "" {
		topics = call.TopicsOf(&g)
	}
	if t := c.Team; t != nil && w.Topic != "" && !t.SeesTopic(w.Topic) {
		return nil, problem.NotFound("no such topic", w.Topic)
	}
	out := api.ResetPlan{Online: g.Online}
	queue := int32(-1)
	if w.QueueID != nil {
		queue = *w.QueueID
	}
	for _, topic := range topics {
		slots, err := c.Operator.PlanReset(w.Broker, g.Name, topic, queue, millis, offset)
		if err != nil {
			return nil, problem.ChangeProblem(err)
		}
		if slices.ContainsFunc(slots, func(p api.ResetPlace) bool { return p.QueueID == inspect.AllLite }) {
			return nil, &problem.Problem{Status: http.StatusConflict, Title: "the console cannot reset lite topics",
				Detail: "topic " + problem.Clip(topic) + " is of type LITE",
				Next:   fmt.Sprintf("run contrail group reset-offset %s --topic %s --to TIME with a user's secret", g.Name, topic)}
		}
		out.Queues = append(out.Queues,
			slices.DeleteFunc(slots, func(p api.ResetPlace) bool { return w.Broker != "" && p.Broker != w.Broker })...)
	}
	return &out, nil
}

// planClone previews CloneOffsets as a reset of each queue to the source's offset.
func planClone(c *call.Call, g *inspect.Group, w *api.ResetWish) (*api.ResetPlan, error) {
	source, ok := c.Broker.InspectGroup(w.From)
	if !ok || w.From == g.Name {
		return nil, problem.BadParam("from", w.From, "another existing consumer group")
	}
	out, topics := &api.ResetPlan{Online: g.Online}, call.TopicsOf(&source)
	for _, q := range source.Queues {
		if q.Committed < 0 || q.QueueID < 0 || q.Unsubscribed || !slices.Contains(topics, q.Topic) || w.Topic != "" && q.Topic != w.Topic {
			continue
		}
		places, err := c.Operator.PlanReset(q.Broker, g.Name, q.Topic, q.QueueID, -1, min(max(q.Committed, q.Min), q.Max))
		if call.ResponseCode(err) == problem.ResponseGroupMissing { // a clone does not need the group in every broker group
			places, err = []api.ResetPlace{{Broker: q.Broker, Topic: q.Topic, QueueID: q.QueueID, Committed: -1, To: q.Committed, Min: q.Min, Max: q.Max}}, nil
		}
		if err != nil {
			return nil, problem.ChangeProblem(err)
		}
		out.Queues = append(out.Queues, places...)
	}
	return out, nil
}

// resetTarget validates a reset request and converts it to the millis and offset arguments of
// Resets.PlanReset.
func resetTarget(w *api.ResetWish) (millis, offset int64, err error) {
	if len(w.Topic) > call.MaxTextBytes || len(w.Broker) > call.MaxTextBytes {
		return 0, 0, problem.BadParam("topic, brokerGroup", w.Topic+", "+w.Broker,
			fmt.Sprintf("at most %d bytes each", call.MaxTextBytes))
	}
	if w.QueueID != nil && (*w.QueueID < 0 || w.Topic == "") {
		return 0, 0, problem.BadParam("queueId", strconv.Itoa(int(*w.QueueID)), "0 or greater, together with topic")
	}
	switch w.To {
	case "earliest":
		return 0, -1, nil
	case "latest":
		return -1, -1, nil
	case "time":
		if w.Millis <= 0 {
			return 0, 0, problem.BadParam("storedMillis", strconv.FormatInt(w.Millis, 10), "a positive time in Unix ms")
		}
		return w.Millis, -1, nil
	case "offset":
		if w.Offset < 0 || w.Topic == "" || w.Broker == "" || w.QueueID == nil {
			return 0, 0, problem.BadParam("offset", strconv.FormatInt(w.Offset, 10),
				"0 or greater, together with topic, brokerGroup and queueId")
		}
		return -1, w.Offset, nil
	}
	return 0, 0, problem.BadParam("to", w.To, "one of earliest, latest, time, offset, group")
}

// ResetOffsets sets each queue to an explicit offset, so that exactly the previewed plan is applied.
func ResetOffsets(c *call.Call, in *call.GroupPath, b *api.ResetOffsets) (*api.ResetOutcomes, error) {
	g, err := c.FindGroup(in.Group)
	if err == nil {
		err = call.CheckCount("queues", len(b.Queues), MaxResetQueues)
	}
	if err == nil {
		err = checkResetQueues(c, b.Queues)
	}
	for i := 0; err == nil && i < len(b.Queues); i++ {
		err = c.MayChange(call.ChangeOffsets, b.Queues[i].Topic)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Ctx, resetTimeout)
	defer cancel()
	out, moved := api.ResetOutcomes{}, 0
	for _, q := range b.Queues {
		r := api.ResetOutcome{Broker: q.Broker, Topic: q.Topic, QueueID: q.QueueID, Offset: q.Offset,
			Outcome: queueMoved}
		if ctx.Err() != nil {
			r.Outcome, r.Why = queueNotTried, fmt.Sprintf("the request timed out after %v", resetTimeout)
		} else if r.Effect, err = c.Operator.As(c.Actor()).Reset(g.Name, q); err != nil {
			r.Outcome, r.Why = queueUnknown, problem.Clip(err.Error())
			if call.ResponseCode(err) != 0 {
				r.Outcome = queueRejected
			}
		} else {
			moved++
		}
		out.Outcomes = append(out.Outcomes, r)
	}
	c.LogAction("reset offsets", nil, "group", g.Name, "asked", len(b.Queues), "moved", moved)
	auditReset(c, &g, out.Outcomes)
	return &out, nil
}

func checkResetQueues(c *call.Call, queues []api.ResetTo) error {
	brokers := call.BrokerGroups(c.Broker)
	for _, q := range queues {
		switch {
		case !slices.Contains(brokers, q.Broker):
			return problem.BadParam("brokerGroup", q.Broker, problem.OneOf(brokers...))
		case q.Topic == "" || len(q.Topic) > call.MaxTextBytes:
			return call.Required("topic", q.Topic)
		case q.QueueID < 0 || q.Offset < 0:
			return problem.BadParam("queueId, offset", fmt.Sprintf("%d, %d", q.QueueID, q.Offset), "0 or greater")
		}
	}
	return nil
}

// CloneOffsets copies another group's offsets. Online consumers move to them at once, so an online group
// requires force.
func CloneOffsets(c *call.Call, in *call.GroupPath, b *api.CloneOffsets) (*api.Changed, error) {
	g, err := c.FindGroup(in.Group)
	if err == nil {
		err = call.Required("from", b.From)
	}
	if err != nil {
		return nil, err
	}
	source, ok := c.Broker.InspectGroup(b.From)
	if !ok || b.From == g.Name {
		return nil, problem.BadParam("from", b.From, "another existing consumer group")
	}
	if t := c.Team; t != nil {
		if b.Topic != "" && !t.SeesTopic(b.Topic) {
			return nil, problem.NotFound("no such topic", b.Topic)
		}
		if b.Topic == "" && !t.SeesAllTopicsOf(b.From) {
			return nil, problem.BadParam("topic", "", "a topic, because the source also reads topics that you may not see")
		}
	}
	for _, topic := range call.TopicsOf(&source) {
		if err := c.MayChange(call.ChangeOffsets, topic); err != nil && (b.Topic == "" || b.Topic == topic) {
			return nil, err
		}
	}
	if g.Online && !b.Force {
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "the group is online",
			Detail: fmt.Sprintf("%s would continue at the copied offsets at once (online consumers: %d)", problem.Clip(g.Name),
				len(g.ClientIDs())),
			Next: "stop the consumers, or set force"}
	}
	done, err := c.Operator.As(c.Actor()).CloneOffsets(b.From, g.Name, b.Topic)
	c.LogAction("clone offsets", err, "group", g.Name, "from", b.From, "topic", b.Topic)
	auditClone(c, &g, &source, b.Topic, done)
	return problem.ChangedGroups(done, err)
}

// committedOffsets returns a group's offsets in the queues for which keep returns true.
func committedOffsets(g *inspect.Group, keep func(*inspect.GroupQueue) bool) audit.Values {
	offsets := audit.Values{}
	for i := range g.Queues {
		if q := &g.Queues[i]; keep(q) {
			offsets.AddOffset(q.Topic, q.Broker, q.QueueID, q.Committed)
		}
	}
	return offsets
}

// auditReset records the offsets that a reset has moved, or may have moved. g is the group before the reset.
func auditReset(c *call.Call, g *inspect.Group, outcomes []api.ResetOutcome) {
	r, before := audited.AuditRecord(c.Request), committedOffsets(g, func(*inspect.GroupQueue) bool { return true })
	for _, o := range outcomes {
		if o.Outcome == queueMoved || o.Outcome == queueUnknown {
			change := audit.OffsetChange(o.Topic, o.Broker, o.QueueID, -1, o.Offset)
			if o.Effect != nil {
				before.AddOffset(o.Topic, o.Broker, o.QueueID, o.Effect.Committed)
			}
			change.Before = before[change.Name]
			r.Changes = append(r.Changes, change)
		}
		if o.Outcome != queueMoved {
			audited.AuditFailure(r, o.Outcome == queueUnknown, o.Why)
		}
	}
}

// auditClone records the offsets that were copied from source to g in the given broker groups.
func auditClone(c *call.Call, g, source *inspect.Group, topic string, brokerGroups []string) {
	copied := func(q *inspect.GroupQueue) bool {
		return (topic == "" || q.Topic == topic) && q.Committed >= 0 && slices.Contains(brokerGroups, q.Broker) &&
			slices.Contains(call.TopicsOf(source), q.Topic)
	}
	after := committedOffsets(source, copied)
	before := committedOffsets(g, copied)
	audited.AuditRecord(c.Request).Changes = slices.DeleteFunc(audit.Diff(before, after), func(c audit.Change) bool { return c.After == "" })
}
