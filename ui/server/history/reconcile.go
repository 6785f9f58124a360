package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// reconcileTimeout keeps a reconciliation that is not a job within the 60-second timeout that is common in proxies.
const reconcileTimeout = 50 * time.Second

// A pair names a topic and a consumer group.
type pair struct {
	Topic string `query:"topic" doc:"Topic name. Required."`
	Group string `query:"group" doc:"Consumer group name. Required."`
}

type pairRange struct {
	pair
	call.TimeRange
}

type statementQuery struct {
	pairRange
	Step call.Duration `query:"step" doc:"Also divide the rows into intervals of this length. It is raised to a second, to keep them below about 200, and above 5s to a multiple of 5s."`
}

// maxIntervals limits the intervals of a statement.
const maxIntervals = 200

func Reconcile(c *call.Call, in *statementQuery) (*api.Reconciliation, error) {
	ctx, r, err := openReconciliation(c, &in.pairRange, reconcileTimeout)
	if err != nil {
		return nil, err
	}
	step := in.Step.Or(0)
	if step > 0 {
		step = max(step, time.Second.Microseconds(), (in.ToMicros-in.FromMicros)/maxIntervals)
	}
	if step > trail.CellMicros {
		step = wholeCells(step)
	}
	statement, parts, err := r.OverTime(ctx, step)
	if err != nil {
		return nil, reconcileFailed(ctx, err)
	}
	return &api.Reconciliation{Statement: *statement, Parts: parts, StepMicros: step}, nil
}

type outlineQuery struct {
	pairRange
	Step call.Duration `query:"step" doc:"Length of the intervals. It is raised to a multiple of 5s, and to keep them below about 200."`
}

// Outline serves the chart on the pages of groups and topics.
func Outline(c *call.Call, in *outlineQuery) (*reconcile.Outline, error) {
	ledger, err := ledgerFor(c, in.Topic, in.Group)
	if err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	o, err := reconcile.Sketch(ctx, ledger, in.query(c), wholeCells(max(in.Step.Or(1), 1, (in.ToMicros-in.FromMicros)/maxIntervals)))
	if err != nil {
		return nil, trailFailed(err)
	}
	return o, nil
}

// wholeCells rounds a step up so that it can use the trail's totals.
func wholeCells(step int64) int64 {
	const cell = trail.CellMicros
	return (min(step, math.MaxInt64-cell) + cell - 1) / cell * cell
}

// A rowQuery selects the messages of a reconciliation.
type rowQuery struct {
	pairRange
	Row    string `query:"row" doc:"Filter by row: once, repeated, filtered, dead, skipped, expired, pending, unknown or discarded."`
	Reason string `query:"reason" doc:"Filter by the code of a reason within the row."`
}

type rowPage struct {
	rowQuery
	call.Limited
	After    string `query:"after" doc:"Value of next in the previous response, to get the next page."`
	Consumer string `query:"consumer" doc:"Filter by the ID of the client that acknowledged the message."`
}

func ReconciledMessages(c *call.Call, in *rowPage) (*api.ReconciledMessages, error) {
	selection, err := in.selection(in.MaxResults())
	selection.Consumer = strings.TrimSpace(in.Consumer)
	if err == nil && in.After != "" {
		selection.After, err = parsePosition(in.After)
	}
	if err := cmp.Or(c.MayReadNamed(in.Topic), err); err != nil {
		return nil, err
	}
	ctx, r, err := openReconciliation(c, &in.pairRange, reconcileTimeout)
	if err != nil {
		return nil, err
	}
	var out api.ReconciledMessages
	labels := c.NewLabeler(call.PageLabelTime)
	more, err := r.List(ctx, selection, func(m *reconcile.Message) error {
		out.Messages = append(out.Messages, reconciledMessage(ctx, labels, in.Topic, m))
		return nil
	})
	if err != nil {
		return nil, reconcileFailed(ctx, err)
	}
	if more {
		last := &out.Messages[len(out.Messages)-1]
		out.Next = fmt.Sprintf("%d/%d/%s", last.QueueID, last.QueueOffset, last.Broker)
	}
	return &out, nil
}

func parsePosition(text string) (*reconcile.Position, error) {
	queue, rest, _ := strings.Cut(text, "/")
	offset, broker, complete := strings.Cut(rest, "/")
	id, err1 := strconv.ParseInt(queue, 10, 32)
	at, err2 := strconv.ParseInt(offset, 10, 64)
	if !complete || err1 != nil || err2 != nil {
		return nil, problem.BadParam("after", text, "the value of next in the previous response")
	}
	return &reconcile.Position{Broker: broker, QueueID: int32(id), Offset: at}, nil
}

