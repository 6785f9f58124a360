package clickhouse

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

func micros(column string) string { return expr.Time(column).Micros().SQL }

// messages returns the whole rows of a scan of the messages.
func (s *snapshot) messages(ctx context.Context, q scan) ([]trail.Message, error) {
	all, err := list(ctx, s, q, messageFields)
	for i := range all {
		s.finishMessage(&all[i])
	}
	return all, err
}

// finishMessage converts the values that messageFields has read.
func (s *snapshot) finishMessage(m *trail.Message) {
	m.BodySum = s.IDHasher().OpenSum(m.BodySum)
	m.OffsetID, m.TraceIn, m.ParentIn = offsetID(m.OffsetID, m.Position), hexUnlessZero(m.TraceIn), hexUnlessZero(m.ParentIn)
}

// messageFields sets OffsetID to the store key, and leaves the incoming trace context in binary.
func messageFields(m *trail.Message) []expr.Output {
	return []expr.Output{col.ID.To(&m.ID), col.StoreKey.To(&m.OffsetID), col.Topic.To(&m.Topic), col.Tag.To(&m.Tag), col.Keys.To(&m.Keys),
		col.Type.To(&m.Type), col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position),
		col.LogIndex.To(&m.Index), col.Term.To(&m.Term), col.StoredBytes.To(&m.StoredBytes), col.BodyBytes.To(&m.BodyBytes),
		col.BodySum.To(&m.BodySum), col.SysFlag.To(&m.SysFlag), col.ReconsumeTimes.To(&m.ReconsumeTimes),
		col.ProducerGroup.To(&m.ProducerGroup), col.ProducerClient.To(&m.ProducerClient), col.ProducerAddr.To(&m.ProducerAddr),
		col.Language.To(&m.Language), col.Version.To(&m.Version), col.Protocol.To(&m.Protocol), col.Broker.To(&m.Broker), col.Node.To(&m.Node),
		col.Born.To(&m.BornMicros), col.Received.To(&m.ReceivedMicros), col.Appended.To(&m.AppendedMicros), col.Synced.To(&m.SyncedMicros),
		col.Acked.To(&m.AckedMicros), col.Committed.To(&m.CommittedMicros), col.Slowest.To(&m.Slowest), col.OriginID.To(&m.OriginID),
		col.TraceIn.To(&m.TraceIn), col.ParentIn.To(&m.ParentIn), col.TraceFlags.To(&m.TraceFlags), col.Timing.To(&m.Timing),
		col.RealTopic.To(&m.RealTopic), col.RealQueue.To(&m.RealQueueID), col.Due.To(&m.DueMicros), col.OriginTopic.To(&m.OriginTopic),
		col.PopGroup.To(&m.PopGroup), col.ResentFrom.To(&m.ResentFrom), col.ResentBy.To(&m.ResentBy), col.ResentChange.To(&m.ResentChange)}
}

// offsetID computes the column offset_id.
func offsetID(storeKey string, position int64) string {
	return fmt.Sprintf("%s%016X", storeKey, uint64(position))
}

func hexUnlessZero(raw string) string {
	if strings.Trim(raw, "\x00") == "" {
		return ""
	}
	return hex.EncodeToString([]byte(raw))
}

func deliveryFields(d *trail.Delivery) []expr.Output {
	return []expr.Output{col.Broker.To(&d.Broker), col.Topic.To(&d.Topic), col.QueueID.To(&d.QueueID), col.FromOffset.To(&d.From),
		col.ToOffset.To(&d.To), col.Group.To(&d.Group), col.Client.To(&d.Client), col.Addr.To(&d.Addr), col.Language.To(&d.Language),
		col.Version.To(&d.Version), col.Protocol.To(&d.Protocol), col.Node.To(&d.Node), col.Requested.To(&d.RequestedMicros),
		col.Sent.To(&d.SentMicros), col.Waited.To(&d.WaitedMicros), col.Messages.To(&d.Messages), col.Filtered.To(&d.Filtered),
		col.Skipped.To(&d.Skipped), col.Bytes.To(&d.Bytes), col.Attempt.To(&d.Attempt), col.Subscription.To(&d.Subscription)}
}

func settlementFields(s *trail.Settlement) []expr.Output {
	return []expr.Output{col.Broker.To(&s.Broker), col.Topic.To(&s.Topic), col.QueueID.To(&s.QueueID), col.FromOffset.To(&s.From),
		col.ToOffset.To(&s.To), col.Group.To(&s.Group), col.Outcome.To(&s.Outcome), col.Client.To(&s.Client), col.Node.To(&s.Node),
		col.At.To(&s.AtMicros), col.Position.To(&s.Position)}
}

func stepFields(s *trail.Step) []expr.Output {
	return []expr.Output{col.ID.To(&s.ID), col.Name.To(&s.Name), col.Topic.To(&s.Topic), col.Group.To(&s.Group), col.Client.To(&s.Client),
		col.Addr.To(&s.Addr), col.At.To(&s.AtMicros), col.Duration.To(&s.DurationMicros), col.Attempt.To(&s.Attempt), col.Status.To(&s.Status),
		col.Error.To(&s.Error), col.Source.To(&s.Source), col.StepDetail.To(&s.Detail), col.Position.To(&s.Position), col.Broker.To(&s.Broker),
		col.Place.To(&s.Place)}
}

func eventFields(e *trail.Event) []expr.Output {
	return []expr.Output{col.At.To(&e.AtMicros), col.Kind.To(&e.Kind), col.Topic.To(&e.Topic), col.Group.To(&e.Group), col.Client.To(&e.Client),
		col.Addr.To(&e.Addr), col.Node.To(&e.Node), col.Text.To(&e.Text), col.Count.To(&e.Count), col.EventDetail.To(&e.Detail)}
}

// newestEvents returns the newest events of a scan, newest first.
func (s *snapshot) newestEvents(ctx context.Context, q scan, limit int) ([]trail.Event, error) {
	if limit <= 0 {
		return []trail.Event{}, nil
	}
	return list(ctx, s, q.atMost(limit, newestFirst(col.At)), eventFields)
}

var shippedColumns = strings.Join([]string{
	micros("at"), "node", "broker", "source", "from_position", "to_position", micros("from_time"), micros("to_time"),
	"rows", "not_recorded", "reason", "topic",
}, ", ")

func shippedFields(s *trail.Shipped) []any {
	return []any{&s.AtMicros, &s.Node, &s.Broker, &s.Source, &s.From, &s.To, &s.FromMicros, &s.ToMicros, &s.Rows,
		&s.NotRecorded, &s.Reason, &s.Topic}
}

func scanShipped(rows driver.Rows) (s trail.Shipped, err error) {
	err = rows.Scan(shippedFields(&s)...)
	return s, err
}