func (in *rowQuery) selection(limit int) (reconcile.Selection, error) {
	s := reconcile.Selection{Row: reconcile.Row(strings.ToLower(in.Row)), Reason: strings.ToLower(in.Reason), Limit: limit}
	var rows []string
	for _, row := range reconcile.AllRows {
		rows = append(rows, string(row))
	}
	exists := func(row reconcile.Row) bool {
		return (s.Row == "" || s.Row == row) && reconcile.Section.Has(string(row)+"."+s.Reason)
	}
	if s.Row != "" && !slices.Contains(reconcile.AllRows, s.Row) {
		return s, problem.BadParam("row", string(s.Row), problem.OneOf(rows...))
	}
	if s.Reason != "" && !slices.ContainsFunc(reconcile.AllRows, exists) {
		return s, problem.BadParam("reason", s.Reason, "a reason that the statement lists for the row")
	}
	return s, nil
}

func reconciledMessage(ctx context.Context, labels *call.Labeler, topic string, m *reconcile.Message) api.ReconciledMessage {
	id := labels.Label(ctx, topic, &trail.Message{Keys: m.Keys, Broker: m.Broker, Topic: topic, QueueID: m.QueueID, QueueOffset: m.Offset})
	return api.ReconciledMessage{ID: m.ID, Topic: topic, Keys: m.Keys, Tag: m.Tag, Row: string(m.Row), Reason: m.Reason,
		Times: m.Times, Consumer: m.Consumer, Replayed: m.Replayed, Gap: gapCode(m.Gap), StoredMicros: m.StoredMicros, Broker: m.Broker,
		QueueID: m.QueueID, QueueOffset: m.Offset, BusinessID: id}
}

func gapCode(g *trail.Gap) string {
	if g == nil {
		return ""
	}
	return g.Code
}

// openReconciliation opens a reconciliation, and returns it with the context for its queries.
func openReconciliation(c *call.Call, in *pairRange, timeout time.Duration) (context.Context, *reconcile.Reconciliation, error) {
	ledger, err := ledgerFor(c, in.Topic, in.Group)
	if err != nil {
		return nil, nil, err
	}
	ctx, err := c.AcquireJob(timeout)
	if err != nil {
		return nil, nil, err
	}
	r, err := reconcile.Open(ctx, ledger, in.query(c)) // after the wait for a slot, so that the offsets are current
	if err != nil {
		return nil, nil, reconcileFailed(ctx, err)
	}
	return ctx, r, nil
}

func (in *pairRange) query(c *call.Call) reconcile.Query {
	q := reconcile.Query{Topic: in.Topic, Log: c.StoredBetween, FromMicros: in.FromMicros, ToMicros: in.ToMicros,
		Progress: c.Progress}
	q.Group, _ = c.Broker.InspectGroup(in.Group)
	topic, _ := c.Broker.InspectTopic(q.Topic)
	q.Group.Name, q.Ordered = in.Group, topic.FIFO()
	if c.Omitted != nil {
		q.Omitted = c.Omitted()
	}
	return q
}

// ledgerFor returns the trail, or an error if the topic cannot be reconciled for the group.
func ledgerFor(c *call.Call, topic, group string) (trail.Ledger, error) {
	if err := call.Required("topic", topic); err != nil {
		return nil, err
	}
	if err := call.Required("group", group); err != nil {
		return nil, err
	}
	t, ok := c.Broker.InspectTopic(topic)
	if !ok {
		return nil, problem.NotFound("no such topic", topic)
	}
	if _, ok := c.Broker.InspectGroup(group); !ok {
		return nil, problem.NotFound("no such consumer group", group)
	}
	if t.System || strings.HasPrefix(topic, trail.RetryPrefix) || strings.HasPrefix(topic, trail.DeadPrefix) {
		return nil, problem.BadParam("topic", topic, "a topic that producers send to; its retries and dead letters are included")
	}
	if t.Attributes["message.type"] == "LITE" {
		return nil, &problem.Problem{Status: http.StatusBadRequest, Title: "lite topics cannot be reconciled",
			Detail: fmt.Sprintf("topic %q has the type LITE", problem.Clip(topic)), Next: "look up single keys with contrail explain"}
	}
	if c.TrailOff() || c.StoredBetween == nil {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "a reconciliation needs the trail",
			Detail: notrail.NoTrailText, Next: "enable it with trail.engine"}
	}
	return c.Trail, nil
}

func reconcileFailed(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, reconcile.ErrTooManyCopies), errors.Is(err, reconcile.ErrTooManyMessages):
		return &problem.Problem{Status: http.StatusUnprocessableEntity, Title: "the reconciliation is too large",
			Detail: err.Error(), Next: "choose a shorter period"}
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the reconciliation timed out",
			Detail: "the limit is " + reconcileTimeout.String(), Next: "choose a shorter period", Cause: err}
	}
	return trailFailed(err)
}
